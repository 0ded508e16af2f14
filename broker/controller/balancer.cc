#include "broker/controller/balancer.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/mutant.h"
#include "base/quantity_text.h"
#include "broker/cluster/size_reporter.h"
#include "broker/controller/reassignment.h"
#include "broker/controller/reconciler.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kTickMs = 100;
constexpr size_t kSurveyedPerTick = 4096;
constexpr size_t kMinTransfersPerTick = 10, kMaxTransfersPerTick = 100;
constexpr size_t kPartitionsPerTransferInTick = 500;
constexpr int64_t kMinBytesRestMs = 30'000;
// Transfers must end, and their results must be known, before the next survey.
constexpr int64_t kRoundMs = 2000;
constexpr int64_t kIdlePartitionsPerMs = 5;
constexpr int64_t kRestingRounds = 12;
// Moves start only at this distance from the mean, and then continue to the tolerance.
constexpr double kTrigger = 0.10;
constexpr size_t kMaxRunningShown = 1000;
constexpr int64_t kMaxDelaysForTopics = 20;

}  // namespace

std::string Balancer::why_disabled() const {
  return config_.balance.is_enabled ? "" : "balance.enable is false on the controller";
}

void Balancer::tick() {
  if (turn_.now < next_tick_) return;
  next_tick_ = turn_.now.plus_ms(kTickMs);
  if (survey_.watch_brokers()) surveyed_.reset();
  watch_topics();
  if (!why_disabled().empty() || catalog_.applied() < last_proposal_) return;
  if (phase_ == Phase::kRunning) {
    if (turn_.now >= next_round_ &&
        (turn_.now >= rests_until_ || surveyed_ != catalog_.applied())) {
      begin_round();
    } else if (!catalog_.is_balancing_paused()) {
      if (turn_.now >= std::min(topics_settle_, transfers_overdue_)) start_transfers();
      start_moves();
    }
  }
  if (phase_ == Phase::kSurveying && survey_.advance(load_, kSurveyedPerTick)) end_survey();
  if (phase_ == Phase::kPlanningLeaders && leader_plan_->advance(kPlanWorkPerStep))
    end_leader_plan();
  if (phase_ == Phase::kPlanningReplicas && replica_plan_->advance(kPlanWorkPerStep))
    end_round(replica_plan_->moves());
}

// Topics are often created and deleted in bursts, and each step changes the best plan. A transfer
// also fails requests that some Kafka admin clients do not retry.
void Balancer::watch_topics() {
  const size_t count = catalog_.partition_count();
  if (std::exchange(partition_count_, count) == count) return;
  if (turn_.now >= topics_settle_)
    transfers_overdue_ = turn_.now.plus_ms(kMaxDelaysForTopics * config_.balance.delay_ms);
  topics_settle_ = turn_.now.plus_ms(config_.balance.delay_ms);
}

// A manual move may take longer than its hold.
void Balancer::extend_holds() {
  wire::catalog::Reassign command{{}, turn_.wall_ms + config_.balance.hold_ms};
  for (const wire::TopicPartition& where : catalog_.moving()) {
    const CatalogPartition& partition = *catalog_.partition(where);
    const int64_t left_ms = partition.held_until_ms - turn_.wall_ms;
    if (left_ms < config_.balance.hold_ms / 2 && (left_ms > 0 || partition.is_reassigning()) &&
        command.items.size() < kMaxReassignments)
      command.items.push_back({where});
  }
  if (!command.items.empty()) writer_.propose_once("extend holds", command);
}

void Balancer::watch_moves() {
  std::set<Uid> copying;
  std::erase_if(running_, [&](const auto& entry) {
    const auto& [uid, step] = entry;
    const CatalogPartition* partition = catalog_.partition(step.where);
    if (partition == nullptr) return true;
    if (partition->move && partition->move->to.uid == uid) return !copying.insert(uid).second;
    if (partition->find(uid) == nullptr) failures_.add(turn_.now, uid, step.to);
    return true;
  });
  failures_.look(turn_.now, copying);
}

void Balancer::begin_round() {
  extend_holds();
  watch_moves();
  surveyed_ = catalog_.applied();
  survey_.begin(load_);
  for (ClusterLoad::Broker& broker : load_.brokers)
    broker.has_room = broker.has_room && !failures_.holds(turn_.now, broker.id);
  phase_ = Phase::kSurveying;
}

void Balancer::end_survey() {
  brokers_ = load_.brokers;
  held_ = survey_.findings().held;
  leader_plan_.emplace(load_);
  phase_ = Phase::kPlanningLeaders;
}

void Balancer::end_leader_plan() {
  transfers_ = leader_plan_->transfers();
  transfers_sent_ = 0;
  waits_for_ = why_replicas_wait();
  if (!waits_for_.empty()) return end_round({});
  replica_plan_.emplace(load_, plan_options());
  phase_ = Phase::kPlanningReplicas;
}

std::string Balancer::why_replicas_wait() const {
  const LoadSurvey::Findings& found = survey_.findings();
  if (!found.unsettled_broker.empty()) return found.unsettled_broker;
  if (found.rebuilding > 0)
    return "replicas of " + counted(found.rebuilding, "partition") + " are being rebuilt";
  // Later, only new partitions have no size.
  const Time sizes_due = term_began_.plus_ms(2 * SizeReporter::pass_ms(load_.partitions.size()));
  if (found.without_size > 0 && turn_.now < sizes_due)
    return "the sizes of " + counted(found.without_size, "partition") + " are not known yet";
  return "";
}

// Retention makes sizes rise and fall, so a run that evens out bytes is followed by a rest. It can
// leave the counts uneven, and so start another run at once. That run must not move for bytes,
// except to swap replicas: its own moves can make the bytes uneven again, and a swap keeps the
// counts.
ReplicaPlan::Options Balancer::plan_options() const {
  ReplicaPlan::Options options{.moves_for_bytes = turn_.now >= evens_bytes_again_,
                               .always_swaps = is_moving_ && follows_run_for_bytes_,
                               .min_mean_bytes = config_.balance.min_mean_bytes,
                               .pinned = &placed_};
  if (!is_moving_) options.count_trigger = options.bytes_trigger = kTrigger;
  return options;
}

void Balancer::end_round(std::vector<BalanceStep> moves) {
  moves_ = std::move(moves);
  leader_plan_.reset();
  replica_plan_.reset();
  phase_ = Phase::kRunning;
  if (!moves_.empty() && !catalog_.is_balancing_paused() && !std::exchange(is_moving_, true))
    reporter_.tell(events::kBalanceBegun, {kv("moves", moves_.size())});
  has_just_finished_ =
      is_moving_ && moves_.empty() && waits_for_.empty() && catalog_.moving().empty();
  if (!is_moving_) follows_run_for_bytes_ = false;
  if (has_just_finished_) {
    is_moving_ = false;
    placed_.clear();
    follows_run_for_bytes_ = turn_.now >= evens_bytes_again_;
    if (follows_run_for_bytes_)
      evens_bytes_again_ = turn_.now.plus_ms(std::max(config_.balance.hold_ms, kMinBytesRestMs));
    reporter_.tell(events::kBalanceDone, {});
  }
  const auto sending_ms = static_cast<int64_t>(transfers_.size() / transfers_per_tick()) * kTickMs;
  const int64_t idle_ms = std::ssize(load_.partitions) / kIdlePartitionsPerMs;
  next_round_ = turn_.now.plus_ms(std::max(kRoundMs + sending_ms, idle_ms));
  const bool has_work = has_just_finished_ || !moves_.empty() || !transfers_.empty() ||
                        !waits_for_.empty() || !catalog_.moving().empty();
  rests_until_ = turn_.now.plus_ms(has_work ? 0 : kRestingRounds * idle_ms);
}

// A cluster of any size evens out its leaders in about a minute.
size_t Balancer::transfers_per_tick() const {
  return std::clamp(catalog_.partition_count() / kPartitionsPerTransferInTick, kMinTransfersPerTick,
                    kMaxTransfersPerTick);
}

void Balancer::start_transfers() {
  const size_t end = std::min(transfers_.size(), transfers_sent_ + transfers_per_tick());
  for (; transfers_sent_ < end; ++transfers_sent_) {
    const BalanceStep& step = transfers_[transfers_sent_];
    const CatalogPartition* partition = catalog_.partition(step.where);
    if (!partition || !survey_.may_transfer(*partition) || !survey_.is_settled(step.to)) continue;
    client_.send({step.from, wire::TransferLeaderRequest{step.where, step.to, true}});
    survey_.on_transfer(step);
  }
}

bool Balancer::can_move(const BalanceStep& step, const CatalogPartition& partition) const {
  if (!survey_.is_free_to_change(partition) || !partition.on(step.from) || partition.on(step.to) ||
      !catalog_.brokers().contains(step.to) || !survey_.is_settled(step.to) ||
      health_.is_crowded(step.to) || survey_.is_resting(step.to) ||
      !locator_.leader_of(partition.group))
    return false;
  // The plan may count on an earlier move of this partition that has not happened.
  const auto others_in_rack_of = [&](BrokerId broker) {
    return replicas_in_rack(catalog_, partition, broker, partition.on(step.from)->uid);
  };
  return step.may_share_rack || others_in_rack_of(step.to) <= others_in_rack_of(step.from);
}

void Balancer::start_moves() {
  if (moves_.empty()) return;
  std::map<BrokerId, uint32_t> incoming, outgoing;
  for (const wire::TopicPartition& where : catalog_.moving()) {
    const CatalogPartition& partition = *catalog_.partition(where);
    for (const auto& learner : partition.move->learners()) ++incoming[learner.broker];
    const wire::CatalogReplica* source = partition.find(partition.move->from);
    if (source) ++outgoing[source->broker];
  }
  std::set<wire::TopicPartition> seen;  // a partition's moves keep their order
  Uid uid = catalog_.next_uid();
  std::erase_if(moves_, [&](const BalanceStep& step) {
    const CatalogPartition* partition = catalog_.partition(step.where);
    if (!partition) return true;
    const uint32_t limit = config_.balance.concurrency;
    if (!seen.insert(step.where).second || incoming[step.to] >= limit ||
        outgoing[step.from] >= limit || !can_move(step, *partition))
      return false;
    wire::catalog::MoveReplica move{step.where,
                                    partition->creation,
                                    partition->on(step.from)->uid,
                                    {uid, step.to, catalog_.brokers().at(step.to).address.store}};
    if (is_mutant(Mutant::kBalancerRemovesFirst)) move.to = {};
    const auto proposed = writer_.propose(move);
    if (!proposed.ok()) return false;
    reporter_.tell(events::kMoveBegun,
                   {kv("partition", name_of(catalog_, step.where)), kv("broker", step.to),
                    kv("uid", uid), kv("instead_of", move.from), kv("by", "balancer")});
    last_proposal_ = *proposed;
    running_[uid] = step;
    placed_.emplace(step.where, step.to);
    uid = uid.plus(1);
    ++incoming[step.to];
    ++outgoing[step.from];
    ++moves_started_;
    bytes_started_ += step.bytes;
    return true;
  });
}

wire::BalanceAnswer::Step Balancer::described(const BalanceStep& step, bool is_running) const {
  const CatalogTopic* topic = catalog_.topic(step.where.topic);
  return {topic ? topic->name : kCatalogName,
          step.where.partition,
          step.from,
          step.to,
          step.bytes,
          is_running};
}

wire::BalanceAnswer Balancer::describe() const {
  wire::BalanceAnswer answer{"disabled", why_disabled()};
  if (!answer.reason.empty()) return answer;
  for (const ClusterLoad::Broker& broker : brokers_)
    answer.brokers.push_back(
        {broker.id, broker.rack, broker.leaders, broker.replicas, broker.bytes});
  for (const wire::TopicPartition& where : catalog_.moving()) {
    if (answer.moves.size() == kMaxRunningShown) break;
    const CatalogPartition& partition = *catalog_.partition(where);
    const wire::CatalogReplica* source = partition.find(partition.move->from);
    answer.moves.push_back(described({where, source ? source->broker : BrokerId{},
                                      partition.move->to.broker, survey_.size_of(where)},
                                     true));
  }
  for (const BalanceStep& step : moves_) {
    if (catalog_.topic(step.where.topic)) answer.moves.push_back(described(step, false));
  }
  for (size_t i = 0; i < transfers_.size(); ++i) {
    if (catalog_.topic(transfers_[i].where.topic))
      answer.transfers.push_back(described(transfers_[i], i < transfers_sent_));
  }
  answer.held_partitions = held_;
  answer.moves_started = moves_started_;
  answer.bytes_started = bytes_started_;
  answer.reason = waits_for_;
  // A broker that has joined since the last survey is not in the plan yet.
  if (answer.reason.empty() && brokers_.size() != catalog_.brokers().size())
    answer.reason = "the brokers have changed since the last plan";
  for (const ClusterLoad::Broker& broker : brokers_) {
    if (answer.reason.empty() && failures_.holds(turn_.now, broker.id))
      answer.reason =
          "the last move to " + name_of(broker.id) + " was cancelled, and the next one waits";
  }
  const bool has_work =
      is_moving_ || has_just_finished_ || !answer.moves.empty() || !answer.transfers.empty();
  answer.state = !answer.reason.empty() ? "waiting" : has_work ? "balancing" : "balanced";
  if (catalog_.is_balancing_paused()) answer.state = "paused";
  return answer;
}

}  // namespace strandlog::broker

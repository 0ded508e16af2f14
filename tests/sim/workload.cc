// Producing, reading, asking, and topics that come, change and go.
#include "tests/sim/workload.h"

#include <algorithm>

namespace strandlog::sim {
namespace {

constexpr uint64_t kMostOpenSends = 200;
constexpr size_t kMostTopics = 4;  // beside the one that stays
constexpr uint32_t kMostPartitions = 8;
constexpr int64_t kHurryUs = 1'000'000;
constexpr int64_t kHurriedPauseUs = 20'000;  // between two bursts of anybody
constexpr size_t kHurriedBytes = 16u << 10;

client::ProducerConfig draw_producer(Dice& dice) {
  client::ProducerConfig producer;
  producer.compression = client::Compression::kNone;
  producer.acks =
      dice.pick<client::Acks>({client::Acks::kAll, client::Acks::kAll, client::Acks::kAll,
                               client::Acks::kAll, client::Acks::kLeader, client::Acks::kNone});
  producer.linger = client::milliseconds{dice.pick<int64_t>({0, 0, 5, 50})};
  producer.batch_size = dice.pick<uint32_t>({1, 2'000, 100'000});
  producer.delivery_timeout = client::milliseconds{dice.pick<int64_t>({5'000, 120'000})};
  return producer;
}

bool did_enough(SimCluster& cluster) {
  const std::deque<Sent>& sent = cluster.history().sent;
  auto is_acked = [](const Sent& one) { return one.outcome == Sent::Outcome::kAcked; };
  auto acked = std::count_if(sent.begin(), sent.end(), is_acked);
  return static_cast<uint64_t>(acked) >= kFewestAcked &&
         operations_of(cluster) >= kFewestOperations;
}

}  // namespace

Workload::Workload(SimCluster& cluster, const Plan& plan)
    : cluster_(cluster), plan_(plan), dice_(plan.seed ^ 0x5eed0f1eaf) {
  for (size_t i = 0; i < plan.clients; ++i) {
    Dice& dice = client_dice_.emplace_back(plan.seed * 131 + i);
    SimClient& client = cluster.add_client(draw_producer(dice));
    client.set_claimed_age(plan.claimed_age_ms);
    if (i < plan.members) members_.push_back(&cluster.add_member(client, kTopic));
  }
  uint64_t bursts = plan.sends * 2 / (1 + plan.most_burst) / plan.clients + 1;
  pause_us_ = plan.busy_ms * 1000 / static_cast<int64_t>(bursts);
}

std::vector<Place> Workload::all_places() const {
  std::vector<Place> out;
  for (const auto& [name, topic] : cluster_.topics()) {
    for (uint32_t p = 0; p < topic.partitions; ++p) out.push_back({name, static_cast<int32_t>(p)});
  }
  return out;
}

// Mostly of the topic that stays.
Place Workload::any_place(Dice& dice) const {
  if (dice.percent(70)) return {kTopic, static_cast<int32_t>(dice.below(plan_.partitions))};
  return dice.pick(all_places());
}

void Workload::schedule(size_t client) {
  int64_t us = client_dice_[client].between(pause_us_ / 5, pause_us_ * 9 / 5);
  cluster_.schedule().after_us(us, [this, client, active = active_] {
    if (!*active) return;
    act(client, plan_.record_bytes);
    schedule(client);
  });
}

void Workload::hurry(size_t client, Time until) {
  auto each = static_cast<int64_t>(client_dice_.size()) * kHurriedPauseUs;
  int64_t us = client_dice_[client].between(each / 5, each * 9 / 5);
  cluster_.schedule().after_us(us, [this, client, until, active = active_] {
    if (!*active || cluster_.schedule().now() > until) return;
    // What comes while a disk does not answer is to fill a small journal. In short segments each
    // would be a file of its own, and reading thousands of them takes minutes.
    const store::StoreOptions& store = plan_.config.store;
    bool is_small =
        store.journal_file_bytes <= 4 * kHurriedBytes && store.segment_bytes > 4 * kHurriedBytes;
    act(client, is_small ? kHurriedBytes : plan_.record_bytes);
    hurry(client, until);
  });
}

void Workload::act(size_t client, size_t most_bytes) {
  Dice& dice = client_dice_[client];
  SimClient& one = *cluster_.clients()[client];
  uint64_t burst = 1 + dice.below(plan_.most_burst);
  for (uint64_t i = 0; i < burst && one.open_sends() < kMostOpenSends; ++i) {
    Place where = any_place(dice);
    uint32_t partitions = cluster_.topics().at(where.topic).partitions;
    one.produce(where, partitions, dice.below(most_bytes + 1));
  }
  // Who has to wait with records asks.
  if (one.open_sends() >= kMostOpenSends || dice.percent(plan_.asking_percent)) {
    const SimBroker& asked = cluster_.broker(1 + dice.below(cluster_.broker_count()));
    one.ask_end(any_place(dice), asked.config().listen);
  }
  if (dice.below(300) == 0) one.consume(all_places());
  if (client < members_.size()) move_about(client);
}

void Workload::move_about(size_t member) {
  Dice& dice = client_dice_[member];
  SimMember& one = *members_[member];
  if (!one.is_in()) {
    if (dice.percent(10)) one.join();
  } else if (dice.percent(2)) {
    const bool hangs = dice.percent(50) && !plan_.drawn.empty();  // it is a fault, too
    hangs ? one.hang(dice.between(100'000, 10'000'000)) : one.leave();
  }
}

uint64_t operations_of(SimCluster& cluster) {
  auto has_left = [](const Sent& sent) {
    bool never = sent.outcome == Sent::Outcome::kFailed && sent.written == client::Written::kNo;
    return sent.outcome != Sent::Outcome::kOpen && !never;
  };
  const std::deque<Sent>& sent = cluster.history().sent;
  auto records = std::count_if(sent.begin(), sent.end(), has_left);
  return static_cast<uint64_t>(records) + cluster.watch().questions();
}

void Workload::run() {
  *active_ = true;
  for (size_t i = 0; i < client_dice_.size(); ++i) {
    cluster_.clients()[i]->consume(all_places());
    if (i < members_.size()) members_[i]->join();
    schedule(i);
  }
  for (const Strike& strike : plan_.strikes) {
    if (strike.fault == Fault::kAdrift) schedule_hurry(strike.at_ms);
  }
  Time end = cluster_.schedule().now().plus_ms(plan_.busy_ms);
  // Where faults let little through it takes longer.
  Time latest = end.plus_ms(plan_.busy_ms);
  auto goes_on = [&] {
    Time now = cluster_.schedule().now();
    return now < end || (now < latest && !did_enough(cluster_));
  };
  while (cluster_.violations().empty() && goes_on()) {
    cluster_.run_ms(dice_.between(100, 6'000));
    if (plan_.topics_come_and_go) administrate(dice_);
    if (plan_.topics_come_and_go && dice_.percent(30)) configs_.change(dice_);
    if (plan_.config.security.is_on()) access_.change(dice_);
  }
  *active_ = false;
  for (SimMember* member : members_) member->hang_no_more();
}

// A leader that goes adrift is to have what others lack, and others what it does not hear of.
void Workload::schedule_hurry(int64_t at_ms) {
  cluster_.schedule().after_us(at_ms * 1000, [this, active = active_] {
    if (!*active) return;
    Time until{cluster_.schedule().now().us + kHurryUs};
    for (size_t i = 0; i < client_dice_.size(); ++i) hurry(i, until);
  });
}

// An administrator waits for each answer; what fails under faults may have happened all the same.
void Workload::administrate(Dice& dice) {
  auto& topics = cluster_.topics();
  uint64_t choice = dice.below(14);
  if (choice < 4) return create("side-" + std::to_string(dice.below(2 * kMostTopics)), dice);
  if (choice < 6) {
    auto victim = std::next(topics.begin(), static_cast<ptrdiff_t>(dice.below(topics.size())));
    return victim->first == kTopic ? look(dice) : cluster_.delete_topic(std::string(victim->first));
  }
  if (choice < 7) return alter(dice);
  if (choice < 11) return operate(dice);
  look(dice);
}

void Workload::create(const std::string& name, Dice& dice) {
  if (cluster_.topics().contains(name) || cluster_.topics().size() > kMostTopics) return;
  client::TopicSpec spec;
  spec.name = name;
  spec.partitions = 1 + static_cast<uint32_t>(dice.below(3));
  spec.replication = static_cast<uint32_t>(std::min<uint64_t>(plan_.brokers, 1 + dice.below(3)));
  cluster_.note("create " + name);
  auto made = cluster_.admin().create_topic(spec);
  cluster_.note("create " + name + ": " + (made.ok() ? "done" : made.error().text));
  if (made.ok()) cluster_.add_topic(name, {spec.partitions, spec.replication, made->id});
}

// What seemed to fail may have been done: that is counted when all is healed. The topic that stays
// keeps its partitions, for clients must be reading all of them in the end.
void Workload::alter(Dice& dice) {
  auto& topics = cluster_.topics();
  auto& [name, topic] =
      *std::next(topics.begin(), static_cast<ptrdiff_t>(dice.below(topics.size())));
  if (topic.is_doubtful || topic.partitions >= kMostPartitions) return;
  client::TopicChange change;
  change.name = name;
  change.set = {{"max.message.bytes", std::to_string((1u << 20) + dice.below(1000))}};
  change.partitions = topic.partitions;
  if (name != kTopic) change.partitions += static_cast<uint32_t>(dice.below(2));
  cluster_.note("alter " + name + " to " + std::to_string(change.partitions) + " partitions");
  auto altered = cluster_.admin().alter_topic(change);
  cluster_.note("alter " + name + ": " + (altered.ok() ? "done" : altered.error().text));
  if (altered.ok()) topic.partitions = static_cast<uint32_t>(altered->partitions.size());
}

// Replicas, leaderships and whole brokers are sent about, whether that is possible or not.
void Workload::operate(Dice& dice) {
  has_operated_ = true;
  if (plan_.config.balance.is_enabled && dice.percent(40)) return steer_balancer(dice);
  auto any_broker = [&] { return static_cast<int32_t>(1 + dice.below(cluster_.broker_count())); };
  const Place where = any_place(dice);
  const int32_t from = any_broker(), to = any_broker();
  const uint64_t choice = dice.below(8);
  auto asked = [&] {
    client::AdminCore admin = cluster_.admin();
    if (choice < 4) return admin.move_replica(where.topic, where.partition, from, to, false);
    if (choice < 5) return admin.cancel_move(where.topic, where.partition);
    if (choice < 7) return admin.transfer_leader(where.topic, where.partition, to);
    return admin.want_broker(to,
                             dice.percent(30) ? wire::Wanted::kDraining : wire::Wanted::kActive);
  }();
  const char* what = choice < 4 ? "move" : choice < 5 ? "cancel" : choice < 7 ? "lead" : "drain";
  cluster_.note(std::string(what) + " " + where.topic + "-" + std::to_string(where.partition) +
                " from " + std::to_string(from) + " to " + std::to_string(to) + ": " +
                (asked.ok() ? "done" : asked.error().text));
}

void Workload::steer_balancer(Dice& dice) {
  if (dice.percent(25)) {
    const bool pauses = dice.percent(40);
    const bool is_done = cluster_.admin().pause_balancing(pauses).ok();
    return cluster_.note(std::string(pauses ? "pause" : "resume") +
                         (is_done ? ": done" : ": failed"));
  }
  const auto described = cluster_.port().ask_any(wire::MetadataRequest{{kTopic}}, 1000, 0);
  const auto* metadata = std::get_if<wire::MetadataAnswer>(&described.answer.body);
  if (!metadata || metadata->topics.empty()) return;
  wire::Reassignment item{
      {metadata->topics.front().id, static_cast<uint32_t>(dice.below(plan_.partitions))},
      wire::Reassignment::Action::kAssign};
  const size_t first = dice.below(cluster_.broker_count());
  for (size_t i = 0; i < plan_.replication; ++i)
    item.brokers.push_back(BrokerId{1 + (first + i) % cluster_.broker_count()});
  if (dice.percent(25)) item = {item.where, wire::Reassignment::Action::kCancel};
  const auto reply = cluster_.port().ask_any(wire::ReassignRequest{{item}}, 1000, 0);
  cluster_.note("reassign " + std::to_string(item.where.partition) + " to " +
                std::to_string(item.brokers.size()) + " brokers from " + std::to_string(first + 1) +
                (reply.failure ? ": " + reply.failure->text : ""));
}

void Workload::look(Dice& dice) {
  client::AdminCore admin = cluster_.admin();
  switch (dice.below(4)) {
    case 0:
      return (void)admin.describe_topic(kTopic).ok();
    case 1: {
      auto found = admin.find_topic(kTopic);
      if (found.ok() || found.error().code != client::Code::kNotFound) return;
      return cluster_.violated("a broker says that topic t does not exist");
    }
    case 2: {
      auto listed = admin.list_topics();
      bool there = !listed.ok() || std::any_of(listed->begin(), listed->end(),
                                               [](const auto& one) { return one.name == kTopic; });
      if (!there) cluster_.violated("topic t is not listed");
      return;
    }
    default:
      return (void)admin.describe_cluster().ok();
  }
}

}  // namespace strandlog::sim

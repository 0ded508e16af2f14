#include "broker/controller/load_survey.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/mutant.h"
#include "broker/space/room.h"

namespace strandlog::broker {

bool LoadSurvey::watch_brokers() {
  bool has_changed = false;
  for (const auto& [id, broker] : catalog_.brokers()) {
    const Reachability now{health_.is_reachable(id), broker.start, turn_.now};
    Reachability& known = brokers_.try_emplace(id, now).first->second;
    absences_.try_emplace(id, turn_.now)
        .first->second.update(turn_.now, now.is_reachable, broker.wanted == wire::Wanted::kDraining,
                              config_.replace_after_ms);
    if (health_.disks().is_outlier(id) &&
        std::cmp_greater_equal(health_.disks().report_of(id).stalling_ms,
                               config_.replace_after_ms)) {
      constexpr int64_t kFirstRest = 6, kLongestRest = 96;
      if (turn_.now >= known.rests_until)
        known.rests = std::clamp(2 * known.rests, kFirstRest, kLongestRest);
      known.rests_until = turn_.now.plus_ms(known.rests * config_.replace_after_ms);
    }
    if (known.is_reachable == now.is_reachable && known.start == now.start) continue;
    known = now;
    has_changed = true;
  }
  if (turn_.now >= next_catch_up_check_) watch_catching_up();
  return has_changed;
}

// A few lagging replicas say more about their partitions than about the broker.
void LoadSurvey::watch_catching_up() {
  constexpr int64_t kCheckMs = 1000;
  std::map<BrokerId, int64_t> in_sync_surplus;
  for (const auto& [id, absence] : absences_) {
    if (absence.is_catching_up()) in_sync_surplus[id] = 0;
  }
  if (in_sync_surplus.empty()) return;
  next_catch_up_check_ = turn_.now.plus_ms(kCheckMs);
  for (const auto& [id, topic] : catalog_.topics()) {
    for (const CatalogPartition& partition : topic.partitions) {
      const wire::LeaderNotice* leader = locator_.leader_of(partition.group);
      if (leader == nullptr || is_internal_topic(topic.name)) continue;
      for (const wire::CatalogReplica& replica : partition.replicas) {
        const auto surplus = in_sync_surplus.find(replica.broker);
        if (surplus == in_sync_surplus.end() || catalog_.is_lost(replica)) continue;
        surplus->second += std::ranges::count(leader->out_of_sync, replica.uid) == 0 ? 1 : -1;
      }
    }
  }
  for (const auto& [id, surplus] : in_sync_surplus) {
    if (surplus >= 0) absences_.at(id).note_caught_up(config_.replace_after_ms);
  }
}

void LoadSurvey::on_sizes(const wire::ReportSizesRequest& report) {
  for (const auto& [where, bytes] : report.items) {
    const CatalogTopic* topic = catalog_.topic(where.topic);
    if (!topic || where.partition >= topic->partitions.size()) continue;
    std::vector<uint64_t>& sizes = sizes_[where.topic];
    sizes.resize(topic->partitions.size(), kUnknownSize);
    sizes[where.partition] = bytes;
  }
}

void LoadSurvey::on_transfer(const BalanceStep& step) {
  constexpr int64_t kTransferNewsMs = 10'000;
  const wire::LeaderNotice* leader = locator_.leader_of(catalog_.partition(step.where)->group);
  transfers_[step.where] = {step.to, leader ? leader->term : Term{},
                            turn_.now.plus_ms(kTransferNewsMs)};
}

uint64_t LoadSurvey::reported_size(const wire::TopicPartition& where) const {
  const auto sizes = sizes_.find(where.topic);
  const bool is_known = sizes != sizes_.end() && where.partition < sizes->second.size();
  return is_known ? sizes->second[where.partition] : kUnknownSize;
}

uint64_t LoadSurvey::size_of(const wire::TopicPartition& where) const {
  const uint64_t bytes = reported_size(where);
  return bytes == kUnknownSize ? 0 : bytes;
}

bool LoadSurvey::is_settled(BrokerId broker) const {
  const auto known = brokers_.find(broker);
  return known != brokers_.end() && known->second.is_reachable &&
         turn_.now >= known->second.since.plus_ms(config_.balance.delay_ms) &&
         catalog_.wanted(broker) == wire::Wanted::kActive;
}

bool LoadSurvey::is_resting(BrokerId broker) const {
  const auto known = brokers_.find(broker);
  return health_.disks().is_slow(broker) || absence_of(broker).is_unstable() ||
         (known != brokers_.end() && turn_.now < known->second.rests_until);
}

Absence LoadSurvey::absence_of(BrokerId broker) const {
  const auto found = absences_.find(broker);
  return found == absences_.end() ? Absence(turn_.now) : found->second;
}

// A hold that ends much later than any could now was made with a wrong clock.
bool LoadSurvey::is_held(const CatalogPartition& partition) const {
  const int64_t left_ms = partition.held_until_ms - turn_.wall_ms;
  if (!partition.is_pinned()) return left_ms > 0 && left_ms <= 2 * config_.balance.hold_ms;
  // A broker over its disk.budget waits for a move, because it would otherwise delete records.
  return std::ranges::none_of(partition.replicas, [this](const wire::CatalogReplica& replica) {
    const wire::SpaceReport* space = health_.space(replica.broker);
    return space != nullptr && space->budget != 0 && space->used > space->budget;
  });
}

bool LoadSurvey::is_free_to_change(const CatalogPartition& partition) const {
  return !is_held(partition) && may_transfer(partition);
}

bool LoadSurvey::may_transfer(const CatalogPartition& partition) const {
  if (!partition.created || partition.move || partition.is_reassigning() ||
      (is_held(partition) && !partition.is_pinned()))
    return false;
  return std::ranges::all_of(partition.replicas, [this](const wire::CatalogReplica& replica) {
    return health_.is_reachable(replica.broker) && !catalog_.is_lost(replica) &&
           !health_.is_faulty(replica) && !health_.is_damaged(replica);
  });
}

void LoadSurvey::begin(ClusterLoad& load) {
  load.brokers.clear();
  load.partitions.clear();
  load.replicas.clear();
  load.partitions.reserve(catalog_.partition_count());
  next_ = {};
  findings_ = {};
  std::erase_if(transfers_, [this](const auto& entry) { return turn_.now >= entry.second.until; });
  for (const auto& [id, broker] : catalog_.brokers()) {
    const bool is_active = is_settled(id);
    // An idle disk does not stall, so its last write counts too.
    const wire::DiskReport disk = health_.disks().report_of(id);
    const bool elects_quickly = !disk.is_slow && std::cmp_less(disk.wait_ms, config_.disk_stall_ms);
    load.add_broker({.id = id,
                     .rack = broker.software.rack,
                     .is_active = is_active,
                     .may_lead = is_active && !health_.is_full(id) && elects_quickly,
                     .has_room = !health_.is_crowded(id) && !is_resting(id)});
    if (const wire::SpaceReport* space = health_.space(id);
        space && !is_mutant(Mutant::kCopiesIgnoreBudget))
      load.brokers.back().capacity = capacity_of(*space);
    if (is_active || broker.wanted != wire::Wanted::kActive) continue;
    // A broker that is away for a short time returns with its replicas.
    const Reachability& known = brokers_.at(id);
    if (known.is_reachable) {
      findings_.unsettled_broker = name_of(id) + " has not been reachable for balance.delay yet";
    } else if (turn_.now < known.since.plus_ms(config_.replace_after_ms)) {
      findings_.unsettled_broker = name_of(id) + " is unreachable";
    }
  }
}

bool LoadSurvey::advance(ClusterLoad& load, size_t budget) {
  const wire::TopicPartition from = next_;
  const auto& topics = catalog_.topics();
  auto sized = sizes_.lower_bound(from.topic);
  for (auto at = topics.lower_bound(from.topic); at != topics.end(); ++at) {
    const auto& [id, topic] = *at;
    while (sized != sizes_.end() && sized->first < id) sized = sizes_.erase(sized);  // deleted
    if (sized != sizes_.end() && sized->first == id) ++sized;
    for (uint32_t number = id == from.topic ? from.partition : 0; number < topic.partitions.size();
         ++number) {
      next_ = {id, number};
      if (budget-- == 0) return false;
      add_partition(load, next_, topic.partitions[number]);
    }
  }
  sizes_.erase(sized, sizes_.end());
  add_other_bytes(load);
  return true;
}

// The sizes may be old or missing, and the catalog's log has none. While a broker has moves, its
// own count has bytes that the survey takes for moved, so only the sizes count then.
void LoadSurvey::add_other_bytes(ClusterLoad& load) const {
  std::set<BrokerId> moving;
  for (const wire::TopicPartition& where : catalog_.moving()) {
    const CatalogPartition& partition = *catalog_.partition(where);
    for (const auto& learner : partition.move->learners()) moving.insert(learner.broker);
    if (const auto* source = partition.find(partition.move->from)) moving.insert(source->broker);
  }
  for (ClusterLoad::Broker& broker : load.brokers) {
    const wire::SpaceReport* space = health_.space(broker.id);
    if (space != nullptr && space->used > broker.bytes && !moving.contains(broker.id))
      broker.other_bytes = space->used - broker.bytes;
  }
}

void LoadSurvey::add_partition(ClusterLoad& load, const wire::TopicPartition& where,
                               const CatalogPartition& partition) {
  const CatalogMove* move =
      partition.move && !partition.move->cancelled ? &*partition.move : nullptr;
  scratch_.clear();
  const auto add_replica = [&](BrokerId broker) {
    const uint32_t position = load.position_of(broker);
    if (position != ClusterLoad::kNone) scratch_.push_back(position);
  };
  bool is_rebuilding = false;
  for (const wire::CatalogReplica& replica : partition.replicas) {
    if (!move || move->from != replica.uid) add_replica(replica.broker);
    is_rebuilding |= catalog_.is_lost(replica) || !health_.is_reachable(replica.broker);
  }
  if (move) add_replica(move->to.broker);
  if (move != nullptr && move->second) add_replica(move->second->broker);
  const wire::LeaderNotice* leader = locator_.leader_of(partition.group);
  const bool is_free = leader && is_free_to_change(partition);
  findings_.held += is_held(partition) ? 1 : 0;
  findings_.rebuilding += leader && move && is_rebuilding ? 1 : 0;
  findings_.without_size += leader && !has_size(where) ? 1 : 0;
  BrokerId leads = leader ? leader->broker : BrokerId{};
  const auto transfer = transfers_.find(where);
  const bool is_transferring =
      transfer != transfers_.end() && (!leader || leader->term <= transfer->second.term);
  if (is_transferring) leads = transfer->second.to;
  const bool has_preference = partition.is_pinned() && !partition.assigned.empty();
  load.add_partition(
      {.where = where,
       .bytes = size_of(where),
       .leader = load.position_of(leads),
       .preferred_leader =
           has_preference ? load.position_of(partition.assigned.front()) : ClusterLoad::kNone,
       .may_transfer =
           leader && (is_free || (has_preference && may_transfer(partition))) && !is_transferring,
       .may_move = is_free && has_size(where) && scratch_.size() == partition.copies},
      scratch_);
}

}  // namespace strandlog::broker

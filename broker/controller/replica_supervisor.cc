#include "broker/controller/replica_supervisor.h"

#include <algorithm>
#include <set>

#include "broker/controller/placement.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kMendsWithinMs = 5000;
constexpr int64_t kFullIsOldMs = 6'000;  // a broker reports a full disk for less time than this
constexpr size_t kRestartsPerLook = 100;
constexpr uint64_t kSmallLogBytes = 4u << 20;
}  // namespace

void ReplicaSupervisor::replace_replicas() {
  watch_disks();
  note_damage();
  restart_creations(move_replicas());
}

void ReplicaSupervisor::cancel_moves() {
  cancel_hopeless_moves();
  for (const auto& cancel : plan_cancels_for_rebuilds(catalog_, view())) {
    if (!writer_.propose_once("cancel " + std::to_string(cancel.to.value), cancel)) continue;
    reporter_.tell(events::kMoveYielded, {kv("partition", name_of(catalog_, cancel.where))});
  }
  make_room();
}

void ReplicaSupervisor::watch_disks() {
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (health_.disks().is_outlier(id)) {
      outlier_since_.try_emplace(id, turn_.now);
    } else {
      outlier_since_.erase(id);
      evacuations_.erase(id);
    }
  }
}

// Mending repairs most corruption from another replica at once. Otherwise the replica is rebuilt.
void ReplicaSupervisor::note_damage() {
  std::map<Uid, Time> since;
  auto note = [&](const std::set<wire::DamagedEntries>& told) {
    for (const wire::DamagedEntries& one : told) {
      auto known = damaged_since_.find(one.uid);
      since[one.uid] = known == damaged_since_.end() ? turn_.now : known->second;
    }
  };
  note(replicas_.damaged());
  for (const auto& [broker, told] : health_.damaged_elsewhere()) note(told);
  damaged_since_ = std::move(since);
}

Presence ReplicaSupervisor::presence_of(BrokerId broker) const {
  if (health_.is_reachable(broker)) return Presence::kAlive;
  const Absence absence = survey_.absence_of(broker);
  const bool is_gone =
      catalog_.wanted(broker) == wire::Wanted::kDraining
          ? absence.outage_ms() >=
                std::max(config_.replace_after_ms, config_.replace_drained_after_ms)
          : std::max(absence.outage_ms(), absence.sum_ms()) >= config_.replace_after_ms;
  return is_gone ? Presence::kGone : Presence::kAway;
}

// A disk counts as slow for a while after its last stall, so its own report must agree.
bool ReplicaSupervisor::is_failing(BrokerId broker) const {
  const auto since = outlier_since_.find(broker);
  return since != outlier_since_.end() &&
         turn_.now >= since->second.plus_ms(config_.replace_after_ms) &&
         std::cmp_greater_equal(health_.disks().report_of(broker).stalling_ms,
                                config_.replace_after_ms);
}

View ReplicaSupervisor::view() const {
  View view{[this](BrokerId id) { return presence_of(id); },
            [this](const wire::CatalogReplica& replica) { return health_.is_faulty(replica); },
            [this](const wire::CatalogReplica& replica) { return health_.is_damaged(replica); },
            [this](const wire::CatalogReplica& replica, const CatalogPartition& partition) {
              auto since = damaged_since_.find(replica.uid);
              const bool stays = since != damaged_since_.end() &&
                                 turn_.now >= since->second.plus_ms(kMendsWithinMs);
              return stays && health_.is_mendable(replica, partition);
            },
            [this](BrokerId id) { return !health_.is_full(id); },
            [this](BrokerId id) { return health_.is_crowded(id); },
            [this](BrokerId id) { return refusals_.holds(turn_.now, id); },
            [this](const wire::TopicPartition& where, Uid from, BrokerId to) {
              return room_.admits(where, from, to);
            },
            [this](const wire::TopicPartition& where, Uid from, BrokerId to) {
              room_.note_waiting(where, from, to);
            }};
  view.is_in_sync = [this](const wire::CatalogReplica& replica, const CatalogPartition& partition) {
    const wire::LeaderNotice* leader = locator_.leader_of(partition.group);
    return leader != nullptr && std::ranges::count(leader->out_of_sync, replica.uid) == 0;
  };
  view.controller = config_.id;
  view.is_slow = [this](BrokerId id) { return health_.disks().is_slow(id); };
  view.is_stalled = [this](BrokerId id) {
    return health_.disks().is_stalled(id) || is_failing(id);
  };
  view.is_failing = [this](BrokerId id) { return is_failing(id); };
  view.is_unstable = [this](BrokerId id) { return survey_.absence_of(id).is_unstable(); };
  view.is_held = [this](const CatalogPartition& partition) { return survey_.is_held(partition); };
  view.is_small = [this](const wire::TopicPartition& where) {
    return survey_.has_size(where) && survey_.size_of(where) < kSmallLogBytes;
  };
  view.may_repair = may_repair(config_, catalog_);
  view.may_rearrange = may_rearrange(config_, catalog_);
  return view;
}

// A replica that stays has failed since an intact one was chosen for removal.
bool ReplicaSupervisor::is_unsafe_removal(const CatalogPartition& partition) const {
  bool is_intact_going = false, has_failure = false;
  for (const wire::CatalogReplica& replica : partition.replicas) {
    const bool has_failed = catalog_.is_lost(replica) || health_.is_faulty(replica) ||
                            !health_.is_reachable(replica.broker);
    has_failure |= has_failed;
    is_intact_going |= replica.uid == partition.move->from && !has_failed;
  }
  return is_intact_going && has_failure;
}

bool ReplicaSupervisor::cannot_catch_up(const wire::CatalogReplica& learner) const {
  const Presence presence = presence_of(learner.broker);
  const bool leaves = catalog_.wanted(learner.broker) == wire::Wanted::kLeaving;
  return catalog_.is_lost(learner) || health_.is_faulty(learner) || is_failing(learner.broker) ||
         presence == Presence::kGone || (presence == Presence::kAway && leaves);
}

// A learner that is out of service, or whose broker does not come back or is to leave, holds up
// its partition.
void ReplicaSupervisor::cancel_hopeless_moves() {
  for (const wire::TopicPartition& where : catalog_.moving()) {
    const CatalogPartition& partition = *catalog_.partition(where);
    const wire::CatalogReplica& to = partition.move->to;
    const std::vector<wire::CatalogReplica> learners = partition.move->learners();
    const auto failed =
        std::ranges::find_if(learners, [this](const auto& one) { return cannot_catch_up(one); });
    const bool is_hopeless = learners.empty()
                                 ? where != kCatalogPartition && is_unsafe_removal(partition)
                                 : failed != learners.end();
    if (partition.move->cancelled || !is_hopeless) continue;
    const Uid learner_or_leaver = to.uid == Uid{} ? partition.move->from : to.uid;
    const bool is_new =
        writer_.propose_once("cancel " + std::to_string(learner_or_leaver.value),
                             wire::catalog::CancelMove{where, partition.creation, to.uid});
    if (is_new) {
      reporter_.tell(events::kMoveFailed,
                     {kv("broker", learners.empty() ? BrokerId{} : failed->broker),
                      kv("partition", name_of(catalog_, where))});
    }
  }
}

// A broker says that it has room again a while after it does: until then the rest is left alone.
void ReplicaSupervisor::make_room() {
  std::set<Uid> learners;
  for (const wire::TopicPartition& where : catalog_.moving()) {
    const CatalogMove& move = *catalog_.partition(where)->move;
    if (move.cancelled) continue;
    for (const wire::CatalogReplica& to : move.learners()) {
      learners.insert(to.uid);
      if (!room_.take_refusal(where, move.from, to)) continue;
      writer_.propose_once(
          "cancel " + std::to_string(to.uid.value),
          wire::catalog::CancelMove{where, catalog_.partition(where)->creation, to.uid});
    }
  }
  room_.expire();
  refusals_.look(turn_.now, learners);
  const int64_t news_ms = config_.retention_check_ms + kFullIsOldMs;
  for (const auto& retreat : plan_retreats(catalog_, view())) {
    BrokerId broker = catalog_.partition(retreat.where)->find(retreat.to)->broker;
    if (refusals_.is_recent(turn_.now, broker, news_ms)) continue;
    refusals_.add(turn_.now, retreat.to, broker);
    reporter_.tell(events::kMoveWithoutRoom,
                   {kv("broker", broker), kv("partition", name_of(catalog_, retreat.where))});
    writer_.propose_once("cancel " + std::to_string(retreat.to.value), retreat);
  }
}

// Returns the first uid behind those of the moves that it proposes.
Uid ReplicaSupervisor::move_replicas() {
  Uid next = catalog_.next_uid();
  std::map<wire::TopicPartition, Repair> reasons;
  View seen = view();
  seen.on_repair = [&](const wire::TopicPartition& where, Repair repair) {
    reasons[where] = std::move(repair);
  };
  seen.on_no_majority = [this](const auto& where) { without_majority_.push_back(where); };
  seen.on_exposed = [this](const auto& where) { exposed_.push_back(where); };
  for (const auto& move : plan_next_moves(catalog_, seen, config_.restore_concurrency, cursor_)) {
    const bool is_new = writer_.propose_once(
        "move " + move.where.topic.text() + " " + std::to_string(move.where.partition), move);
    if (is_new) {
      const auto repair = reasons.find(move.where);
      report_move(move, repair == reasons.end() ? nullptr : &repair->second);
    }
    // Nobody comes where there are too many.
    next = std::max(next, move.second.value_or(move.to).uid.plus(1));
  }
  return next;
}

// An evacuation is one repair, however many moves it takes.
void ReplicaSupervisor::report_move(const wire::catalog::MoveReplica& move, const Repair* repair) {
  std::vector<LogField> fields = {kv("partition", name_of(catalog_, move.where)),
                                  kv("broker", move.to.broker), kv("uid", move.to.uid),
                                  kv("instead_of", move.from)};
  if (move.second) fields.push_back(kv("second_broker", move.second->broker));
  if (repair != nullptr) {
    fields.push_back(kv("by", "repair " + std::string(repair->kind)));
    if (repair->kind != repairs::kEvacuation ||
        evacuations_.insert(catalog_.partition(move.where)->find(move.from)->broker).second)
      report_repair(reporter_, *repair);
  }
  reporter_.tell(events::kMoveBegun, std::move(fields));
}

// Whom this creation waits for in vain: a store that was replaced, or that is not there.
bool ReplicaSupervisor::is_stuck(const CatalogPartition& partition) const {
  return std::any_of(partition.replicas.begin(), partition.replicas.end(),
                     [&](const auto& replica) {
                       if (partition.made.contains(replica.uid)) return false;
                       return catalog_.is_lost(replica) || !health_.is_reachable(replica.broker) ||
                              health_.disks().is_stalled(replica.broker);
                     });
}

// A store that was replaced or stays away never reports its replica. After create.timeout such a
// partition is created again on reachable brokers; its old numbers are void from then on.
void ReplicaSupervisor::restart_creations(Uid next) {
  std::map<uint64_t, Time> unfinished;
  std::vector<std::pair<wire::TopicPartition, const CatalogPartition*>> stuck;
  for (const wire::TopicPartition& where : catalog_.creating()) {
    const CatalogPartition& partition = *catalog_.partition(where);
    auto seen = unfinished_.find(partition.creation);
    Time since = seen == unfinished_.end() ? turn_.now : seen->second;
    unfinished[partition.creation] = since;
    bool late = turn_.now >= since.plus_ms(config_.create_timeout_ms);
    if (late && stuck.size() < kRestartsPerLook && is_stuck(partition)) {
      stuck.emplace_back(where, &partition);
    }
  }
  unfinished_ = std::move(unfinished);
  if (!stuck.empty()) propose_restarts(stuck, next);
}

void ReplicaSupervisor::propose_restarts(
    const std::vector<std::pair<wire::TopicPartition, const CatalogPartition*>>& stuck, Uid uid) {
  std::map<BrokerId, uint64_t> load = planner_.live_brokers();
  uint64_t creation = catalog_.next_creation();
  for (const auto& [where, partition] : stuck) {
    const uint32_t at_first = replicas_at_first(partition->copies, load.size());
    auto places = place(planner_.fittest(load, at_first), 1, at_first, planner_.racks());
    if (!places.ok()) continue;  // too few brokers: wait for more
    const std::vector<BrokerId>& chosen = places->front();
    wire::catalog::RestartCreation command{where.topic, where.partition, partition->creation, {}};
    command.next = planner_.numbered(chosen, uid, creation);
    command.next.copies = partition->copies;
    uid = uid.plus(chosen.size());
    ++creation;
    for (BrokerId broker : chosen) ++load[broker];
    writer_.propose_once("restart " + std::to_string(partition->creation), command);
  }
}

}  // namespace strandlog::broker

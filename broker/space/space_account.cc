#include "broker/space/space_account.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/mutant.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kUpdateAccountMs = 50;
constexpr int64_t kCountLogsMs = 1000;
constexpr int64_t kLogsCountedPerMs = 10;  // on average: a count walks all replicas
constexpr size_t kMaxOwnClaims = 1000;     // further copies wait for their turn

bool is_for_compaction(const wire::SpaceClaim& claim) {
  return claim.purpose == SpacePurpose::kCompaction;
}

// A replica that the broker lost with its last disk, and that the others can still give back.
bool awaits_a_rebuild(const Catalog& catalog, BrokerId broker) {
  const auto is_lost = [&](const wire::CatalogReplica& one) { return catalog.is_lost(one); };
  for (const auto& [id, topic] : catalog.topics()) {
    for (const CatalogPartition& partition : topic.partitions) {
      const auto& all = partition.replicas;
      const auto own = std::ranges::find(all, broker, &wire::CatalogReplica::broker);
      if (own != all.end() && is_lost(*own) &&
          2 * std::ranges::count_if(all, is_lost) < std::ssize(all))
        return true;
    }
  }
  return false;
}

// The broker does not know the sizes of its lost replicas, only that the others hold them.
bool may_be_short_for_rebuilds(const PeerHealth& health, const wire::SpaceReport& own) {
  uint64_t all_logs = 0;
  for (const auto& [broker, space] : health.spaces()) all_logs += space.used;
  return own.budget != 0 || capacity_of(own) < all_logs;
}
}  // namespace

void SpaceAccount::claim_for_compaction(std::vector<wire::SpaceClaim> claims) {
  if (claims == compaction_claims_) return;
  compaction_claims_ = std::move(claims);
  next_update_ = {};
}

void SpaceAccount::update() {
  if (turn_.now < next_update_ && seen_claims_ == health_.claims_version()) return;
  next_update_ = turn_.now.plus_ms(kUpdateAccountMs);
  count_padding();
  wire::SpaceReport report{.budget = config_.disk_budget, .claims = own_claims()};
  report.verdicts = received_claims(report.claims);
  // What a copy has written moves from its reservation to `used`, so both are taken together.
  const bool may_differ = counted_in_ != store_.gathering() || store_.dirty();
  if ((may_differ && turn_.now >= next_count_) ||
      !std::ranges::all_of(report.verdicts, is_for_compaction)) {
    counted_in_ = store_.gathering();
    next_count_ =
        turn_.now.plus_ms(std::max(kCountLogsMs, std::ssize(replicas_.all()) / kLogsCountedPerMs));
    used_ = 0;
    for (const auto& [uid, replica] : replicas_.all()) used_ += replica.stored->bytes;
  }
  report.used = used_ + metrics_.counters[counter_name("queue_index_bytes")] +
                metrics_.counters[counter_name("key_index_bytes")];
  report.for_compaction = for_indexes_;
  // Quarantined stores are deleted when the disk fills (LostSpace).
  report.disk_room =
      store_.figures().room_bytes + metrics_.counters[counter_name("disk_reclaimable_bytes")];
  const auto is_new_move = [](const wire::SpaceClaim& claim) {
    return claim.purpose == SpacePurpose::kMove && !claim.is_granted;
  };
  const bool rebuilds_come_first = std::ranges::any_of(report.verdicts, is_new_move) &&
                                   may_be_short_for_rebuilds(health_, report) &&
                                   awaits_a_rebuild(catalog_, self_.address.broker);
  for (wire::SpaceClaim& claim : report.verdicts) {
    if (!rebuilds_come_first || !is_new_move(claim)) decide(claim, report);
  }
  const uint64_t for_others = report.for_copies + report.for_compaction - for_indexes_;
  room_for_indexes_ = report.disk_room - std::min(report.disk_room, for_others);
  granted_.clear();
  for (const wire::SpaceClaim& claim : report.verdicts) {
    if (claim.is_granted) granted_.emplace(claim.replica, is_for_compaction(claim));
  }
  metrics_.counters[counter_name("disk_logs_bytes")] = used_;
  metrics_.counters[counter_name("disk_capacity_bytes")] = capacity_of(report);
  metrics_.counters[counter_name("disk_reserved_bytes")] =
      report.for_copies + report.for_compaction;

  const wire::SpaceReport* last = health_.space(self_.address.broker);
  if (last != nullptr &&
      !(are_alike(last->claims, report.claims) && are_alike(last->verdicts, report.verdicts)))
    peers_.speak_now();
  health_.set_space(self_.address.broker, std::move(report));
  seen_claims_ = health_.claims_version();
}

void SpaceAccount::count_padding() {
  const auto& all = store_.replicas();
  padding_sweep_.start(turn_.now, kCountLogsMs + Sweep<Uid>::idle_period_ms(all.size()));
  const auto add = [this](Uid uid, const store::ReplicaState&) {
    counted_padding_ += store_.padding_of(uid);
  };
  if (padding_sweep_.step(turn_.now, all, add))
    metrics_.counters[counter_name("disk_padding_bytes")] = std::exchange(counted_padding_, 0);
}

std::vector<wire::SpaceClaim> SpaceAccount::own_claims() {
  std::vector<wire::SpaceClaim> claims = compaction_claims_;
  for (const wire::TopicPartition& where : catalog_.moving()) {
    if (claims.size() >= kMaxOwnClaims) break;
    const CatalogPartition& partition = *catalog_.partition(where);
    const CatalogMove& move = *partition.move;
    const Replica* leader = replicas_.find(partition.group);
    if (move.cancelled || leader == nullptr || !leader->leads()) continue;
    for (const wire::CatalogReplica& to : move.learners()) {
      if (leader->group->membership().is_voter(to.uid)) continue;
      if (const auto purpose = purpose_of_copy(catalog_, health_, where, move.from, to.broker))
        claims.push_back({to.broker, to.uid, *purpose, leader->stored->bytes});
    }
  }
  return claims;
}

std::vector<wire::SpaceClaim> SpaceAccount::received_claims(
    const std::vector<wire::SpaceClaim>& own) const {
  std::vector<wire::SpaceClaim> received;
  std::set<Key> seen;  // an old leader and its successor may both list a claim
  const auto add = [&](const std::vector<wire::SpaceClaim>& claims) {
    for (wire::SpaceClaim claim : claims) {
      const Key key{claim.replica, is_for_compaction(claim)};
      if (claim.broker != self_.address.broker || !seen.insert(key).second) continue;
      claim.is_granted = granted_.contains(key);
      received.push_back(claim);
    }
  };
  add(own);
  for (const auto& [broker, space] : health_.spaces()) {
    if (broker != self_.address.broker && health_.is_reachable(broker)) add(space.claims);
  }
  std::ranges::sort(received, {}, [](const wire::SpaceClaim& claim) {
    return std::tuple(!claim.is_granted, claim.replica, claim.purpose);
  });
  return received;
}

// A copy loses its grant only if its log has outgrown the budget, which would then delete records.
void SpaceAccount::decide(wire::SpaceClaim& claim, wire::SpaceReport& report) {
  const Replica* copy = is_for_compaction(claim) ? nullptr : replicas_.find(claim.replica);
  const uint64_t needed = claim.bytes - std::min(claim.bytes, copy ? copy->stored->bytes : 0);
  const bool counts_for_budget = report.budget != 0 && claim.purpose >= SpacePurpose::kRebuild &&
                                 !is_mutant(Mutant::kCopiesIgnoreBudget);
  if (counts_for_budget && report.used + report.for_copies + needed > report.budget) {
    claim.is_granted = false;
  } else if (!claim.is_granted) {
    claim.is_granted = needed <= room_for(report, claim.purpose);
  }
  if (claim.is_granted)
    (is_for_compaction(claim) ? report.for_compaction : report.for_copies) += needed;
}

}  // namespace strandlog::broker

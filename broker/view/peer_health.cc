#include "broker/view/peer_health.h"

#include <algorithm>

#include "base/version.h"
#include "broker/common/topic_settings.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kRetirementCheckMs = 1000;  // it can visit every partition
constexpr int64_t kStrangerMs = 2000;

// What a replica's own broker says of it; nullptr when it has not said anything.
template <class Told>
const Told* told_of(BrokerId self, BrokerId broker, const Told& here,
                    const std::map<BrokerId, Told>& elsewhere) {
  if (broker == self) return &here;
  auto told = elsewhere.find(broker);
  return told == elsewhere.end() ? nullptr : &told->second;
}

using Damaged = PeerHealth::Damaged;

const wire::DamagedEntries* first_of(const Damaged* told, Uid uid) {
  if (!told) return nullptr;
  auto first = told->lower_bound({uid, {}, {}, {}});
  return first != told->end() && first->uid == uid ? &*first : nullptr;
}

// What a replica cannot read with that entry among it; nullptr when it may have it.
const wire::DamagedEntries* around(const Damaged* told, Uid uid, Index index) {
  if (!told) return nullptr;
  auto found = std::find_if(told->begin(), told->end(), [&](const wire::DamagedEntries& one) {
    return one.uid == uid && one.first <= index && index < one.end;
  });
  return found == told->end() ? nullptr : &*found;
}
}  // namespace

void PeerHealth::observe(const wire::PeerMessage& message) {
  applied_elsewhere_[message.from] = message.catalog.applied;
  if (!message.faulty) return;
  links_.observe(message.from, message.links);
  disks_.set(message.from, message.disk.value_or(wire::DiskReport{}));
  faulty_elsewhere_[message.from] = {message.faulty->begin(), message.faulty->end()};
  damaged_elsewhere_[message.from] = {message.damaged.begin(), message.damaged.end()};
  lacking_elsewhere_[message.from] = message.lacking;
  indexing_elsewhere_[message.from] = {message.indexing.begin(), message.indexing.end()};
  hear_of_space(message.from, message.full, message.crowded);
  longest_logs_[message.from] = message.longest_log;
  lifetimes_[message.from] = message.lifetimes;
  read_backs_.observe(message.from, message.read_backs);
  if (message.space) {
    set_space(message.from, *message.space);
  } else {
    spaces_.erase(message.from);
  }
}

bool are_alike(const std::vector<wire::SpaceClaim>& a, const std::vector<wire::SpaceClaim>& b) {
  return std::ranges::equal(a, b, [](const wire::SpaceClaim& x, const wire::SpaceClaim& y) {
    return x.replica == y.replica && x.purpose == y.purpose && x.is_granted == y.is_granted;
  });
}

void PeerHealth::set_space(BrokerId broker, wire::SpaceReport report) {
  wire::SpaceReport& known = spaces_[broker];
  if (!are_alike(known.claims, report.claims)) ++claims_version_;
  known = std::move(report);
}

const wire::SpaceReport* PeerHealth::space(BrokerId broker) const {
  const auto found = spaces_.find(broker);
  return found == spaces_.end() ? nullptr : &found->second;
}

void PeerHealth::watch_brokers(Time now) {
  watched_at_ = now;
  std::erase_if(strangers_,
                [now](const auto& one) { return now > one.second.second.plus_ms(kStrangerMs); });
  links_.update(now);
  read_backs_.update(now);
  std::set<BrokerId> reachable = {self_.address.broker};
  for (const auto& [id, broker] : catalog_.brokers()) {
    Time& at = reachable_at_.try_emplace(id, now).first->second;
    if (!is_reachable(id)) continue;
    at = now;
    reachable.insert(id);
    retired_.erase(id);
  }
  disks_.update(reachable);
  if (now < next_retirement_check_) return;
  next_retirement_check_ = now.plus_ms(kRetirementCheckMs);
  retired_.clear();
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (!reachable.contains(id) && !catalog_.names(id)) retired_.insert(id);
  }
}

std::optional<StoreId> PeerHealth::stranger(BrokerId broker) const {
  const auto found = strangers_.find(broker);
  return found == strangers_.end() ? std::nullopt : std::optional(found->second.first);
}

TargetBroker PeerHealth::as_target(BrokerId broker) const {
  return {.is_reachable = is_reachable(broker),
          .is_active = catalog_.wanted(broker) == wire::Wanted::kActive,
          .is_stalled = disks_.is_stalled(broker),
          .is_full = is_full(broker),
          .is_crowded = is_crowded(broker),
          .is_slow = disks_.is_slow(broker)};
}

int64_t PeerHealth::unreachable_ms(BrokerId broker) const {
  const auto found = reachable_at_.find(broker);
  if (found == reachable_at_.end() || is_reachable(broker)) return 0;
  return (watched_at_.us - found->second.us) / 1000;
}

bool PeerHealth::may_lack(BrokerId broker, Index catalog_entry) const {
  if (broker == self_.address.broker) return catalog_.applied() < catalog_entry;
  const auto known = catalog_.brokers().find(broker);
  if (known != catalog_.brokers().end() &&
      running_software(broker).value_or(known->second.software).supported_level <=
          kFloorFeatureLevel)
    return false;
  const auto applied = applied_elsewhere_.find(broker);
  return applied == applied_elsewhere_.end() || applied->second < catalog_entry;
}

void PeerHealth::set_software(BrokerId broker, const std::optional<wire::Software>& software) {
  if (software) {
    software_elsewhere_[broker] = *software;
  } else {
    software_elsewhere_.erase(broker);
  }
}

void PeerHealth::forget_budgets_of_unreachable_brokers() {
  std::erase_if(longest_logs_, [this](const auto& entry) { return !is_reachable(entry.first); });
}

std::optional<uint64_t> PeerHealth::longest_log(BrokerId broker) const {
  const auto found = longest_logs_.find(broker);
  return found == longest_logs_.end() ? std::nullopt : found->second;
}

void PeerHealth::hear_of_space(BrokerId broker, bool full, bool crowded) {
  auto note = [broker](std::set<BrokerId>& all, bool is_one) {
    if (is_one) all.insert(broker);
    if (!is_one) all.erase(broker);
  };
  note(full_brokers_, full);
  note(crowded_brokers_, full || crowded);
}

std::optional<wire::Software> PeerHealth::running_software(BrokerId broker) const {
  if (broker == self_.address.broker) return self_.software;
  const auto reported = software_elsewhere_.find(broker);
  if (reported == software_elsewhere_.end() || !replicas_.alive(broker)) return std::nullopt;
  return reported->second;
}

std::optional<wire::LifetimeReport> PeerHealth::lifetimes(BrokerId broker) const {
  const auto found = lifetimes_.find(broker);
  return found == lifetimes_.end() ? std::nullopt : found->second;
}

wire::MetadataAnswer::Replica PeerHealth::describe(const wire::CatalogReplica& replica,
                                                   const wire::LeaderNotice* leader) const {
  return {replica.broker,
          replica.uid,
          catalog_.is_lost(replica),
          is_faulty(replica),
          leader != nullptr && std::ranges::count(leader->out_of_sync, replica.uid) > 0,
          is_truncated(replica)};
}

bool PeerHealth::is_faulty(const wire::CatalogReplica& replica) const {
  const auto* told =
      told_of(self_.address.broker, replica.broker, replicas_.faulty(), faulty_elsewhere_);
  return told && told->contains(replica.uid);
}

bool PeerHealth::is_truncated(const wire::CatalogReplica& replica) const {
  if (replica.broker == self_.address.broker) {
    const auto own = replicas_.all().find(replica.uid);
    return own != replicas_.all().end() && own->second.group && own->second.stored->is_short();
  }
  const auto told = lacking_elsewhere_.find(replica.broker);
  return told != lacking_elsewhere_.end() && is_reachable(replica.broker) &&
         std::ranges::count(told->second, replica.uid, &wire::DamagedEntries::uid) > 0;
}

bool PeerHealth::is_damaged(const wire::CatalogReplica& replica) const {
  const auto* told =
      told_of(self_.address.broker, replica.broker, replicas_.damaged(), damaged_elsewhere_);
  return first_of(told, replica.uid) != nullptr;
}

bool PeerHealth::is_mendable(const wire::CatalogReplica& replica,
                             const CatalogPartition& partition) const {
  const auto* told =
      told_of(self_.address.broker, replica.broker, replicas_.damaged(), damaged_elsewhere_);
  auto may_have = [&](const wire::CatalogReplica& other, Index index) {
    if (other.uid == replica.uid || catalog_.is_lost(other) || is_faulty(other)) return false;
    const auto* theirs =
        told_of(self_.address.broker, other.broker, replicas_.damaged(), damaged_elsewhere_);
    return !around(theirs, other.uid, index);
  };
  if (!told) return false;
  const auto count = std::count_if(told->begin(), told->end(),
                                   [&](const auto& one) { return one.uid == replica.uid; });
  return std::any_of(told->begin(), told->end(), [&](const wire::DamagedEntries& one) {
    const auto& all = partition.replicas;
    // The empty note counts once the reported replicas are repaired.
    return one.uid == replica.uid && (one.first != Index{} || count == 1) &&
           std::any_of(all.begin(), all.end(), [&](const wire::CatalogReplica& other) {
             return may_have(other, one.first);
           });
  });
}

std::optional<Offset> PeerHealth::behind_lost(const Replica& replica, Index index) const {
  if (index > replica.commit) return std::nullopt;  // who lacks it may lead without it
  const raft::Membership& members = replica.group->membership();
  const raft::Status status = replica.group->status();
  Offset next = replica.high_watermark;
  auto lacks = [&](const raft::Member& member) {
    const auto* told =
        told_of(self_.address.broker, member.broker, replicas_.damaged(), damaged_elsewhere_);
    if (const auto* damage = around(told, member.uid, index)) {
      next = std::min(next, damage->next);
      return true;
    }
    if (is_faulty({member.uid, member.broker, member.store}) || is_on_lost_disk(member))
      return true;
    return std::any_of(status.peers.begin(), status.peers.end(), [&](const auto& peer) {
      return peer.member.uid == member.uid && peer.has_no_more && peer.match < index;
    });
  };
  for (const raft::Member& member : members.all()) {
    if (members.is_voter(member.uid) && !lacks(member)) return std::nullopt;
  }
  return next;
}

// One that this catalog has not come to yet is not lost for that.
bool PeerHealth::is_on_lost_disk(const raft::Member& member) const {
  return member.uid < catalog_.next_uid() &&
         catalog_.is_lost({member.uid, member.broker, member.store});
}

bool PeerHealth::is_rotten_everywhere(const Replica& replica, Index index) const {
  const raft::Membership& members = replica.group->membership();
  const std::vector<raft::Member> all = members.all();
  const bool is_forced = index > replica.commit && replica.has_forced(index);
  const auto ends_before = [&](const raft::Member& member) {
    return std::ranges::any_of(replica.group->status().peers, [&](const auto& peer) {
      return peer.member.uid == member.uid && peer.has_no_more && peer.match < index;
    });
  };
  return (index <= replica.commit || is_forced) &&
         std::all_of(all.begin(), all.end(), [&](const auto& member) {
           const auto* told = told_of(self_.address.broker, member.broker, replicas_.damaged(),
                                      damaged_elsewhere_);
           return !members.is_voter(member.uid) || around(told, member.uid, index) ||
                  is_on_lost_disk(member) || (is_forced && ends_before(member));
         });
}

Result<void> PeerHealth::majority_has_room(const Replica& replica, uint64_t bytes) const {
  const auto& voters = replica.group->membership().voters;
  size_t able = 0, full = 0;
  for (const raft::Member& voter : voters) {
    const bool is_here = voter.broker == self_.address.broker;
    const wire::SpaceReport* report = bytes > kLargeBatchBytes ? space(voter.broker) : nullptr;
    // It is written twice: to the journal, and to its segment.
    const bool is_full = !is_here && (full_brokers_.contains(voter.broker) ||
                                      (report && report->disk_room < 2 * bytes));
    if (is_full) ++full;
    if (is_here || (!is_full && replicas_.alive(voter.broker))) ++able;
  }
  if (full == 0 || 2 * able > voters.size()) return {};
  return Error{Code::kDiskFull,
               "no majority can accept records: " + std::to_string(full) + " of the " +
                   std::to_string(voters.size()) +
                   " replicas are on full disks; free space there, or trim or delete topics"};
}

}  // namespace strandlog::broker

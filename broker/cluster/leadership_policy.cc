#include "broker/cluster/leadership_policy.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {
constexpr int64_t kDrainAgainMs = 3000;
constexpr int64_t kHearOthersMs = 1000;
}  // namespace

// A broker that stops, or that an operator drains, leads nothing that another one could lead.
void LeadershipPolicy::hand_over() {
  const auto may_lead = [this](const raft::Member& heir) {
    bool is_here = heir.broker == self_.address.broker;
    return !is_here && is_well(heir) && !health_.links().is_stopping(heir.broker) &&
           (broker_state_.is_stopping || is_active(heir.broker));
  };
  for (const auto& [uid, led] : replicas_.all()) {
    if (!led.leads()) continue;
    const auto is_ready = [&](const raft::Member& member) {
      return may_lead(member) && !health_.is_indexing(member) && replicas_.alive(member.broker);
    };
    // If no follower has a complete index of keys, an election after the stop would be no better.
    const bool takes_any =
        broker_state_.is_stopping && std::ranges::none_of(led.group->membership().voters, is_ready);
    replicas_.hand_over(*replicas_.find(uid), [&](const raft::Member& member) {
      return takes_any ? may_lead(member) : is_ready(member);
    });
  }
}

// Nothing is written while a transfer is under way: an heir that cannot lead must not be tried
// without a break.
void LeadershipPolicy::drain() {
  if (turn_.now < drains_again_at_) return;
  drains_again_at_ = turn_.now.plus_ms(kDrainAgainMs);
  hand_over();
}

// Records are refused at once (ADR 10); who sends them again finds another leader. Where less than
// a majority has room nothing would be committed by that one either, and nobody would say so.
void LeadershipPolicy::give_way_to_space() {
  if (turn_.now < drains_again_at_) return;
  drains_again_at_ = turn_.now.plus_ms(kDrainAgainMs);
  auto has_room = [this](const raft::Member& member) { return !health_.is_full(member.broker); };
  for (const auto& [uid, led] : replicas_.all()) {
    if (!led.leads()) continue;
    const auto& voters = led.group->membership().voters;
    auto roomy = static_cast<size_t>(std::count_if(voters.begin(), voters.end(), has_room));
    if (2 * roomy <= voters.size()) continue;
    transfer(*replicas_.find(uid), [&](const raft::Member& heir) {
      return has_room(heir) && is_well(heir) && is_active(heir.broker);
    });
  }
}

void LeadershipPolicy::give_way_to_indexes(const std::vector<Uid>& indexing) {
  if (turn_.now < checks_indexes_at_) return;
  checks_indexes_at_ = turn_.now.plus_ms(kDrainAgainMs);
  const std::set<Uid> before = std::exchange(indexing_leaders_, {});
  for (const Uid uid : indexing) {
    Replica* replica = replicas_.find(uid);
    if (replica == nullptr || !replica->leads()) continue;
    indexing_leaders_.insert(uid);
    if (!before.contains(uid)) continue;
    replicas_.hand_over(*replica, [this](const raft::Member& member) {
      return health_.has_indexed(member) && is_well(member) && is_active(member.broker) &&
             !health_.is_full(member.broker) && !health_.links().is_stopping(member.broker);
    });
  }
}

bool LeadershipPolicy::transfer(Replica& replica,
                                const std::function<bool(const raft::Member&)>& may_lead) {
  const auto is_ready = [&](const raft::Member& member) {
    return may_lead(member) && !health_.is_indexing(member);
  };
  return replicas_.hand_over(replica, is_ready) || replicas_.hand_over(replica, may_lead);
}

void LeadershipPolicy::resign_for_faster_disks(const Replica& replica) {
  if (!replica.leads()) return;
  const auto& voters = replica.group->membership().voters;
  const auto faster = std::ranges::count_if(voters, [this](const raft::Member& voter) {
    return health_.is_reachable(voter.broker) && is_well(voter) &&
           health_.disks().is_much_faster(voter.broker, self_.address.broker);
  });
  if (2 * faster > std::ssize(voters)) replicas_.step_down(replica.spec.uid);
}

bool LeadershipPolicy::is_well(const raft::Member& member) const {
  const wire::CatalogReplica replica{member.uid, member.broker, member.store};
  return !catalog_.is_lost(replica) && !health_.is_faulty(replica);
}

void LeadershipPolicy::give_way() {
  for (auto next = in_the_way_.begin(); next != in_the_way_.end();) {
    Replica* replica = replicas_.find(*next);
    bool leads = replica && replica->leads();
    bool waits = leads && turn_.now < replica->gives_way_again;
    if (leads && !waits) give_way(*replica);
    next = waits ? std::next(next) : in_the_way_.erase(next);
  }
}

void LeadershipPolicy::give_way(Replica& replica) {
  replica.gives_way_again = turn_.now.plus_ms(kGivesWayAgainMs);
  // What it cannot read may be what nobody else has: then no heir ever has all of its log.
  const auto& damaged = replicas_.damaged();
  const bool is_uncommitted = std::any_of(damaged.begin(), damaged.end(), [&](const auto& one) {
    return one.uid == replica.spec.uid && one.end > replica.commit.plus(1);
  });
  if (is_uncommitted || !replica.group->committed_in_term()) {
    return replicas_.step_down(replica.spec.uid);
  }
  auto is_whole = [this](const raft::Member& heir) {
    return is_well(heir) && is_active(heir.broker) &&
           !health_.is_damaged({heir.uid, heir.broker, heir.store});
  };
  if (transfer(replica, is_whole)) return;
  std::set<Uid> others;
  for (const raft::Member& voter : replica.group->membership().voters) others.insert(voter.uid);
  others.erase(replica.spec.uid);
  auto next = others.upper_bound(replica.spec.uid);
  for (size_t tried = 0; tried < others.size(); ++tried, ++next) {
    if (next == others.end()) next = others.begin();
    if (replicas_.hand_over(replica, [&](const auto& heir) { return heir.uid == *next; })) return;
  }
}

void LeadershipPolicy::on_disk_full() { drains_again_at_ = turn_.now.plus_ms(kHearOthersMs); }

}  // namespace strandlog::broker

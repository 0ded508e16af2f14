// Who should lead, and what the others are told of it; see shard.h.
#include <algorithm>
#include <set>

#include "base/log.h"
#include "base/mark.h"
#include "broker/shard.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kAnnounceAgainMs = 5000;
constexpr int64_t kDrainAgainMs = 3000;
constexpr int64_t kFullForMs = 5000;
constexpr int64_t kHearOthersMs = 1000;
}  // namespace

// A broker that stops, or that an operator drains, leads nothing that another one could lead.
void Shard::hand_over() {
  replicas_.hand_over([this](const raft::Member& heir) {
    bool is_here = heir.broker == self_.address.broker;
    return !is_here && is_well(heir) && (stop_deadline_ || is_active(heir.broker));
  });
}

// Records are refused at once (ADR 10); who sends them again finds another leader. Where less than
// a majority has room nothing would be committed by that one either, and nobody would say so.
void Shard::give_way_to_space() {
  if (context_.now < drains_again_at_) return;
  drains_again_at_ = context_.now.plus_ms(kDrainAgainMs);
  auto has_room = [this](const raft::Member& member) {
    return !context_.full_brokers.contains(member.broker);
  };
  for (const auto& [uid, led] : replicas_.all()) {
    if (!led.leads()) continue;
    const auto& voters = led.group->membership().voters;
    auto roomy = static_cast<size_t>(std::count_if(voters.begin(), voters.end(), has_room));
    if (2 * roomy <= voters.size()) continue;
    replicas_.hand_over(*replicas_.find(uid), [&](const raft::Member& heir) {
      return has_room(heir) && is_well(heir) && is_active(heir.broker);
    });
  }
}

// Near the bound it comes and goes with every file of the journal.
void Shard::watch_space() {
  const bool is_full = store_.figures().disk_full != 0;
  if (is_full) full_until_ = context_.now.plus_ms(kFullForMs);
  const bool news = is_full && !full_;
  const bool was_full = std::exchange(full_, context_.now < full_until_);
  if (was_full && !full_) {
    context_.tell(events::kDiskHasRoom, {kv("free_bytes", store_.figures().free_bytes)});
  }
  context_.hear_of_space(self_.address.broker, full_, retention_.is_near_budget());
  if (!news) return;
  peers_.speak_now();
  drains_again_at_ = context_.now.plus_ms(kHearOthersMs);  // who is full, too, says so until then
  mark<"broker: a full disk gives up leaderships">();
  context_.tell(events::kDiskFull, {kv("free_bytes", store_.figures().free_bytes)});
}

bool Shard::is_well(const raft::Member& member) const {
  const wire::CatalogReplica replica{member.uid, member.broker, member.store};
  return !catalog_.is_lost(replica) && !context_.is_faulty(replica);
}

// A leader repeats that it leads, and knows within a second when no majority hears it any more.
bool Shard::is_led_everywhere() const {
  std::set<GroupId> led_here;
  for (const auto& [uid, replica] : replicas_.all()) {
    if (replica.leads()) led_here.insert(replica.spec.group);
  }
  auto is_led = [&](const GroupId& group) {
    const bool was_heard = leaders_.heard_at(group) >= context_.now.plus_ms(-2 * kAnnounceAgainMs);
    return led_here.contains(group) || (was_heard && context_.leader_of(group) != nullptr);
  };
  const bool knows_all = keeper_.begun() && !keeper_.registration() && is_led(keeper_.group());
  if (!knows_all || !context_.outcast.empty() || !catalog_.written_off().empty()) return false;
  if (!replicas_.damaged().empty()) return false;
  for (const auto& [broker, damaged] : context_.damaged_elsewhere) {
    if (!damaged.empty() && catalog_.brokers().contains(broker)) return false;
  }
  for (const auto& [id, topic] : catalog_.topics()) {
    for (const auto& partition : topic.partitions) {
      if (!is_led(partition.group)) return false;
    }
  }
  return true;
}

bool Shard::has_all_copies() const {
  if (!catalog_.moving().empty()) return false;
  for (const auto& [id, topic] : catalog_.topics()) {
    for (const auto& partition : topic.partitions) {
      const auto& replicas = partition.replicas;
      if (std::any_of(replicas.begin(), replicas.end(),
                      [this](const auto& replica) { return catalog_.is_lost(replica); })) {
        return false;
      }
    }
  }
  return true;
}

// Another replica has what this one cannot read any more; where all are damaged, each in another
// place, they take turns. It is made anew meanwhile.
void Shard::on_damage(const store::EntriesDamaged& event) {
  if (replicas_.on_damage(event)) {
    context_.tell_of(event.uid, events::kEntriesDamaged, {kv("why", event.what)});
  }
  if (event.is_unreadable) mending_.leave(event.uid, event.entries.first);
  Replica* replica = replicas_.find(event.uid);
  const Index first = event.entries.first;
  const bool serves = replica && replica->group;
  const bool has_heir = serves && !context_.behind_lost(*replica, first);
  // Who is made anew lacks it, too, and has all the rest.
  const bool is_one = event.entries.end == first.plus(1) && !event.is_unreadable;
  if (serves && is_one && context_.is_rotten_everywhere(*replica, first)) {
    replica->lost.insert(first);
  }
  if (has_heir) in_the_way_.insert(event.uid);
  give_way();
}

void Shard::give_way() {
  for (auto next = in_the_way_.begin(); next != in_the_way_.end();) {
    Replica* replica = replicas_.find(*next);
    bool leads = replica && replica->leads();
    bool waits = leads && context_.now < replica->gives_way_again;
    if (leads && !waits) give_way(*replica);
    next = waits ? std::next(next) : in_the_way_.erase(next);
  }
}

void Shard::give_way(Replica& replica) {
  replica.gives_way_again = context_.now.plus_ms(kGivesWayAgainMs);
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
           !context_.is_damaged({heir.uid, heir.broker, heir.store});
  };
  if (replicas_.hand_over(replica, is_whole)) return;
  std::set<Uid> others;
  for (const raft::Member& voter : replica.group->membership().voters) others.insert(voter.uid);
  others.erase(replica.spec.uid);
  auto next = others.upper_bound(replica.spec.uid);
  for (size_t tried = 0; tried < others.size(); ++tried, ++next) {
    if (next == others.end()) next = others.begin();
    if (replicas_.hand_over(replica, [&](const auto& heir) { return heir.uid == *next; })) return;
  }
}

// Nothing is written while a transfer is under way: an heir that cannot lead must not be tried
// without a break.
void Shard::drain() {
  if (context_.now < drains_again_at_) return;
  drains_again_at_ = context_.now.plus_ms(kDrainAgainMs);
  hand_over();
}

// What this replica knows of its group's leader; told to the others only by the leader itself.
void Shard::announce_leader(Uid uid) {
  const Replica* replica = replicas_.find(uid);
  // One that was replaced may have come back with an old disk: it does not speak for its group.
  if (!replica || replicas_.find(replica->spec.group) != replica) return;
  wire::LeaderNotice notice{replica->spec.group, {}, {}, {}};
  const auto* known = leaders_.find(notice.group);
  if (replica->group) {
    notice.term = replica->group->term();
    notice.leader = replica->group->leader();
    const raft::Member* leader = replica->group->membership().find(notice.leader);
    if (leader) notice.broker = leader->broker;
    // One that removed itself leads until that is committed.
    if (notice.leader == uid) notice.broker = self_.address.broker;
    if (notice.leader != Uid{} && notice.broker == BrokerId{})
      return;  // it says itself where it is
  } else if (known) {
    notice.term = known->term;  // out of service: an end of what was announced, at most
  }
  if (notice.leader == Uid{}) {
    if (!known || known->term > notice.term || known->broker != self_.address.broker) return;
    notice.broker = self_.address.broker;
  }
  leaders_.learn(notice);
  if (notice.broker == self_.address.broker) notices_.push_back(notice);
}

// A notice may get lost with a connection while the session stands.
void Shard::announce_again() {
  if (context_.now < announce_again_at_) return;
  announce_again_at_ = context_.now.plus_ms(kAnnounceAgainMs);
  for (const auto& [group, notice] : leaders_.all()) {
    if (notice.broker == self_.address.broker && notice.leader != Uid{}) notices_.push_back(notice);
  }
}

}  // namespace strandlog::broker

// Host: sessions become peer_up, peer_down and wake of exactly the groups they concern.
#include "raft/host.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace strandlog::raft {

Group& Host::add(GroupConfig config, Restored restored, uint64_t seed) {
  const Uid uid = config.self;
  auto [local, is_new] = groups_.try_emplace(uid);
  CHECK(is_new);
  local->second.group = std::make_unique<Group>(config, std::move(restored), seed);
  local->second.uid = uid;
  by_uid_.set(uid, local->second);
  touch(local->second);
  return *local->second.group;
}

void Host::remove(Uid uid) {
  Local* local = local_of(uid);
  if (local == nullptr) return;
  if (local->is_listed) std::erase(awake_, local);
  if (local->is_touched) std::erase(touched_, local);
  by_uid_.erase(uid);
  groups_.erase(uid);
}

Group* Host::find(Uid uid) {
  Local* local = local_of(uid);
  return local == nullptr ? nullptr : local->group.get();
}

const Group* Host::find(Uid uid) const {
  const Local* local = local_of(uid);
  return local == nullptr ? nullptr : local->group.get();
}

bool Host::alive(BrokerId broker) const {
  auto session = sessions_.find(broker);
  return session != sessions_.end() && session->second.alive;
}

BrokerId Host::broker_led_by(const Group& group) {
  for (const std::vector<Member>* part :
       {&group.membership().voters, &group.membership().outgoing, &group.membership().learners}) {
    for (const Member& member : *part) {
      if (member.uid == group.leader()) return member.broker;
    }
  }
  return BrokerId{};
}

bool Host::may_sleep(const Group& group) const {
  if (!group.quiet()) return false;
  return group.role() == Role::kLeader || alive(broker_led_by(group));
}

template <class Call>
void Host::for_groups_with(BrokerId broker, Call call) {
  for (auto& [uid, local] : groups_) {
    const Membership& members = local.group->membership();
    bool has_member = false;
    for (const std::vector<Member>* part :
         {&members.voters, &members.outgoing, &members.learners}) {
      for (const Member& member : *part) has_member = has_member || member.broker == broker;
    }
    if (!has_member) continue;
    call(*local.group);
    touch(local);
  }
}

void Host::heard(BrokerId broker, BootId boot, uint64_t leaderships_lost, bool is_echo) {
  Session& session = sessions_[broker];
  if (session.echo_ticks > 0 && session.boot == boot) return;
  heard_until_[broker] = ticks_ + silence_ticks_;
  if (!is_echo && !session.alive) return;
  const bool is_known = session.boot != BootId{};
  const bool new_boot = is_known && session.boot != boot;
  const bool begins = !session.alive || new_boot;
  // Two lanes carry the count: an older one may come behind a newer one.
  const uint64_t lost_before = is_known && !new_boot ? session.leaderships_lost : leaderships_lost;
  const bool lost_some = leaderships_lost > lost_before;
  session = Session{.boot = boot,
                    .alive = true,
                    .silent_ticks = is_echo ? 0 : session.silent_ticks,
                    .leaderships_lost = std::max(lost_before, leaderships_lost)};
  if (begins) {
    for_groups_with(broker, [&](Group& group) { group.peer_up(broker, new_boot); });
  }
  if (!lost_some) return;
  for_groups_with(broker, [&](Group& group) {
    if (group.role() != Role::kLeader && broker_led_by(group) == broker) group.wake();
  });
}

bool Host::is_heard(BrokerId broker) const {
  const auto until = heard_until_.find(broker);
  return until != heard_until_.end() && ticks_ < until->second;
}

bool Host::is_late(BrokerId broker, BootId boot, uint64_t leaderships_lost) const {
  auto session = sessions_.find(broker);
  if (session == sessions_.end()) return false;
  return boot != session->second.boot || leaderships_lost < session->second.leaderships_lost;
}

void Host::disconnected(BrokerId broker) {
  heard_until_.erase(broker);
  auto session = sessions_.find(broker);
  if (session == sessions_.end() || !session->second.alive) return;
  session->second.alive = false;
  session->second.echo_ticks = kEchoTicks;
  session_ended(broker);
}

void Host::session_ended(BrokerId broker) {
  for_groups_with(broker, [&](Group& group) { group.peer_down(broker); });
}

void Host::stir_leaders() {
  if (stirred_for_ == leaderships_lost_) return;
  stirred_for_ = leaderships_lost_;
  for (auto& [uid, local] : groups_) {
    if (local.group->role() != Role::kLeader) continue;
    local.group->wake();
    touch(local);
  }
}

// The count matters only if a follower has missed the StepDown. It then keeps refusing votes, which
// shows as a group without a leader, unless a majority has elected one without it.
void Host::count_losses() {
  if (!uncounted_since_) return;
  bool is_due = ticks_ - *uncounted_since_ >= groups_.size() / kGroupsPerTick;
  for (; !is_due && !unchecked_losses_.empty(); unchecked_losses_.pop_front()) {
    const auto& [tick, uid] = unchecked_losses_.front();
    if (ticks_ - tick < silence_ticks_) break;
    const Group* group = find(uid);
    is_due = group == nullptr || group->leader() == Uid{};
  }
  if (!is_due) return;
  ++leaderships_lost_;
  uncounted_since_.reset();
  unchecked_losses_.clear();
}

void Host::tick() {
  ++ticks_;
  count_losses();
  stir_leaders();
  for (auto& [broker, session] : sessions_) {
    if (session.echo_ticks > 0) --session.echo_ticks;
    if (!session.alive || ++session.silent_ticks < silence_ticks_) continue;
    session.alive = false;
    session_ended(broker);
  }
  std::erase_if(awake_, [](Local* local) { return !(local->is_listed = local->is_awake); });
  for (Local* local : awake_) {
    local->group->tick(*this);
    touch(*local);  // it is listed already
  }
}

void Host::step(const Message& message) {
  if (Local* local = local_of(message.to)) step(local, message);
}

void Host::step(Handle local, const Message& message) {
  Group* group = local->group.get();
  group->step(message);
  if (message.from == group->leader()) {
    // Entries may have waited here for the disk while their leader died.
    const BrokerId broker = broker_led_by(*group);
    if (!alive(broker)) group->peer_down(broker);
  }
  touch(*local);
}

void Host::touch(Uid uid) {
  if (Local* local = local_of(uid)) touch(*local);
}

void Host::touch(Local& local) {
  local.is_awake = true;
  if (!std::exchange(local.is_touched, true)) touched_.push_back(&local);
  if (!std::exchange(local.is_listed, true)) awake_.push_back(&local);
}

Output Host::take(Uid uid) {
  Local* local = local_of(uid);
  CHECK(local != nullptr);
  Output output = local->group->take();
  if (output.lost_leadership) note_loss(uid);
  return output;
}

std::optional<Output> Host::poll(Handle local) {
  std::optional<Output> output = local->group->poll();
  if (output && output->lost_leadership) note_loss(local->uid);
  return output;
}

void Host::note_loss(Uid uid) {
  if (groups_.size() < kManyGroups) {
    ++leaderships_lost_;
    return;
  }
  uncounted_since_ = uncounted_since_.value_or(ticks_);
  unchecked_losses_.emplace_back(ticks_, uid);
}

std::vector<GroupOutput> Host::take() {
  std::vector<GroupOutput> outputs;
  std::ranges::sort(touched_, {}, &Local::uid);
  for (Local* local : touched_) {
    local->is_touched = false;
    std::optional<Output> output = poll(local);
    const uint64_t version = local->group->in_sync_version();
    if (std::exchange(local->taken_in_sync_version, version) != version && !output)
      output.emplace().commit = local->group->commit();
    if (output) {
      if (outputs.empty()) outputs.reserve(std::min(touched_.size(), kManyGroups));
      outputs.push_back({.uid = local->uid, .output = std::move(*output)});
    }
    local->is_awake = !may_sleep(*local->group);
  }
  touched_.clear();
  return outputs;
}

}  // namespace strandlog::raft

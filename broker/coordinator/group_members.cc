// Who is a member of a group, and what each of them is to read.
#include <algorithm>

#include "base/log.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/subscription_limit.h"

namespace strandlog::broker {
namespace {

// A larger group gets one plan per tick for all its heartbeats, instead of one for each.
constexpr size_t kMembersPlannedAtOnce = 1'000;
constexpr size_t kMostGiven = 1'800;  // partitions at a time: a command has 1 MiB at most

// Of somebody who was a member. Two with one instance must not take each other's place for ever.
wire::WireError why_out(const ConsumerGroup* group, const wire::GroupMember& member) {
  const bool is_followed =
      group && !member.instance.empty() &&
      std::any_of(group->members.begin(), group->members.end(),
                  [&](const auto& one) { return one.second.instance == member.instance; });
  if (is_followed) {
    return {Code::kConflict,
            "another consumer has taken group.instance.id \"" + member.instance + "\"",
            {},
            {}};
  }
  return {Code::kFenced,
          "member " + member.id + " sent no heartbeat within its session timeout",
          {},
          {}};
}

}  // namespace

void Groups::heartbeat(const ReplyTo& to, const Led& led,
                       const wire::GroupHeartbeatRequest& request, Time deadline) {
  Partition& partition = *led.partition;
  const std::string& id = request.member.id;
  const ConsumerGroup* group = partition.log.table().find(request.group);
  const bool is_member = group && group->members.contains(id);
  Live& live = partition.live[request.group];
  if (request.leaves) {
    if (const auto left = live.sessions.find(id);
        left != live.sessions.end() && left->second.waiting) {
      left->second.waiting->to.fail(Code::kStale, "the member has left the group");
      left->second.waiting.reset();
    }
    if (is_member || live.proposed > partition.log.applied()) {  // it may be joining
      auto proposed = propose(*led.replica, wire::groups::Leave{request.group, id});
      if (!proposed.ok()) return to.fail(proposed.error().code, proposed.error().text);
      live.proposed = *proposed;
      live.sessions.erase(id);
      partition.pending[*proposed] = to;
      return;
    }
    live.sessions.erase(id);
    return to.answer(wire::GroupHeartbeatAnswer{group ? group->generation : 0, {}});
  }
  if (!is_member && request.generation != 0) {
    return to.fail(why_out(group, request.member));
  }
  if (!is_member && !live.sessions.contains(id) &&
      live.sessions.size() >= config_.groups.max_members) {
    const std::string why = "the consumer group has reached its limit of " +
                            std::to_string(config_.groups.max_members) +
                            " members (group.max.size)";
    report_limit(request.group, why);
    return to.fail(request.is_incremental ? Code::kOutOfRange : Code::kBusy, why);
  }
  if (!is_member && !live.sessions.contains(id) &&
      has_too_many_subscriptions(request.member, live.sessions.size() + 1, config_.groups)) {
    const std::string why = "the members' subscriptions are too large (group.max.metadata.bytes)";
    report_limit(request.group, why);
    return to.fail(request.is_incremental ? Code::kOutOfRange : Code::kBusy, why);
  }
  if (!is_member && request.is_incremental) {
    if (const auto is_free = check_instance_is_free(group, live, request.member); !is_free.ok())
      return to.fail(is_free.error().code, is_free.error().text);
  }
  if (!is_member) drop_predecessors(live, request.member);
  Session& session = live.sessions[id];
  session.heard = turn_.now;
  session.has_released_instance = request.releases_instance;
  if (request.rebalance_ms != 0) session.rebalance_ms = request.rebalance_ms;
  session.has_joined |= is_member;  // put out meanwhile, it is told
  if (request.generation == 0 || !request.is_incremental) session.told.reset();
  bool holds_the_same = true;
  if (!request.keeps_owned || request.generation == 0) {
    const auto before =
        std::exchange(session.holds, Assigned(request.owned.begin(), request.owned.end()));
    // It may still be taking up its last assignment.
    if (session.told) session.holds->insert(session.told->begin(), session.told->end());
    holds_the_same = session.holds == before;
  }
  if (session.waiting) {  // its member has more to say, and waits for this one
    session.waiting->to.fail(Code::kStale, "a later heartbeat superseded this one");
  }
  session.waiting = Waiting{to, deadline, request.is_incremental};
  session.wants = request.member;
  const bool concerns_nobody_else = is_member && *group->member(id) == request.member &&
                                    (live.settled == settled_by(*group) ||
                                     (live.planned == settled_by(*group) && holds_the_same));
  if (concerns_nobody_else) return answer_waiting(group, live, id, session);
  live.needs_look = true;
  if (live.sessions.size() <= kMembersPlannedAtOnce) look(*led.replica, partition, request.group);
}

// A release is not logged. So a new coordinator first gives the member time to show that it runs.
Result<void> Groups::check_instance_is_free(const ConsumerGroup* group, Live& live,
                                            const wire::GroupMember& member) const {
  constexpr int64_t kShowUpMs = 5000;
  if (!group || member.instance.empty()) return {};
  for (const auto& [id, other] : group->members) {
    if (other.instance != member.instance) continue;
    const Session& session =
        live.sessions.try_emplace(id, Session{turn_.now, {}, {}, {}}).first->second;
    if (session.wants && !session.has_released_instance)
      return Error{Code::kConflict,
                   "a running member has group.instance.id \"" + member.instance + "\""};
    if (!session.wants && turn_.now < session.heard.plus_ms(kShowUpMs))
      return Error{
          Code::kBusy,
          "the coordinator is waiting for the previous member with this group.instance.id: retry"};
  }
  return {};
}

// An earlier start of the same instance that has not joined yet must not do so after this one.
void Groups::drop_predecessors(Live& live, const wire::GroupMember& member) {
  if (member.instance.empty()) return;
  std::erase_if(live.sessions, [&](const auto& one) {
    const auto& [id, session] = one;
    const bool is_one = id != member.id && !session.has_joined && session.wants &&
                        session.wants->instance == member.instance;
    if (is_one && session.waiting) {
      session.waiting->to.fail(Code::kConflict,
                               "another consumer has taken this group.instance.id");
    }
    return is_one;
  });
}

PartitionsOf Groups::partitions_of(const ConsumerGroup& group) const {
  PartitionsOf partitions;
  const std::vector<std::string>* previous = nullptr;
  for (const auto& [id, member] : group.members) {
    if (previous != nullptr && *previous == member.topics) continue;
    previous = &member.topics;
    for (const std::string& name : member.topics) {
      const CatalogTopic* topic = catalog_.topic_named(name);
      if (!topic || partitions.contains(name)) continue;
      auto& all = partitions[name];
      for (uint32_t number = 0; number < topic->partitions.size(); ++number) {
        all.push_back({topic->id, number});
      }
    }
  }
  return partitions;
}

void Groups::join(Replica& replica, const std::string& name, const ConsumerGroup* group,
                  Live& live) {
  for (auto next = live.sessions.begin(); next != live.sessions.end();) {
    auto at = next++;
    Session& session = at->second;
    const wire::GroupMember* known = group ? group->member(at->first) : nullptr;
    if (known) session.has_joined = true;
    if (!session.wants || (known && *known == *session.wants)) continue;
    if (!known && session.has_joined) {
      if (session.waiting) session.waiting->to.fail(why_out(group, *session.wants));
      live.sessions.erase(at);
      continue;
    }
    auto proposed = propose(replica, wire::groups::Join{name, *session.wants});
    if (proposed.ok()) live.proposed = *proposed;
  }
}

// One step at a time: what is on its way changes what comes next.
void Groups::look(Replica& replica, Partition& partition, const std::string& name) {
  Live& live = partition.live[name];
  const Index applied = partition.log.applied();
  const ConsumerGroup* group = partition.log.table().find(name);
  live.needs_look = logs_.is_paused(replica.spec.uid);
  if (live.needs_look || live.proposed > applied) return;
  join(replica, name, group, live);
  if (!group || live.proposed > applied) return;
  for (const auto& [id, member] : group->members) {
    live.sessions.try_emplace(id, Session{turn_.now, {}, {}, {}});
  }
  plan(replica, name, *group, live);
  for (auto& [id, session] : live.sessions) {
    if (session.waiting) answer_waiting(group, live, id, session);
  }
}

// What everybody should have follows from members and catalog: while these stay, so does it.
void Groups::plan(Replica& replica, const std::string& name, const ConsumerGroup& group,
                  Live& live) {
  const std::pair now = settled_by(group);
  if (live.settled == now) return;
  live.leaving.clear();
  wire::groups::Give give{name, {}};
  // The catalog of a broker that has just started may lack a topic that its predecessor assigned.
  constexpr int64_t kCatalogLagMs = 5000;
  const auto may_be_new = [&](const TopicId& topic) {
    return turn_.now < replica.elected_at.plus_ms(kCatalogLagMs) &&
           catalog_.topic(topic) == nullptr && !catalog_.deleted_topics().contains(topic);
  };
  auto items = plan_group(group, partitions_of(group));
  live.needs_look =
      std::ranges::any_of(items, [&](const auto& one) { return may_be_new(one.where.topic); });
  if (live.needs_look) return;
  for (auto& item : items) {
    const Session* owner = item.from.empty() ? nullptr : &live.sessions.at(item.from);
    const bool is_read = owner && (!owner->holds || owner->holds->contains(item.where));
    live.leaving.insert(item.where);
    if (!is_read && give.items.size() < kMostGiven) give.items.push_back(std::move(item));
  }
  if (live.leaving.empty()) live.settled = now;
  live.planned = give.items.empty() ? std::optional(now) : std::nullopt;
  if (give.items.empty()) return;
  auto proposed = propose(replica, give);
  if (proposed.ok()) live.proposed = *proposed;
}

void Groups::answer_waiting(const ConsumerGroup* group, Live& live, const std::string& id,
                            Session& session) {
  const bool is_late = session.waiting->deadline <= turn_.now;
  if (!group || !group->members.contains(id)) {
    if (!is_late) return;
    session.waiting->to.fail(Code::kTimeout, "the member did not join the group in time: retry");
    session.waiting.reset();
    return;
  }
  if (std::exchange(live.owned_at, group->generation) != group->generation)
    live.owned = group->owned();
  Assigned assigned = live.owned[id];
  std::erase_if(assigned, [&](const auto& where) { return live.leaving.contains(where); });
  const bool is_due = is_late || (session.waiting->is_prompt && live.proposed == Index{});
  if (assigned == session.holds && !is_due) return;
  const bool must_revoke =
      session.holds && std::ranges::any_of(*session.holds, [&](const auto& where) {
        return live.leaving.contains(where) && live.owned[id].contains(where);
      });
  if (!must_revoke || !session.revoking_since)
    session.revoking_since = must_revoke ? std::optional(turn_.now) : std::nullopt;
  session.waiting->to.answer(wire::GroupHeartbeatAnswer{
      group->generation, {assigned.begin(), assigned.end()}, session.told == assigned});
  session.waiting.reset();
  session.told = assigned;
  if (session.holds) session.holds->merge(assigned);
}

void Groups::look_at_changed(Replica& replica, Partition& partition) {
  for (const std::string& name : std::exchange(partition.changed, {})) {
    const auto live = partition.live.find(name);
    if (live == partition.live.end() || live->second.proposed > partition.log.applied()) continue;
    live->second.proposed = {};
    look(replica, partition, name);
  }
}

void Groups::tick_members(Replica& replica, Partition& partition, bool has_new_catalog) {
  for (auto next = partition.live.begin(); next != partition.live.end();) {
    auto& [name, live] = *next;
    const ConsumerGroup* group = partition.log.table().find(name);
    const bool is_new = !group || live.sessions.size() != group->members.size();
    if (has_new_catalog || is_new || live.needs_look) look(replica, partition, name);
    for (auto& [id, session] : live.sessions) {
      if (session.waiting && session.waiting->deadline <= turn_.now)
        answer_waiting(group, live, id, session);
    }
    const bool is_idle = live.sessions.empty() && (!group || group->members.empty()) &&
                         live.proposed <= partition.log.applied();
    next = is_idle ? partition.live.erase(next) : std::next(next);
  }
}

void Groups::expire_sessions(Replica& replica, Partition& partition) {
  for (auto& [name, live] : partition.live) {
    const ConsumerGroup* group = partition.log.table().find(name);
    for (auto next = live.sessions.begin(); next != live.sessions.end();) {
      auto session = next++;
      const wire::GroupMember* member = group ? group->member(session->first) : nullptr;
      const auto& wants = session->second.wants;
      const uint32_t patience = member ? member->session_ms : wants ? wants->session_ms : 0;
      const auto& since = session->second.revoking_since;
      const bool is_stuck = since && session->second.rebalance_ms != 0 &&
                            since->plus_ms(session->second.rebalance_ms) <= session->second.heard;
      if (session->second.heard.plus_ms(patience) > turn_.now && !is_stuck) continue;
      if (member) {
        auto proposed = propose(replica, wire::groups::Leave{name, session->first});
        if (!proposed.ok()) continue;
        LOG(kInfo, "removing a consumer group member: its session timed out", kv("group", name),
            kv("member", session->first), kv("timeout", is_stuck ? "rebalance" : "session"));
        live.proposed = *proposed;
      }
      if (session->second.waiting)
        session->second.waiting->to.fail(Code::kTimeout, "the member's session timed out");
      live.sessions.erase(session);
    }
  }
}

}  // namespace strandlog::broker

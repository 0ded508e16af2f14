// Requests about groups, and what their log says of them; members are in group_members.cc.
#include "broker/coordinator/groups.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/mutant.h"
#include "broker/catalog/backup_rows.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kGroupsLookMs = 100;
constexpr size_t kMaxName = 255;
constexpr size_t kMaxMetadata = 4096;
constexpr size_t kMostItems = 50'000;
constexpr size_t kMostGroupsDescribed = 1'000;
constexpr size_t kMostQuestions = 1'000;  // for a majority's word
constexpr uint32_t kLeastSessionMs = 1'000, kMostSessionMs = 3'600'000;

Result<void> check(const wire::GroupHeartbeatRequest& request) {
  const wire::GroupMember& member = request.member;
  if (member.id.empty() || member.id.size() > kMaxName || member.instance.size() > kMaxName ||
      member.host.size() > kMaxName || member.assignor.size() > kMaxName) {
    return Error{Code::kInvalidArgument,
                 "a member ID must have 1 to 255 bytes, and an instance ID at most 255"};
  }
  for (const std::string& topic : member.topics) {
    if (topic.size() <= kMaxName) continue;
    return Error{Code::kInvalidArgument, "a topic name can have at most 255 bytes; this one has " +
                                             std::to_string(topic.size())};
  }
  if (member.session_ms < kLeastSessionMs || member.session_ms > kMostSessionMs) {
    return Error{Code::kInvalidArgument, "session.timeout.ms must be 1000 to 3600000, not " +
                                             std::to_string(member.session_ms)};
  }
  return {};
}

Result<void> check(const wire::groups::Commit& commit) {
  if (commit.items.size() > kMostItems) {
    return Error{Code::kTooLarge,
                 "an offset commit can have at most 50000 partitions; this one has " +
                     std::to_string(commit.items.size())};
  }
  for (const wire::CommittedOffset& item : commit.items) {
    // Negative ones of foreign clients, too; -1 would take back what is committed.
    if (item.offset.value > INT64_MAX) {
      return Error{Code::kInvalidArgument, "an offset must be 0 to 9223372036854775807, not " +
                                               std::to_string(item.offset.value)};
    }
    if (item.metadata.size() > kMaxMetadata) {
      return Error{Code::kTooLarge, "offset metadata can have at most 4096 bytes"};
    }
  }
  return {};
}

/// Null unless the command is one that a Live waits for.
const std::string* group_changed_by(const wire::groups::Command& command) {
  if (const auto* join = std::get_if<wire::groups::Join>(&command)) return &join->group;
  if (const auto* leave = std::get_if<wire::groups::Leave>(&command)) return &leave->group;
  if (const auto* give = std::get_if<wire::groups::Give>(&command)) return &give->group;
  const auto* forget = std::get_if<wire::groups::Forget>(&command);
  return forget != nullptr ? &forget->group : nullptr;
}

}  // namespace

// ------------------------------------------------------------------------------------ where

Groups::Led Groups::locate(const ReplyTo& to, const std::string& group) {
  wire::WireError error;
  const Led led = find(group, error);
  if (!led.partition) to.fail(std::move(error));
  return led;
}

Groups::Led Groups::locate(const ReplyTo& to, uint32_t number) {
  wire::WireError error;
  const Led led = with_partition(logs_.find(number, error));
  if (!led.partition) to.fail(std::move(error));
  return led;
}

Groups::Led Groups::find(const std::string& group, wire::WireError& error) {
  return with_partition(logs_.find(group, error));
}

Groups::Led Groups::with_partition(const std::optional<CoordinatorLogs::Led>& led) {
  if (!led) return {};
  return {led->replica, &partitions_.try_emplace(led->uid, *led->log).first->second};
}

// ----------------------------------------------------------------------------------- requests

void Groups::handle(const ReplyTo& to, const wire::GroupHeartbeatRequest& request,
                    uint32_t deadline_ms, const TopicFilter& may_match) {
  if (auto fits = check(request); !fits.ok()) {
    return to.fail(fits.error().code, fits.error().text);
  }
  if (auto fits = subscriptions_.check_count(request.member.topics.size()); !fits.ok())
    return refuse_member(to, request.group, fits.error());
  const size_t bytes =
      request.member.topics.size() * kMaxName + request.owned.size() * sizeof(wire::TopicPartition);
  if (request.leaves && logs_.defer(request.group, bytes, *this, to, request, deadline_ms)) return;
  const Led led = locate(to, request.group);
  if (!led.partition) return;
  if (is_queue(catalog_, request.group))
    return to.fail(Code::kDenied, "\"" + request.group + "\" is a queue: choose another name");
  if (has_classic_members(*led.partition, request.group)) {
    if (request.is_incremental) return bridge(to, *led.partition, request, may_match);
    return to.fail(
        Code::kDenied,
        "group \"" + request.group + "\" has members of Kafka's classic protocol: stop them first");
  }
  const Time deadline = turn_.now.plus_ms(std::min(deadline_ms, request.wait_ms));
  const wire::GroupMember& member = request.member;
  const bool is_kafka = request.is_incremental || !member.host.empty() ||
                        !member.assignor.empty() || !member.pattern.empty() ||
                        !member.named_topics.empty();
  if (!is_kafka || request.leaves) return heartbeat(to, led, request, deadline);
  const ConsumerGroup* group = led.partition->log.table().find(request.group);
  const wire::GroupMember* known = group ? group->member(member.id) : nullptr;
  const auto& sessions = led.partition->live[request.group].sessions;
  if (const auto session = sessions.find(member.id);
      session != sessions.end() && session->second.wants)
    known = &*session->second.wants;
  auto completed = subscriptions_.complete(request, known, may_match);
  if (!completed.ok()) return refuse_member(to, request.group, completed.error());
  wire::GroupHeartbeatRequest whole = request;
  whole.member = std::move(*completed);
  heartbeat(to, led, whole, deadline);
}

// A link's source can have a group of the same name. Their topics keep the two apart.
bool Groups::is_copy_for_other_topics(Partition& partition,
                                      const wire::groups::Commit& commit) const {
  if (commit.removes || commit.items.empty() ||
      commit.items.front().leader_epoch != wire::CommittedOffset::kCopied)
    return false;
  wire::GroupState group =
      partition.log.table().describe(commit.group).value_or(state_of(commit.group, {}));
  describe_live(partition, group);
  std::set<std::string> subscribed;
  for (const wire::GroupMember& member : group.members)
    subscribed.insert(member.topics.begin(), member.topics.end());
  return !subscribed.empty() && std::ranges::none_of(commit.items, [&](const auto& item) {
    const CatalogTopic* topic = catalog_.topic(item.where.topic);
    return topic == nullptr || subscribed.contains(topic->name);
  });
}

void Groups::handle(const ReplyTo& to, const wire::CommitOffsetsRequest& request) {
  if (auto fits = check(request.commit); !fits.ok()) {
    return to.fail(fits.error().code, fits.error().text);
  }
  size_t bytes = 0;
  for (const wire::CommittedOffset& item : request.commit.items)
    bytes += sizeof item + item.metadata.size();
  if (logs_.defer(request.commit.group, bytes, *this, to, request)) return;
  const Led led = locate(to, request.commit.group);
  if (!led.partition) return;
  if (is_queue(catalog_, request.commit.group))
    return to.fail(Code::kNotFound, "\"" + request.commit.group + "\" is a queue, not a group");
  wire::groups::Commit commit = request.commit;
  if (const Term term = std::exchange(commit.term, {});
      commit.member.empty() && term != Term{} && term < led.replica->group->term())
    return to.fail(Code::kNoLeader, "the commit was sent to an earlier coordinator: retry");
  for (wire::CommittedOffset& item : commit.items) {
    if (item.leader_epoch == wire::CommittedOffset::kCopied &&
        to.principal.kind == Principal::Kind::kBroker)
      continue;
    if (item.leader_epoch < 0) item.leader_epoch = -1;
  }
  const bool is_deletion = commit.removes && commit.member.empty();  // by an administrator
  const bool is_transactional = !commit.transactional_id.empty();
  const bool needs_no_member = is_deletion || (is_transactional && commit.member.empty());
  // No member can have read a topic that is being restored, so its offsets need not wait for them.
  const bool is_restore =
      !needs_no_member && commit.member.empty() && !commit.items.empty() &&
      std::ranges::all_of(commit.items, [this](const wire::CommittedOffset& item) {
        const CatalogTopic* topic = catalog_.topic(item.where.topic);
        return topic && is_being_restored(*topic);
      });
  const bool is_apart = is_restore || is_copy_for_other_topics(*led.partition, commit);
  commit.is_checked =
      !needs_no_member && !is_apart && has_classic_members(*led.partition, commit.group);
  if (commit.is_checked && commit.member.empty()) {  // from outside the group
    wire::CommitOffsetsAnswer answer;
    for (const wire::CommittedOffset& item : commit.items) answer.refused.push_back(item.where);
    return to.answer(std::move(answer));
  }
  Result<void> allowed;
  if (commit.is_checked) allowed = check_classic_commit(*led.partition, commit);
  commit.is_checked |= is_apart;
  // As in Kafka, a rebalance does not fail a transaction of the current generation.
  if (is_transactional && !allowed.ok() && allowed.error().code == Code::kInterrupted) allowed = {};
  if (!allowed.ok()) return to.fail(allowed.error().code, allowed.error().text);
  auto proposed = propose(*led.replica, commit);
  if (!proposed.ok()) return to.fail(proposed.error().code, proposed.error().text);
  led.partition->pending[*proposed] = to;
}

void Groups::handle(const ReplyTo& to, const wire::DeleteGroupRequest& request) {
  if (logs_.defer(request.group, 0, *this, to, request)) return;
  const Led led = locate(to, request.group);
  if (!led.partition) return;
  auto group = led.partition->log.table().describe(request.group);
  if (!group && has_classic_members(*led.partition, request.group))
    group = state_of(request.group, {});
  if (group) describe_live(*led.partition, *group);
  if (!group) {
    return to.fail(Code::kNotFound, "there is no group \"" + request.group + "\"");
  }
  if (!group->members.empty()) {
    return to.fail(Code::kConflict, "group \"" + request.group + "\" has " +
                                        std::to_string(group->members.size()) +
                                        " members: stop them first");
  }
  wire::groups::Forget forget{request.group};
  forget.used_ms = wire::groups::Forget::kWithPendingOffsets;
  auto proposed = propose(*led.replica, forget);
  if (!proposed.ok()) return to.fail(proposed.error().code, proposed.error().text);
  led.partition->pending[*proposed] = to;
}

void Groups::handle(const ReplyTo& to, const wire::WriteMarkersRequest& request) {
  if (logs_.defer(request.group, 0, *this, to, request)) return;
  const Led led = locate(to, request.group);
  if (!led.partition) return;
  const auto proposed = propose(*led.replica, request);
  if (!proposed.ok()) return to.fail(proposed.error().code, proposed.error().text);
  led.partition->pending[*proposed] = to;
}

// A coordinator that was deposed would tell offsets that others have moved on since.
void Groups::handle(const ReplyTo& to, const wire::DescribeGroupsRequest& request,
                    uint32_t deadline_ms) {
  if (request.names.size() > kMostGroupsDescribed) {
    return to.fail(Code::kTooLarge, "a request can describe at most 1000 groups, not " +
                                        std::to_string(request.names.size()));
  }
  const Led led =
      request.names.empty() ? locate(to, request.partition) : locate(to, request.names.front());
  if (!led.partition) return;
  if (questions_.size() >= kMostQuestions) {
    return to.fail(Code::kBusy,
                   "too many requests are waiting for quorum confirmation (limit 1000): retry");
  }
  const uint64_t token = replicas_.new_ticket();
  questions_[token] = {to, turn_.now.plus_ms(deadline_ms), led.replica->spec.uid, request.names,
                       {}, request.only_offsets,           request.omits_members};
  if (is_mutant(Mutant::kCoordinatorReadsLater)) return on_read_index({token, Index{}});
  replicas_.read_index(*led.replica, token);
}

void Groups::on_read_index(const raft::ReadReady& ready) {
  auto found = questions_.find(ready.token);
  if (found == questions_.end()) return;
  found->second.confirmed = ready.index;
  if (ready.index) return answer_questions();
  found->second.to.fail(Code::kNoLeader, "the group coordinator changed: retry");
  questions_.erase(found);
}

void Groups::answer_questions() {
  std::erase_if(questions_, [this](const auto& entry) {
    const Question& question = entry.second;
    auto partition = partitions_.find(question.uid);
    if (partition == partitions_.end() || question.deadline <= turn_.now) {
      question.to.fail(Code::kTimeout,
                       "the group coordinator did not get quorum confirmation in time: retry");
      return true;
    }
    const GroupLog& log = partition->second.log;
    if (!question.confirmed || log.applied() < *question.confirmed) return false;
    wire::DescribeGroupsAnswer answer;
    const std::set<std::string> names(question.names.begin(), question.names.end());
    for (const std::string& name : names) {
      if (question.only_offsets) {
        answer.groups.push_back(state_of(name, {}));
        answer.groups.back().offsets = log.table().offsets_of(name, *question.only_offsets);
        answer.groups.back().unstable = log.table().transactions().unstable(name);
        continue;
      }
      auto group = log.table().describe(name, question.omits_members);
      if (!group && has_classic_members(partition->second, name)) group = state_of(name, {});
      if (group) answer.groups.push_back(std::move(*group));
    }
    if (question.names.empty()) {
      for (const auto& [name, group] : log.table().groups())
        answer.groups.push_back(state_of(name, group));
    }
    if (log.table().staged().error()) return false;  // offsets may be missing: wait for the reload
    for (wire::GroupState& group : answer.groups) {
      if (!question.only_offsets && !question.omits_members)
        describe_live(partition->second, group);
    }
    question.to.answer(std::move(answer));
    return true;
  });
}

// Adds what only the coordinator knows.
void Groups::describe_live(Partition& partition, wire::GroupState& state) const {
  if (const auto classic = partition.classic.find(state.name);
      classic != partition.classic.end() && state.members.empty()) {
    state.classic = classic->second.current();
    state.phase = classic->second.phase();
  } else if (const auto live = partition.live.find(state.name); live != partition.live.end()) {
    if (!live->second.leaving.empty()) state.phase = wire::GroupPhase::kRebalancing;
  }
  if (state.classic) show_classic_members(state);
}

// ------------------------------------------------------------------------------------ the log

// The next one of this name counts its generations anew.
void Groups::note_end(Partition& partition, const std::string& group) {
  auto live = partition.live.find(group);
  const bool is_there = partition.log.table().find(group) != nullptr;
  if (live == partition.live.end() || is_there) return;
  live->second.settled = live->second.planned = std::nullopt;
  live->second.owned_at.reset();
}

void Groups::on_applied(Uid uid, Index index, const wire::groups::Command& command,
                        const std::vector<wire::TopicPartition>& refused) {
  const auto found = partitions_.find(uid);
  if (found == partitions_.end()) return;
  Partition& partition = found->second;
  const auto* forget = std::get_if<wire::groups::Forget>(&command);
  const auto* commit = std::get_if<wire::groups::Commit>(&command);
  if (forget || commit) note_end(partition, forget ? forget->group : commit->group);
  // A deposed leader may find another leader's entry at this index; see CoordinatorLogs.
  const Replica* replica = replicas_.find(uid);
  if (!replica || !replica->leads()) return;
  if (const std::string* group = group_changed_by(command)) partition.changed.insert(*group);
  if (const auto* logged = std::get_if<wire::groups::SetGeneration>(&command)) {
    const auto classic = partition.classic.find(logged->group);
    if (classic != partition.classic.end()) classic->second.on_applied(index);
  }
  if (const auto pending = partition.pending.extract(index))
    answer_applied(partition, pending.mapped(), command, refused);
}

void Groups::answer_applied(Partition& partition, const ReplyTo& to,
                            const wire::groups::Command& command,
                            std::vector<wire::TopicPartition> refused) {
  if (std::holds_alternative<wire::groups::Commit>(command)) {
    return to.answer(wire::CommitOffsetsAnswer{std::move(refused)});
  }
  if (std::holds_alternative<wire::groups::Leave>(command)) {
    return to.answer(wire::GroupHeartbeatAnswer{});
  }
  const auto* forget = std::get_if<wire::groups::Forget>(&command);
  if (forget && partition.log.table().find(forget->group)) {
    return to.fail(Code::kConflict,
                   "group \"" + forget->group + "\" was not deleted: a new member joined");
  }
  to.answer(wire::DoneAnswer{});
}

void Groups::on_advanced(Uid uid) {
  answer_questions();
  const Led led = with_partition(logs_.led(uid));
  if (led.partition) look_at_changed(*led.replica, *led.partition);
}

void Groups::on_lost_leadership(Uid uid) {
  auto found = partitions_.find(uid);
  if (found == partitions_.end()) return;
  Partition& partition = found->second;
  partition.opened_in.reset();
  for (const auto& [index, to] : std::exchange(partition.pending, {})) {
    to.fail(Code::kStale,
            "the group coordinator changed: the request may or may not have been committed");
  }
  for (auto& [name, classic] : std::exchange(partition.classic, {}))
    classic.fail_waiting(kafka::ErrorCode::kNotCoordinator);
  partition.bridges.clear();
  for (const auto& [name, live] : std::exchange(partition.live, {})) {
    for (const auto& [id, session] : live.sessions) {
      if (!session.waiting) continue;
      session.waiting->to.fail(Code::kNoLeader, "the group coordinator changed: retry");
    }
  }
}

void Groups::tick() {
  if (turn_.now < next_look_) return;
  next_look_ = turn_.now.plus_ms(kGroupsLookMs);
  subscriptions_.tick();
  update_gauges();
  answer_questions();
  const bool is_news = seen_catalog_ != catalog_.applied();
  seen_catalog_ = catalog_.applied();
  for (const CoordinatorLogs::Led& led : logs_.all_led()) {
    const auto [replica, partition] = with_partition(led);
    look_at_changed(*replica, *partition);
    expire_sessions(*replica, *partition);
    sweep_groups(*replica, *partition);
    tick_classic(*partition);
    tick_members(*replica, *partition, is_news);
  }
}

void Groups::report_limit(const std::string& group, const std::string& why) {
  conditions_.raise(condition_kind("group-limit"),
                    "refuses members of group \"" + group + "\": " + why);
}

void Groups::refuse_member(const ReplyTo& to, const std::string& group, const Error& why) {
  if (why.code == Code::kTooLarge) report_limit(group, why.text);
  to.fail(why.code, why.text);
}

void Groups::update_gauges() {
  constexpr int64_t kGaugesMs = 1000;
  if (turn_.now < next_gauges_) return;
  next_gauges_ = turn_.now.plus_ms(kGaugesMs);
  size_t members = 0, topics = 0, bytes = 0;
  for (const auto& [uid, partition] : partitions_) {
    for (const auto& [name, group] : partition.classic) {
      members = std::max(members, group.member_count());
      bytes = std::max(bytes, group.metadata_bytes());
    }
    for (const auto& [name, live] : partition.live) {
      members = std::max(members, live.sessions.size());
      for (const auto& [id, session] : live.sessions)
        topics = std::max(topics, session.wants ? session.wants->topics.size() : 0);
    }
  }
  metrics_.counters[counter_name("group_members_max")] = members;
  metrics_.counters[counter_name("group_topics_max")] = topics;
  metrics_.counters[counter_name("group_metadata_max_bytes")] = bytes;
}

// Most groups may have only offsets. A new coordinator goes through all at once, so that the
// sessions of their members begin.
void Groups::sweep_groups(Replica& replica, Partition& partition) {
  const auto& groups = partition.log.table().groups();
  const auto open = [&](const std::string& name, const ConsumerGroup& group) {
    if (!group.members.empty()) partition.live.try_emplace(name);
    if (group.has_classic_members()) open_classic(partition, name);
  };
  if (std::exchange(partition.opened_in, replica.group->term()) != replica.group->term()) {
    for (const auto& [name, group] : groups) open(name, group);
  }
  partition.sweep.start(turn_.now, 0);
  partition.sweep.step(turn_.now, groups, [&](const std::string& name, const ConsumerGroup& group) {
    open(name, group);
    forget_if_unused(replica, partition, name, group);
  });
}

void Groups::forget_if_unused(Replica& replica, Partition& partition, const std::string& name,
                              const ConsumerGroup& group) {
  const bool is_old = group.used_ms + config_.lifetimes.offsets_ms < turn_.expiry_ms();
  if (!turn_.clock.is_confirmed() || !config_.are_lifetimes_known || group.has_members() ||
      !is_old || partition.classic.contains(name) || partition.live[name].proposed != Index{})
    return;
  if (is_redrive_group(catalog_, name)) return;  // the next redrive would repeat finished jobs
  if (name.starts_with(wire::kReplayGroupPrefix)) return;  // its next run would copy all again
  auto proposed = propose(replica, wire::groups::Forget{name, group.used_ms});
  if (proposed.ok()) partition.live[name].proposed = *proposed;
}

}  // namespace strandlog::broker

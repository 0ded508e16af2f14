// Groups: requests of Kafka's classic protocol, routed to their ClassicGroup.
#include <algorithm>

#include "broker/catalog/queue_registry.h"
#include "broker/coordinator/coordinator_errors.h"
#include "broker/coordinator/groups.h"
#include "wire/kafka/codec.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

constexpr size_t kMaxClassicGroups = 10'000;  // with members, in one partition of __groups
constexpr size_t kMaxClassicName = 255;
constexpr size_t kMaxMemberIdPrefix = 200;

}  // namespace

bool Groups::has_classic_members(const Partition& partition, const std::string& name) {
  const auto live = partition.classic.find(name);
  if (live != partition.classic.end()) return live->second.has_members();
  const ConsumerGroup* group = partition.log.table().find(name);
  return group && group->has_classic_members();
}

ClassicGroup& Groups::open_classic(Partition& partition, const std::string& name) {
  if (const auto live = partition.classic.find(name); live != partition.classic.end())
    return live->second;
  const ConsumerGroup* group = partition.log.table().find(name);
  const auto log = [this, uid = partition.log.uid(),
                    name](wire::ClassicGeneration generation) -> Result<Index> {
    Replica* replica = replicas_.find(uid);
    if (!replica || !replica->leads())
      return Error{Code::kNotLeader, "the group coordinator changed"};
    auto proposed = propose(*replica, wire::groups::SetGeneration{name, std::move(generation)});
    if (!proposed.ok() && proposed.error().code == Code::kTooLarge)
      report_limit(name, proposed.error().text);
    return proposed;
  };
  const wire::ClassicGeneration last =
      group ? group->classic.value_or(wire::ClassicGeneration{}) : wire::ClassicGeneration{};
  return partition.classic.try_emplace(name, turn_, config_.groups, log, last).first->second;
}

ClassicGroup* Groups::find_classic(const std::string& name, bool creates, ErrorCode& error) {
  wire::WireError why;
  Partition* partition = find(name, why).partition;
  if (!partition) {
    error = coordinator_error(why);
    return nullptr;
  }
  if (has_classic_members(*partition, name)) return &open_classic(*partition, name);
  const ConsumerGroup* group = partition->log.table().find(name);
  const auto live = partition->live.find(name);
  const bool is_joining =
      live != partition->live.end() &&
      (!live->second.sessions.empty() || live->second.proposed > partition->log.applied());
  if (is_joining || (group && !group->members.empty()) || is_queue(catalog_, name)) {
    error = creates ? ErrorCode::kInconsistentGroupProtocol : ErrorCode::kUnknownMemberId;
  } else if (partition->classic.contains(name) ||
             (creates && partition->classic.size() < kMaxClassicGroups)) {
    return &open_classic(*partition, name);
  } else {
    error = creates ? ErrorCode::kCoordinatorNotAvailable : ErrorCode::kUnknownMemberId;
  }
  return nullptr;
}

void Groups::handle(const kafka::JoinGroupRequest& request, const KafkaClient& client,
                    KafkaReply<kafka::JoinGroupRequest> reply) {
  if (request.group.empty())
    return reply({.error = ErrorCode::kInvalidGroupId, .member_id = request.member_id});
  if (request.session_timeout_ms < config_.kafka.min_session_ms ||
      request.session_timeout_ms > config_.kafka.max_session_ms) {
    return reply({.error = ErrorCode::kInvalidSessionTimeout});
  }
  const std::string prefix = request.instance_id.value_or(client.id);
  if (prefix.size() > kMaxClassicName || request.protocol_type.size() > kMaxClassicName) {
    return reply({.error = ErrorCode::kInvalidRequest});
  }
  size_t bytes = 0;
  for (const auto& [name, metadata] : request.protocols) bytes += name.size() + metadata.size();
  if (logs_.defer(request.group, bytes, *this, request, client, reply)) return;
  ErrorCode error = ErrorCode::kNone;
  ClassicGroup* group = find_classic(request.group, true, error);
  if (!group) return reply({.error = error, .member_id = request.member_id});
  // Clients write the ID back as a string, so it must stay valid UTF-8.
  const std::string id = (prefix.size() <= kMaxMemberIdPrefix ? prefix : "member") + "-" +
                         random_.uuid<GroupId>().text();
  auto reported = [this, name = request.group,
                   reply = std::move(reply)](kafka::JoinGroupResponse response) {
    if (response.error == ErrorCode::kGroupMaxSizeReached)
      report_limit(name, "it has reached group.max.size or group.max.metadata.bytes");
    reply(std::move(response));
  };
  group->join(request, client, id, std::move(reported), config_.kafka.initial_rebalance_delay_ms);
}

void Groups::handle(const kafka::SyncGroupRequest& request, const KafkaClient& client,
                    KafkaReply<kafka::SyncGroupRequest> reply) {
  size_t bytes = 0;
  for (const auto& [member, assignment] : request.assignments)
    bytes += member.size() + assignment.size();
  if (logs_.defer(request.group, bytes, *this, request, client, reply)) return;
  ErrorCode error = ErrorCode::kNone;
  ClassicGroup* group = find_classic(request.group, false, error);
  if (group) return group->sync(request, std::move(reply));
  // Clients do not expect a loading coordinator here. Kafka makes them join again too.
  reply({.error = error == ErrorCode::kCoordinatorLoadInProgress ? ErrorCode::kRebalanceInProgress
                                                                 : error});
}

void Groups::handle(const kafka::HeartbeatRequest& request, const KafkaClient&,
                    const KafkaReply<kafka::HeartbeatRequest>& reply) {
  ErrorCode error = ErrorCode::kNone;
  if (ClassicGroup* group = find_classic(request.group, false, error))
    error = group->heartbeat(request);
  // The same holds for a heartbeat. The session restarts when the log is loaded.
  reply({.error = error == ErrorCode::kCoordinatorLoadInProgress ? ErrorCode::kNone : error});
}

void Groups::handle(const kafka::LeaveGroupRequest& request, const KafkaClient& client,
                    const KafkaReply<kafka::LeaveGroupRequest>& reply) {
  constexpr int16_t kFirstVersionWithMembers = 3;
  kafka::LeaveGroupResponse response;
  ErrorCode error = ErrorCode::kNone;
  ClassicGroup* group = find_classic(request.group, false, error);
  if (client.version < kFirstVersionWithMembers) {
    response.error = group ? group->leave(request.member_id, {}) : error;
  } else if (group || error == ErrorCode::kUnknownMemberId) {
    for (const auto& [id, instance, reason] : request.members) {
      response.members.push_back({id, instance, group ? group->leave(id, instance) : error});
    }
  } else {
    response.error = error;
  }
  reply(std::move(response));
}

// coordinator_error() turns these codes back into Kafka's.
Result<void> Groups::check_classic_commit(Partition& partition,
                                          const wire::groups::Commit& commit) {
  const auto generation = static_cast<int32_t>(std::min<uint64_t>(commit.generation, INT32_MAX));
  const ErrorCode error =
      open_classic(partition, commit.group).check_commit(commit.member, generation);
  if (error == ErrorCode::kNone) return {};
  if (error == ErrorCode::kIllegalGeneration)
    return Error{Code::kOutOfSequence, "the commit is from another generation of the group"};
  if (error == ErrorCode::kRebalanceInProgress)
    return Error{Code::kInterrupted, "the group is rebalancing"};
  return Error{Code::kFenced, "group \"" + commit.group + "\" has no member " + commit.member};
}

void Groups::bridge(const ReplyTo& to, Partition& partition, wire::GroupHeartbeatRequest request,
                    const TopicFilter& may_match) {
  ClassicGroup& group = open_classic(partition, request.group);
  ClassicBridge& bridged = partition.bridges[request.group];
  const wire::GroupMember* known = bridged.member(request.member.id);
  if (!request.leaves && (known || request.generation == 0)) {
    auto completed = subscriptions_.complete(request, known, may_match);
    if (!completed.ok()) return to.fail(completed.error().code, completed.error().text);
    request.member = std::move(*completed);
  }
  auto answer = bridged.heartbeat(group, catalog_, request);
  if (!answer.ok()) return to.fail(answer.error().code, answer.error().text);
  to.answer(std::move(*answer));
}

void Groups::tick_classic(Partition& partition) {
  for (auto& [name, group] : partition.classic) group.tick();
  std::erase_if(partition.classic, [](const auto& entry) { return entry.second.is_idle(); });
  std::erase_if(partition.bridges,
                [&](const auto& entry) { return !partition.classic.contains(entry.first); });
  for (auto& [name, bridged] : partition.bridges) bridged.prune(partition.classic.at(name));
}

// For the `strandlog` command, which knows only the other kind of member.
void Groups::show_classic_members(wire::GroupState& state) const {
  const bool are_consumers = state.classic->protocol_type == "consumer";
  if (!state.classic->members.empty())
    state.generation = static_cast<uint64_t>(state.classic->number);
  for (const wire::ClassicMember& member : state.classic->members) {
    state.members.push_back(
        {member.id, member.instance, member.client, {}, member.session_ms, member.host});
    if (!are_consumers) continue;
    auto subscription =
        kafka::decode_consumer_protocol<kafka::ConsumerProtocolSubscription>(member.metadata);
    if (subscription.ok()) state.members.back().topics = std::move(subscription->topics);
    const auto assignment =
        kafka::decode_consumer_protocol<kafka::ConsumerProtocolAssignment>(member.assignment);
    if (!assignment.ok()) continue;
    for (const auto& [name, partitions] : assignment->topics) {
      const CatalogTopic* topic = catalog_.topic_named(name);
      for (const int32_t number : partitions) {
        if (topic && static_cast<size_t>(number) < topic->partitions.size()) {
          state.owners.push_back(
              {{topic->id, static_cast<uint32_t>(number)}, member.id, state.generation});
        }
      }
    }
  }
}

}  // namespace strandlog::broker

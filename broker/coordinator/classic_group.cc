#include "broker/coordinator/classic_group.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/mutant.h"

namespace strandlog::broker {
namespace {
using kafka::ErrorCode;
using wire::GroupPhase;
using OfferedProtocol = kafka::JoinGroupRequest::Protocol;

constexpr int16_t kFirstVersionThatNeedsAnId = 4;
constexpr int16_t kFirstVersionThatSkipsAssignment = 9;

const OfferedProtocol* find_protocol(const std::vector<OfferedProtocol>& protocols,
                                     const std::string& name) {
  const auto found = std::ranges::find(protocols, name, &OfferedProtocol::name);
  return found == protocols.end() ? nullptr : &*found;
}

bool are_same_protocols(const std::vector<OfferedProtocol>& a,
                        const std::vector<OfferedProtocol>& b) {
  return std::ranges::equal(a, b, [](const auto& one, const auto& other) {
    return one.name == other.name && one.metadata == other.metadata;
  });
}

size_t protocol_bytes(const std::vector<OfferedProtocol>& protocols) {
  size_t bytes = 0;
  for (const auto& protocol : protocols) bytes += protocol.name.size() + protocol.metadata.size();
  return bytes;
}
}  // namespace

ClassicGroup::ClassicGroup(const Turn& turn, const GroupLimits& limits, Log log,
                           const wire::ClassicGeneration& last)
    : turn_(turn),
      limits_(limits),
      log_(std::move(log)),
      generation_(last.number),
      protocol_type_(last.protocol_type),
      protocol_(last.protocol),
      leader_(last.leader) {
  for (const wire::ClassicMember& logged : last.members) {
    Member& member = members_[logged.id];
    member.logged = logged;
    member.protocols = {{protocol_, std::exchange(member.logged.metadata, {})}};
    renew(member);
  }
}

wire::ClassicGeneration ClassicGroup::current() const {
  wire::ClassicGeneration generation{generation_, protocol_type_, protocol_, leader_, {}};
  for (const auto& [id, member] : members_) {
    generation.members.push_back(member.logged);
    if (const auto* protocol = find_protocol(member.protocols, protocol_))
      generation.members.back().metadata = protocol->metadata;
  }
  return generation;
}

// ------------------------------------------------------------------------------------- members

bool ClassicGroup::has_classic_clients() const {
  return std::ranges::any_of(members_, [](const auto& entry) { return !entry.second.is_bridged; });
}

const ClassicGroup::Member* ClassicGroup::find_instance(
    const std::optional<std::string>& instance) const {
  if (!instance || instance->empty()) return nullptr;
  const auto found = std::ranges::find_if(
      members_, [&](const auto& entry) { return entry.second.logged.instance == *instance; });
  return found == members_.end() ? nullptr : &found->second;
}

ErrorCode ClassicGroup::check_member(const std::string& id,
                                     const std::optional<std::string>& instance) const {
  if (members_.contains(id)) return ErrorCode::kNone;
  return find_instance(instance) ? ErrorCode::kFencedInstanceId : ErrorCode::kUnknownMemberId;
}

void ClassicGroup::replace_static(const std::string& old_id, const std::string& new_id) {
  auto entry = members_.extract(old_id);
  Member& member = entry.mapped();
  if (member.join) std::exchange(member.join, {})({.error = ErrorCode::kFencedInstanceId});
  respond_to_sync(member, ErrorCode::kFencedInstanceId);
  if (leader_ == entry.key()) leader_ = new_id;
  entry.key() = member.logged.id = new_id;
  members_.insert(std::move(entry));
}

void ClassicGroup::remove(const std::string& id) {
  auto entry = members_.extract(id);
  Member& member = entry.mapped();
  if (member.join) member.join({.error = ErrorCode::kUnknownMemberId});
  respond_to_sync(member, ErrorCode::kUnknownMemberId);
  begin_rebalance();
}

ErrorCode ClassicGroup::leave(const std::string& id, const std::optional<std::string>& instance) {
  const Member* by_instance = id.empty() ? find_instance(instance) : nullptr;
  const std::string leaving = by_instance ? by_instance->logged.id : id;
  if (invited_.erase(leaving) == 0) {
    if (const ErrorCode error = check_member(leaving, instance); error != ErrorCode::kNone)
      return error;
    remove(leaving);
  }
  finish_joining_if_due();
  return ErrorCode::kNone;
}

ErrorCode ClassicGroup::heartbeat(const kafka::HeartbeatRequest& request) {
  if (const ErrorCode error = check_member(request.member_id, request.instance_id);
      error != ErrorCode::kNone)
    return error;
  if (request.generation != generation_) return ErrorCode::kIllegalGeneration;
  renew(members_.at(request.member_id));
  return phase_ == GroupPhase::kRebalancing ? ErrorCode::kRebalanceInProgress : ErrorCode::kNone;
}

// While members are joining, they still own the last generation's partitions and commit for them.
ErrorCode ClassicGroup::check_commit(const std::string& id, int32_t generation) {
  if (!members_.contains(id)) return ErrorCode::kUnknownMemberId;
  if (generation != generation_ && !is_mutant(Mutant::kGenerationUnchecked))
    return ErrorCode::kIllegalGeneration;
  if (phase_ == GroupPhase::kAssigning) return ErrorCode::kRebalanceInProgress;
  renew(members_.at(id));
  return ErrorCode::kNone;
}

void ClassicGroup::tick() {
  std::erase_if(invited_, [this](const auto& entry) { return entry.second <= turn_.now; });
  std::vector<std::string> expired;
  for (const auto& [id, member] : members_) {
    const bool missed_sync =
        phase_ != GroupPhase::kRebalancing && !member.has_synced && turn_.now >= phase_ends_;
    if (!member.join && !member.sync && (turn_.now >= member.expires || missed_sync))
      expired.push_back(id);
  }
  for (const std::string& id : expired) remove(id);
  finish_joining_if_due();
  if (needs_logging_) log_generation();
}

void ClassicGroup::fail_waiting(ErrorCode error) {
  for (auto& [id, member] : members_) {
    if (member.join) std::exchange(member.join, {})({.error = error});
    respond_to_sync(member, error);
  }
}

// ------------------------------------------------------------------------------------- joining

size_t ClassicGroup::metadata_bytes() const {
  size_t bytes = 0;
  for (const auto& [id, member] : members_) bytes += protocol_bytes(member.protocols);
  return bytes;
}

ErrorCode ClassicGroup::check_join(const kafka::JoinGroupRequest& request,
                                   const Member* replaced) const {
  std::vector<const Member*> others;
  size_t bytes = protocol_bytes(request.protocols);
  if (bytes > kMaxMemberBytes) return ErrorCode::kGroupMaxSizeReached;
  for (const auto& [id, member] : members_) {
    if (&member == replaced) continue;
    others.push_back(&member);
    bytes += protocol_bytes(member.protocols);
  }
  const bool has_common_protocol =
      std::ranges::any_of(request.protocols, [&](const auto& protocol) {
        return std::ranges::all_of(others, [&](const Member* other) {
          return find_protocol(other->protocols, protocol.name);
        });
      });
  if (!has_common_protocol || request.protocol_type.empty() ||
      (!others.empty() && request.protocol_type != protocol_type_)) {
    return ErrorCode::kInconsistentGroupProtocol;
  }
  const size_t invited_others = invited_.size() - invited_.count(request.member_id);
  if (others.size() + invited_others >= limits_.max_members || bytes > limits_.max_metadata_bytes)
    return ErrorCode::kGroupMaxSizeReached;
  return ErrorCode::kNone;
}

void ClassicGroup::join(const kafka::JoinGroupRequest& request, const KafkaClient& client,
                        const std::string& new_id, KafkaReply<kafka::JoinGroupRequest> reply,
                        int64_t initial_delay_ms) {
  const bool has_id = !request.member_id.empty();
  const bool is_known = members_.contains(request.member_id);
  const Member* previous =
      is_known ? &members_.at(request.member_id) : find_instance(request.instance_id);
  ErrorCode error = ErrorCode::kNone;
  if (has_id && (previous || !invited_.contains(request.member_id)))
    error = check_member(request.member_id, request.instance_id);
  if (error == ErrorCode::kNone) error = check_join(request, previous);
  if (error != ErrorCode::kNone) return reply({.error = error, .member_id = request.member_id});
  // With its ID, a client that loses the connection does not join a second time.
  if (!has_id && !request.instance_id && client.version >= kFirstVersionThatNeedsAnId) {
    invited_[new_id] = turn_.now.plus_ms(request.session_timeout_ms);
    return reply({.error = ErrorCode::kMemberIdRequired, .member_id = new_id});
  }

  const std::string id = has_id ? request.member_id : new_id;
  const bool is_restart = previous && !is_known;
  invited_.erase(id);
  if (is_restart) replace_static(previous->logged.id, id);
  if (!previous && (members_.empty() || gathers_until_))
    gathers_until_ = turn_.now.plus_ms(initial_delay_ms);
  Member& member = members_[id];
  const bool is_same = is_known && are_same_protocols(member.protocols, request.protocols);
  const int32_t rebalance_ms =
      request.rebalance_timeout_ms < 0 ? request.session_timeout_ms : request.rebalance_timeout_ms;
  member.logged = {id,
                   is_known ? member.logged.instance : request.instance_id.value_or(""),
                   client.id,
                   client.host,
                   static_cast<uint32_t>(request.session_timeout_ms),
                   static_cast<uint32_t>(rebalance_ms),
                   {},
                   member.logged.assignment};
  member.protocols = request.protocols;
  member.can_skip_assignment = client.version >= kFirstVersionThatSkipsAssignment;
  member.is_bridged = client.version == kBridgeVersion;
  if (member.join)
    member.join({.error = ErrorCode::kRebalanceInProgress});  // from an older connection
  member.join = std::move(reply);
  protocol_type_ = request.protocol_type;

  if (is_restart && phase_ == GroupPhase::kStable && elect_protocol() == protocol_)
    return log_generation();
  // The member has missed the response. Only the leader may ask for a rebalance without a change.
  const bool is_repeat = is_same && (phase_ == GroupPhase::kAssigning ||
                                     (phase_ == GroupPhase::kStable && id != leader_));
  if (is_repeat) return respond_to_join(member, true);
  begin_rebalance();
  finish_joining_if_due();
}

Time ClassicGroup::rebalance_deadline() const {
  uint32_t longest_ms = 0;
  for (const auto& [id, member] : members_)
    longest_ms = std::max(longest_ms, member.logged.rebalance_ms);
  return turn_.now.plus_ms(longest_ms);
}

void ClassicGroup::begin_rebalance() {
  if (phase_ == GroupPhase::kRebalancing) return;
  phase_ = GroupPhase::kRebalancing;
  phase_ends_ = rebalance_deadline();
  logging_.reset();
  needs_logging_ = false;
  for (auto& [id, member] : members_) respond_to_sync(member, ErrorCode::kRebalanceInProgress);
}

void ClassicGroup::finish_joining_if_due() {
  if (phase_ != GroupPhase::kRebalancing) return;
  const auto has_joined = [](const auto& entry) { return static_cast<bool>(entry.second.join); };
  const bool have_all_joined = invited_.empty() && std::ranges::all_of(members_, has_joined);
  const bool gathers = !members_.empty() && gathers_until_ > turn_.now;
  if ((!have_all_joined || gathers) && turn_.now < phase_ends_) return;
  gathers_until_.reset();
  // A static member stays until its session ends.
  std::erase_if(members_, [](const auto& entry) {
    return !entry.second.join && entry.second.logged.instance.empty();
  });
  const auto may_lead = [&, has_clients = has_classic_clients()](const auto& entry) {
    return has_joined(entry) && (!entry.second.is_bridged || !has_clients);
  };
  const auto first_joined = std::ranges::find_if(members_, may_lead);
  if (!members_.empty() && first_joined == members_.end()) return;
  generation_ = generation_ == INT32_MAX ? 1 : generation_ + 1;
  protocol_ = elect_protocol();
  if (members_.empty()) {
    phase_ = GroupPhase::kStable;
    leader_.clear();
    return log_generation();
  }
  if (!members_.contains(leader_) || !may_lead(*members_.find(leader_)))
    leader_ = first_joined->first;
  phase_ = GroupPhase::kAssigning;
  phase_ends_ = rebalance_deadline();
  for (auto& [id, member] : members_) {
    member.logged.assignment.clear();
    member.has_synced = false;
    if (member.join) respond_to_join(member, true);
  }
}

// Each member votes for the first of its protocols that all members support.
std::string ClassicGroup::elect_protocol() const {
  std::map<std::string, std::set<const Member*>> supporters;
  for (const auto& [id, member] : members_) {
    for (const auto& protocol : member.protocols) supporters[protocol.name].insert(&member);
  }
  std::map<std::string, size_t> votes;
  const bool has_clients = has_classic_clients();
  for (const auto& [id, member] : members_) {
    if (member.is_bridged && has_clients) continue;
    const auto choice = std::ranges::find_if(member.protocols, [&](const auto& protocol) {
      return supporters[protocol.name].size() == members_.size();
    });
    if (choice != member.protocols.end()) ++votes[choice->name];
  }
  const auto winner =
      std::ranges::max_element(votes, {}, [](const auto& entry) { return entry.second; });
  return winner == votes.end() ? "" : winner->first;
}

// A restarted static leader must not assign, because the other members would not hear of it. A
// client that cannot be told so (KIP-814) is told that another member leads.
void ClassicGroup::respond_to_join(Member& member, bool may_assign) {
  const bool leads = member.logged.id == leader_;
  const bool may_lead = may_assign || member.can_skip_assignment;
  kafka::JoinGroupResponse response{.generation = generation_,
                                    .protocol_type = protocol_type_,
                                    .protocol = protocol_,
                                    .leader = leads && !may_lead ? "replaced-" + leader_ : leader_,
                                    .skips_assignment = leads && may_lead && !may_assign,
                                    .member_id = member.logged.id};
  if (leads && may_lead) {
    for (wire::ClassicMember& other : current().members) {
      response.members.push_back(
          {other.id, other.instance.empty() ? std::nullopt : std::optional(other.instance),
           std::move(other.metadata)});
    }
  }
  renew(member);
  std::exchange(member.join, {})(std::move(response));
}

// ------------------------------------------------------------------------------------- syncing

void ClassicGroup::sync(const kafka::SyncGroupRequest& request,
                        KafkaReply<kafka::SyncGroupRequest> reply) {
  if (const ErrorCode error = check_member(request.member_id, request.instance_id);
      error != ErrorCode::kNone)
    return reply({.error = error});
  if (request.generation != generation_) return reply({.error = ErrorCode::kIllegalGeneration});
  if (request.protocol_type.value_or(protocol_type_) != protocol_type_ ||
      request.protocol.value_or(protocol_) != protocol_) {
    return reply({.error = ErrorCode::kInconsistentGroupProtocol});
  }
  if (phase_ == GroupPhase::kRebalancing) return reply({.error = ErrorCode::kRebalanceInProgress});
  Member& member = members_.at(request.member_id);
  respond_to_sync(member, ErrorCode::kRebalanceInProgress);  // from an older connection
  member.sync = std::move(reply);
  member.has_synced = true;
  if (phase_ == GroupPhase::kStable) return respond_to_sync(member, ErrorCode::kNone);
  if (request.member_id != leader_ || logging_) return;
  for (const auto& [id, assignment] : request.assignments) {
    if (const auto found = members_.find(id); found != members_.end())
      found->second.logged.assignment = assignment;
  }
  log_generation();
}

void ClassicGroup::respond_to_sync(Member& member, ErrorCode error) {
  if (!member.sync) return;
  renew(member);
  std::exchange(member.sync,
                {})({.error = error,
                     .protocol_type = protocol_type_,
                     .protocol = protocol_,
                     .assignment = error == ErrorCode::kNone ? member.logged.assignment : ""});
}

void ClassicGroup::log_generation() {
  const Result<Index> logged = log_(current());
  needs_logging_ = !logged.ok() && members_.empty();
  if (logged.ok()) {
    logging_ = *logged;
  } else if (!members_.empty()) {
    fail_waiting(logged.error().code == Code::kTooLarge ? ErrorCode::kGroupMaxSizeReached
                                                        : ErrorCode::kCoordinatorNotAvailable);
    begin_rebalance();
  }
}

void ClassicGroup::on_applied(Index applied) {
  if (!logging_ || applied < *logging_) return;
  logging_.reset();
  phase_ = GroupPhase::kStable;
  for (auto& [id, member] : members_) {
    if (member.join) respond_to_join(member, false);
    respond_to_sync(member, ErrorCode::kNone);
  }
}

}  // namespace strandlog::broker

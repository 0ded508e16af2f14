// For every native and Kafka request type: requests that would work, and the rights that they need.
#pragma once

#include <string>
#include <type_traits>
#include <vector>

#include "base/record_batch.h"
#include "strandlog/access.h"
#include "wire/kafka/messages.h"
#include "wire/messages.h"

namespace strandlog::matrix {

// security.py makes these. Every name and record that a stranger must not see begins with kSecret.
constexpr const char* kSecret = "secret";
constexpr const char* kSecretTopic = "secret-topic";  ///< one partition with one replica
constexpr const char* kSecretGroup = "secret-group";
constexpr const char* kSecretQueue = "secret-queue";  ///< on kSecretTopic

struct Right {
  client::AclOperation operation;
  client::AclResource resource;
  std::string name = {};
};

enum class Without {
  kDenied,    ///< an error
  kFiltered,  ///< a listing without the names
  kPublic,    ///< the brokers and their APIs are shown to every user
};

template <class Request>
struct Case {
  Request request;
  std::vector<Right> rights;
  Without without = Without::kDenied;
  /// For a request that needs a state which a healthy cluster lacks: its handler's own error, as a
  /// Code or a kafka::ErrorCode.
  int expected_error = 0;
};

/// No overload is a template, so a request type without a case does not compile.
class Cases {
  using enum client::AclOperation;
  template <class Request>
  using Type = std::type_identity<Request>;
  template <class Request>
  using List = std::vector<Case<Request>>;
  using KafkaError = kafka::ErrorCode;

  static Right topic(client::AclOperation operation, const std::string& name = kSecretTopic) {
    return {operation, client::AclResource::kTopic, name};
  }
  static Right group(client::AclOperation operation, const std::string& name = kSecretGroup) {
    return {operation, client::AclResource::kGroup, name};
  }
  static Right transactional_id(client::AclOperation operation,
                                const std::string& name = "secret-tx") {
    return {operation, client::AclResource::kTransactionalId, name};
  }
  static Right cluster(client::AclOperation operation) {
    return {operation, client::AclResource::kCluster};
  }
  template <class Request, class Error>
  static Case<Request> reaching(Request request, Right right, Error error) {
    return {std::move(request), {std::move(right)}, Without::kDenied, static_cast<int>(error)};
  }

 public:
  wire::TopicPartition where;  ///< of kSecretTopic
  BrokerId leader;
  uint32_t group_partition = 0;
  uint32_t transaction_partition = 0;
  uint32_t queue_partition = 0;

  static Bytes batch() {
    BatchBuilder builder;
    CHECK(builder.add({.value = view_of("value")}).ok());
    return Bytes::take(builder.build(Codec::kNone, {}).value());
  }

  // ---- native
  List<wire::MetadataRequest> of(Type<wire::MetadataRequest>) const {
    return {{{{kSecretTopic}}, {topic(kDescribe)}},
            {{.topics = {}, .all = true, .page_partitions = 20},
             {topic(kDescribe, "*")},
             Without::kFiltered}};
  }
  List<wire::ProduceRequest> of(Type<wire::ProduceRequest>) const {
    return {{{2, {{where, 1, wire::kNoAttempt}}}, {topic(kWrite)}},
            {{2, {{where, 1, wire::kNoAttempt}}, "secret-tx", 1},
             {topic(kWrite), transactional_id(kWrite)}}};
  }
  List<wire::FetchRequest> of(Type<wire::FetchRequest>) const {
    return {{{.items = {{where, {}}}}, {topic(kRead)}},
            {{.items = {{where, {}}}, .of_copy = true}, {topic(kRead)}}};
  }
  List<wire::ListOffsetsRequest> of(Type<wire::ListOffsetsRequest>) const {
    return {{{{{where}}}, {topic(kDescribe)}}};
  }
  List<wire::OffsetsForTimesRequest> of(Type<wire::OffsetsForTimesRequest>) const {
    return {{{{{where}}}, {topic(kDescribe)}}};
  }
  List<wire::CountRecordsRequest> of(Type<wire::CountRecordsRequest>) const {
    return {{{{{where}}}, {topic(kDescribe)}}};
  }
  List<wire::ReadKeysRequest> of(Type<wire::ReadKeysRequest>) const {
    return {reaching(wire::ReadKeysRequest{{{where}}}, topic(kRead), Code::kUnsupported)};
  }
  List<wire::ReportKeyChecks> of(Type<wire::ReportKeyChecks>) const {
    return {reaching(wire::ReportKeyChecks{{{where, {}}}}, cluster(kAll), Code::kDenied)};
  }
  List<wire::DescribePartitionsRequest> of(Type<wire::DescribePartitionsRequest>) const {
    return {{{{where}}, {topic(kDescribe)}}, {{{wire::TopicPartition{}}}, {cluster(kDescribe)}}};
  }
  List<wire::TrimRequest> of(Type<wire::TrimRequest>) const {
    return {{{{{where, Offset{0}}}}, {topic(kDelete)}}};
  }
  List<wire::ProducerIdRequest> of(Type<wire::ProducerIdRequest>) const {
    return {{{}, {cluster(kIdempotentWrite), topic(kWrite, "*")}}};
  }
  List<wire::CreateTopicRequest> of(Type<wire::CreateTopicRequest>) const {
    return {{{"new-1", 1, 0, {}}, {topic(kCreate, "new-1"), cluster(kCreate)}}};
  }
  List<wire::DeleteTopicRequest> of(Type<wire::DeleteTopicRequest>) const {
    return {{{"secret-doomed-1"}, {topic(kDelete, "secret-doomed-1")}}};
  }
  List<wire::UndeleteTopicRequest> of(Type<wire::UndeleteTopicRequest>) const {
    return {{{"secret-doomed-1"}, {topic(kDelete, "secret-doomed-1")}}};
  }
  List<wire::AlterTopicRequest> of(Type<wire::AlterTopicRequest>) const {
    return {{{kSecretTopic, {{"retention.ms", "-1"}}, {}}, {topic(kAlterConfigs)}},
            {{"secret-grown", {}, {}, 2}, {topic(kAlter, "secret-grown")}}};
  }
  List<wire::GroupHeartbeatRequest> of(Type<wire::GroupHeartbeatRequest>) const {
    return {{{.group = "native",
              .member = {"m", "", "", {kSecretTopic}, 60'000},
              .owned = {},
              .wait_ms = 100},
             {group(kRead, "native"), topic(kDescribe)}}};
  }
  List<wire::CommitOffsetsRequest> of(Type<wire::CommitOffsetsRequest>) const {
    return {{{{kSecretGroup, "", {{where, Offset{1}}}}}, {group(kRead), topic(kRead)}}};
  }
  List<wire::DescribeGroupsRequest> of(Type<wire::DescribeGroupsRequest>) const {
    return {{{0, {kSecretGroup}}, {group(kDescribe)}},
            {{group_partition, {}}, {group(kDescribe), cluster(kDescribe)}, Without::kFiltered}};
  }
  List<wire::DeleteGroupRequest> of(Type<wire::DeleteGroupRequest>) const {
    return {{{"secret-doomed-1"}, {group(kDelete, "secret-doomed-1")}}};
  }
  List<wire::StatusRequest> of(Type<wire::StatusRequest>) const {
    return {{{}, {cluster(kDescribe)}}};
  }
  List<wire::EventsRequest> of(Type<wire::EventsRequest>) const {
    return {{{}, {cluster(kDescribe)}}};
  }
  List<wire::ListConnectionsRequest> of(Type<wire::ListConnectionsRequest>) const {
    return {{{}, {cluster(kDescribe)}}};
  }
  List<wire::FoundRequest> of(Type<wire::FoundRequest>) const { return {{{}, {cluster(kAlter)}}}; }
  List<wire::WantBrokerRequest> of(Type<wire::WantBrokerRequest>) const {
    return {{{leader, wire::Wanted::kDraining}, {cluster(kAlter)}}};
  }
  List<wire::MoveReplicaRequest> of(Type<wire::MoveReplicaRequest>) const {
    return {{{where, leader, {leader.value % 3 + 1}, true}, {cluster(kAlter)}}};
  }
  List<wire::CancelMoveRequest> of(Type<wire::CancelMoveRequest>) const {
    return {reaching(wire::CancelMoveRequest{where}, cluster(kAlter), Code::kNotFound)};
  }
  List<wire::TransferLeaderRequest> of(Type<wire::TransferLeaderRequest>) const {
    return {{{where, leader}, {cluster(kAlter)}}};
  }
  List<wire::WriteOffRequest> of(Type<wire::WriteOffRequest>) const {
    return {reaching(wire::WriteOffRequest{where}, cluster(kAlter), Code::kConflict)};
  }
  List<wire::ReassignRequest> of(Type<wire::ReassignRequest>) const {
    return {{{{{where}}}, {cluster(kAlter)}}};
  }
  List<wire::RepairRequest> of(Type<wire::RepairRequest>) const {
    return {{{wire::RepairRequest::Action::kResume}, {cluster(kAlter)}}};
  }
  List<wire::AcceptTimeRequest> of(Type<wire::AcceptTimeRequest>) const {
    return {{{}, {cluster(kAlter)}}};
  }
  List<wire::BalanceRequest> of(Type<wire::BalanceRequest>) const {
    return {{{}, {cluster(kDescribe)}},
            {{wire::BalanceRequest::Action::kPause}, {cluster(kAlter)}}};
  }
  List<wire::CompactRequest> of(Type<wire::CompactRequest>) const {
    return {reaching(wire::CompactRequest{{{where, Offset{1}}}}, topic(kAlter), Code::kConflict)};
  }
  List<wire::TransactionRequest> of(Type<wire::TransactionRequest>) const {
    using enum wire::TransactionRequest::Action;
    return {{{.action = kInit, .id = "native-tx", .timeout_ms = 60'000},
             {transactional_id(kWrite, "native-tx")}},
            {{.action = kAdd, .id = "secret-tx", .partitions = {where}, .groups = {kSecretGroup}},
             {transactional_id(kWrite), topic(kWrite), group(kRead)},
             Without::kDenied,
             static_cast<int>(Code::kFenced)},
            reaching(wire::TransactionRequest{kTerminate, "secret-tx"}, transactional_id(kWrite),
                     Code::kConflict)};
  }
  List<wire::WriteMarkersRequest> of(Type<wire::WriteMarkersRequest>) const {
    return {
        reaching(wire::WriteMarkersRequest{1, 0, 0, false, {where}}, cluster(kAlter),
                 Code::kConflict),
        reaching(wire::WriteMarkersRequest{1, 0, 1, true, {where}}, cluster(kAll), Code::kDenied)};
  }
  List<wire::DescribeTransactionsRequest> of(Type<wire::DescribeTransactionsRequest>) const {
    return {{{0, "secret-tx"}, {transactional_id(kDescribe)}},
            {{transaction_partition}, {transactional_id(kDescribe, "*")}, Without::kFiltered}};
  }
  // Only brokers may send these two.
  List<wire::SetLogStartRequest> of(Type<wire::SetLogStartRequest>) const {
    return {
        reaching(wire::SetLogStartRequest{{{where, Offset{1}}}}, topic(kDelete), Code::kDenied)};
  }
  List<wire::ReportSizesRequest> of(Type<wire::ReportSizesRequest>) const {
    return {reaching(wire::ReportSizesRequest{{{where, 1}}}, cluster(kAll), Code::kDenied)};
  }
  List<wire::ChangeConfigs> of(Type<wire::ChangeConfigs>) const {
    using enum wire::ConfigEntity::Kind;
    return {
        {{{kBroker}, {{"num.io.threads", "8"}}}, {cluster(kAlterConfigs)}},
        {{{kGroup, kSecretGroup}, {}, {"consumer.session.timeout.ms"}}, {group(kAlterConfigs)}}};
  }
  List<wire::DescribeSettingsRequest> of(Type<wire::DescribeSettingsRequest>) const {
    return {{{{{""}}}, {cluster(kDescribeConfigs)}},
            {{{{kSecretTopic}}}, {topic(kDescribeConfigs)}},
            {{{}, {}, {"retention.ms"}}, {cluster(kDescribeConfigs)}}};
  }
  List<wire::AlterAccessRequest> of(Type<wire::AlterAccessRequest>) const {
    return {{{{.users = {{wire::UserChange::Action::kCreate, {"new-1", {}, {}, true}}}}},
             {cluster(kAlter)}},
            {{{.quotas = {{"new-1", 1}}}}, {cluster(kAlterConfigs)}},
            {{{.added_acls = {{.user = "new-1", .name = "t"}}, .quotas = {{"new-1", 2}}}},
             {cluster(kAlter), cluster(kAlterConfigs)}}};
  }
  List<wire::DescribeAccessRequest> of(Type<wire::DescribeAccessRequest>) const {
    using enum wire::DescribeAccessRequest::Part;
    return {{{kUsers}, {cluster(kDescribe)}},
            {{kAcls}, {cluster(kDescribe)}},
            {{kQuotas}, {cluster(kDescribeConfigs)}}};
  }

  // ---- backups, which are off
  List<wire::BackupRequest> of(Type<wire::BackupRequest>) const {
    using enum wire::BackupRequest::Action;
    const auto describes = cluster(client::AclOperation::kDescribe);
    return {{{}, {describes}},
            reaching(wire::BackupRequest{kList}, describes, Code::kConflict),
            reaching(wire::BackupRequest{kCreate}, cluster(kAlter), Code::kConflict),
            reaching(wire::BackupRequest{kRestore}, cluster(kAlter), Code::kConflict),
            reaching(wire::BackupRequest{kPlanRestore}, cluster(kAlter), Code::kConflict),
            {{kPlanRecovery}, {describes}},
            {{kFollowRecovery}, {cluster(kAlter)}},
            {{kCancelRestore}, {cluster(kAlter)}}};
  }
  List<wire::LinkRequest> of(Type<wire::LinkRequest>) const {
    using enum wire::LinkRequest::Action;
    List<wire::LinkRequest> cases = {{{}, {cluster(client::AclOperation::kDescribe)}}};
    for (const auto action : {kVerify, kPromote, kFailOver, kDelete})
      cases.push_back(
          reaching(wire::LinkRequest{action, "none"}, cluster(kAlter), Code::kNotFound));
    for (const auto action : {kCreate, kReverse})
      cases.push_back(reaching(wire::LinkRequest{action, "../none", true}, cluster(kAlter),
                               Code::kInvalidArgument));
    return cases;
  }
  List<wire::LinkStepRequest> of(Type<wire::LinkStepRequest>) const {
    return {reaching(wire::LinkStepRequest{}, cluster(kAll), Code::kDenied)};
  }
  List<wire::BackupStepRequest> of(Type<wire::BackupStepRequest>) const {
    return {reaching(wire::BackupStepRequest{}, cluster(kAll), Code::kDenied)};
  }
  List<wire::ChangeLink> of(Type<wire::ChangeLink>) const {
    return {reaching(wire::ChangeLink{}, cluster(kAll), Code::kDenied)};
  }
  List<wire::RestoreState> of(Type<wire::RestoreState>) const {
    return {reaching(wire::RestoreState{}, cluster(kAll), Code::kDenied)};
  }

  // ---- queues
  List<wire::QueueFetchRequest> of(Type<wire::QueueFetchRequest>) const {
    return {{{kSecretQueue, "m", {{where, true}}, 1}, {group(kRead, kSecretQueue), topic(kRead)}}};
  }
  List<wire::QueueOffsetsRequest> of(Type<wire::QueueOffsetsRequest>) const {
    using Action = wire::QueueOffsetsRequest::Action;
    const auto request = [&](Action action) {
      return wire::QueueOffsetsRequest{kSecretQueue, {{where}}, false, 0, action};
    };
    const auto describes = group(kDescribe, kSecretQueue);
    const auto deletes = group(client::AclOperation::kDelete, kSecretQueue);
    return {{request(Action::kNone), {describes, topic(kDescribe)}},
            {request(Action::kList), {describes, topic(kDescribe)}},
            {request(Action::kRevive), {describes, topic(kWrite)}},
            {request(Action::kForgetExpired), {describes, topic(kWrite)}},
            {{kSecretQueue, {{where, {}, {{{0}, {1}}}}}, false, 0, Action::kForgetExpired},
             {describes, group(kRead, std::string(kSecretQueue) + ".redrive"), topic(kWrite)}},
            {request(Action::kMakeDue), {describes, topic(kWrite)}},
            {request(Action::kCancel), {deletes, topic(kRead)}},
            {request(Action::kPurgeDead), {deletes, topic(kRead)}},
            {request(Action::kPurge), {deletes, topic(kRead)}}};
  }
  List<wire::QueueHeartbeatRequest> of(Type<wire::QueueHeartbeatRequest>) const {
    return {{{kSecretQueue, "m"}, {group(kRead, kSecretQueue), topic(kRead)}}};
  }
  List<wire::AlterQueueRequest> of(Type<wire::AlterQueueRequest>) const {
    using enum wire::AlterQueueRequest::Action;
    const auto alters = group(kAlterConfigs, "new-queue");
    return {{{"new-queue", kAddTopics, {kSecretTopic}, {{wire::kDeadLetterTopic, "secret-grown"}}},
             {group(kRead, "new-queue"), alters, topic(kRead), topic(kWrite, "secret-grown")}},
            {{"new-queue", kDeleteWithConfigs},
             {group(client::AclOperation::kDelete, "new-queue"), alters}}};
  }
  List<wire::DescribeQueuesRequest> of(Type<wire::DescribeQueuesRequest>) const {
    return {{{0, kSecretQueue}, {group(kDescribe, kSecretQueue)}},
            {{queue_partition}, {group(kDescribe, "*"), cluster(kDescribe)}, Without::kFiltered}};
  }
  List<kafka::ShareGroupHeartbeatRequest> of(Type<kafka::ShareGroupHeartbeatRequest>) const {
    return {{{kSecretQueue, "k", 0, {}, std::vector<std::string>{kSecretTopic}},
             {group(kRead, kSecretQueue), topic(kDescribe)}},
            {{"joined-queue", "k", 0, {}, std::vector<std::string>{"secret-missing"}},
             {group(kRead, "joined-queue"), topic(kRead, "secret-missing")}}};
  }
  List<kafka::ShareGroupDescribeRequest> of(Type<kafka::ShareGroupDescribeRequest>) const {
    return {{{{kSecretQueue}}, {group(kDescribe, kSecretQueue)}}};
  }
  List<kafka::ShareFetchRequest> of(Type<kafka::ShareFetchRequest>) const {
    return {{{.group = kSecretQueue, .member_id = "k", .topics = {{where.topic.bytes, {{0}}}}},
             {group(kRead, kSecretQueue), topic(kRead)}}};
  }
  List<kafka::ShareAcknowledgeRequest> of(Type<kafka::ShareAcknowledgeRequest>) const {
    return {reaching(kafka::ShareAcknowledgeRequest{kSecretQueue, "other", 1},
                     group(kRead, kSecretQueue), KafkaError::kShareSessionNotFound)};
  }
  List<kafka::DescribeShareGroupOffsetsRequest> of(
      Type<kafka::DescribeShareGroupOffsetsRequest>) const {
    return {{{{{kSecretQueue}}}, {group(kDescribe, kSecretQueue)}}};
  }
  List<kafka::AlterShareGroupOffsetsRequest> of(Type<kafka::AlterShareGroupOffsetsRequest>) const {
    return {
        {{"kafka-queue", {{kSecretTopic, {{0, 1}}}}}, {group(kRead, "kafka-queue"), topic(kRead)}}};
  }
  List<kafka::DeleteShareGroupOffsetsRequest> of(
      Type<kafka::DeleteShareGroupOffsetsRequest>) const {
    return {{{"kafka-queue", {{kSecretTopic}}}, {group(kDelete, "kafka-queue"), topic(kRead)}}};
  }

  // ---- Kafka
  List<kafka::ApiVersionsRequest> of(Type<kafka::ApiVersionsRequest>) const {
    return {{{}, {}, Without::kPublic}};
  }
  List<kafka::DescribeClusterRequest> of(Type<kafka::DescribeClusterRequest>) const {
    return {{{}, {}, Without::kPublic}};
  }
  // A connection that has logged in cannot become another user's.
  List<kafka::SaslHandshakeRequest> of(Type<kafka::SaslHandshakeRequest>) const {
    return {{{"PLAIN"}, {}, Without::kPublic, static_cast<int>(KafkaError::kIllegalSaslState)}};
  }
  List<kafka::SaslAuthenticateRequest> of(Type<kafka::SaslAuthenticateRequest>) const {
    return {{{}, {}, Without::kPublic, static_cast<int>(KafkaError::kIllegalSaslState)}};
  }
  List<kafka::ProduceRequest> of(Type<kafka::ProduceRequest>) const {
    return {{{{}, -1, 5000, {{kSecretTopic, {{0, {{batch()}}}}}}}, {topic(kWrite)}}};
  }
  List<kafka::FetchRequest> of(Type<kafka::FetchRequest>) const {
    return {
        {{.max_bytes = 9999, .topics = {{kSecretTopic, {{.max_bytes = 9999}}}}}, {topic(kRead)}}};
  }
  List<kafka::ListOffsetsRequest> of(Type<kafka::ListOffsetsRequest>) const {
    return {{{.topics = {{kSecretTopic, {{}}}}}, {topic(kDescribe)}}};
  }
  List<kafka::OffsetForLeaderEpochRequest> of(Type<kafka::OffsetForLeaderEpochRequest>) const {
    return {{{.topics = {{kSecretTopic, {{}}}}}, {topic(kDescribe)}}};
  }
  List<kafka::DeleteRecordsRequest> of(Type<kafka::DeleteRecordsRequest>) const {
    return {{{{{kSecretTopic, {{0, 1}}}}}, {topic(kDelete)}}};
  }
  List<kafka::InitProducerIdRequest> of(Type<kafka::InitProducerIdRequest>) const {
    return {{{}, {cluster(kIdempotentWrite), topic(kWrite, "*")}},
            {{"kafka-tx", 60'000}, {transactional_id(kWrite, "kafka-tx")}}};
  }
  // No producer has the ID 1, so the coordinator fences these.
  List<kafka::AddPartitionsToTxnRequest> of(Type<kafka::AddPartitionsToTxnRequest>) const {
    return {{{"secret-tx", 1, 0, {{kSecretTopic, {0}}}},
             {transactional_id(kWrite), topic(kWrite)},
             Without::kDenied,
             static_cast<int>(KafkaError::kProducerFenced)}};
  }
  List<kafka::AddOffsetsToTxnRequest> of(Type<kafka::AddOffsetsToTxnRequest>) const {
    return {{{"secret-tx", 1, 0, kSecretGroup},
             {transactional_id(kWrite), group(kRead)},
             Without::kDenied,
             static_cast<int>(KafkaError::kProducerFenced)}};
  }
  List<kafka::EndTxnRequest> of(Type<kafka::EndTxnRequest>) const {
    return {reaching(kafka::EndTxnRequest{"secret-tx", 1, 0, true}, transactional_id(kWrite),
                     KafkaError::kProducerFenced)};
  }
  List<kafka::TxnOffsetCommitRequest> of(Type<kafka::TxnOffsetCommitRequest>) const {
    return {{{.transactional_id = "secret-tx",
              .group = kSecretGroup,
              .producer_id = 1,
              .topics = {{kSecretTopic, {{0, 2}}}}},
             {transactional_id(kWrite), group(kRead), topic(kRead)},
             Without::kDenied,
             static_cast<int>(KafkaError::kInvalidProducerEpoch)}};
  }
  List<kafka::DescribeTransactionsRequest> of(Type<kafka::DescribeTransactionsRequest>) const {
    return {{{{"secret-tx"}}, {transactional_id(kDescribe)}}};
  }
  List<kafka::ListTransactionsRequest> of(Type<kafka::ListTransactionsRequest>) const {
    return {{{}, {transactional_id(kDescribe, "*")}, Without::kFiltered}};
  }
  List<kafka::MetadataRequest> of(Type<kafka::MetadataRequest>) const {
    using Topics = std::vector<kafka::MetadataRequest::Topic>;
    return {
        {{Topics{{{}, kSecretTopic}}}, {topic(kDescribe)}},
        {{Topics{{where.topic.bytes}}}, {topic(kDescribe)}},
        {{Topics{{{}, "automatic"}}}, {topic(kDescribe, "automatic"), topic(kCreate, "automatic")}},
        {{}, {topic(kDescribe, "*")}, Without::kFiltered}};
  }
  List<kafka::CreateTopicsRequest> of(Type<kafka::CreateTopicsRequest>) const {
    return {{{{{"new-2", 1, 1}}}, {topic(kCreate, "new-2"), cluster(kCreate)}}};
  }
  List<kafka::DeleteTopicsRequest> of(Type<kafka::DeleteTopicsRequest>) const {
    return {{{{{"secret-doomed-2"}}, {"secret-doomed-2"}}, {topic(kDelete, "secret-doomed-2")}}};
  }
  List<kafka::CreatePartitionsRequest> of(Type<kafka::CreatePartitionsRequest>) const {
    return {{{{{"secret-grown", 3}}}, {topic(kAlter, "secret-grown")}}};
  }
  List<kafka::DescribeConfigsRequest> of(Type<kafka::DescribeConfigsRequest>) const {
    return {{{{{2, kSecretTopic}}}, {topic(kDescribeConfigs)}},
            {{{{4, "1"}}}, {cluster(kDescribeConfigs)}}};
  }
  List<kafka::AlterConfigsRequest> of(Type<kafka::AlterConfigsRequest>) const {
    return {{{{{2, kSecretTopic, {{"retention.ms", "99999999"}}}}}, {topic(kAlterConfigs)}}};
  }
  List<kafka::IncrementalAlterConfigsRequest> of(
      Type<kafka::IncrementalAlterConfigsRequest>) const {
    return {{{{{2, kSecretTopic, {{"retention.ms", 0, "88888888"}}}}}, {topic(kAlterConfigs)}},
            {{{{4, "", {{"num.io.threads", 0, "9"}}}}}, {cluster(kAlterConfigs)}},
            {{{{32, kSecretGroup, {{"consumer.session.timeout.ms", 0, "50000"}}}}},
             {group(kAlterConfigs)}}};
  }
  List<kafka::FindCoordinatorRequest> of(Type<kafka::FindCoordinatorRequest>) const {
    return {{{kSecretGroup, 0, {kSecretGroup}}, {group(kDescribe)}}};
  }
  List<kafka::JoinGroupRequest> of(Type<kafka::JoinGroupRequest>) const {
    return {reaching(kafka::JoinGroupRequest{"classic", 10'000, 1000, "", {}, "own", {{"p"}}},
                     group(kRead, "classic"), KafkaError::kMemberIdRequired)};
  }
  List<kafka::SyncGroupRequest> of(Type<kafka::SyncGroupRequest>) const {
    return {reaching(kafka::SyncGroupRequest{kSecretGroup}, group(kRead),
                     KafkaError::kUnknownMemberId)};
  }
  List<kafka::HeartbeatRequest> of(Type<kafka::HeartbeatRequest>) const {
    return {reaching(kafka::HeartbeatRequest{kSecretGroup}, group(kRead),
                     KafkaError::kUnknownMemberId)};
  }
  List<kafka::LeaveGroupRequest> of(Type<kafka::LeaveGroupRequest>) const {
    return {reaching(kafka::LeaveGroupRequest{kSecretGroup, "m", {{"m"}}}, group(kRead),
                     KafkaError::kUnknownMemberId)};
  }
  List<kafka::ConsumerGroupHeartbeatRequest> of(Type<kafka::ConsumerGroupHeartbeatRequest>) const {
    return {
        {{.group = "modern", .member_id = "m", .rebalance_timeout_ms = 1000, .topic_regex = ".*"},
         {group(kRead, "modern")}}};
  }
  List<kafka::OffsetCommitRequest> of(Type<kafka::OffsetCommitRequest>) const {
    return {{{.group = kSecretGroup, .topics = {{kSecretTopic, {{0, 2}}}}},
             {group(kRead), topic(kRead)}}};
  }
  List<kafka::OffsetFetchRequest> of(Type<kafka::OffsetFetchRequest>) const {
    const std::vector<kafka::OffsetFetchRequest::Topic> topics = {{kSecretTopic, {0}}};
    return {{{kSecretGroup, topics, {{.group = kSecretGroup, .topics = topics}}},
             {group(kDescribe), topic(kDescribe)}}};
  }
  List<kafka::OffsetDeleteRequest> of(Type<kafka::OffsetDeleteRequest>) const {
    return {{{kSecretGroup, {{kSecretTopic, {{0}}}}}, {group(kDelete), topic(kRead)}}};
  }
  List<kafka::ListGroupsRequest> of(Type<kafka::ListGroupsRequest>) const {
    return {{{}, {group(kDescribe, "*"), cluster(kDescribe)}, Without::kFiltered}};
  }
  List<kafka::DescribeGroupsRequest> of(Type<kafka::DescribeGroupsRequest>) const {
    return {{{{kSecretGroup}}, {group(kDescribe)}}};
  }
  List<kafka::ConsumerGroupDescribeRequest> of(Type<kafka::ConsumerGroupDescribeRequest>) const {
    return {{{{"modern"}}, {group(kDescribe, "modern")}}};
  }
  List<kafka::DeleteGroupsRequest> of(Type<kafka::DeleteGroupsRequest>) const {
    return {{{{"secret-doomed-2"}}, {group(kDelete, "secret-doomed-2")}}};
  }
  List<kafka::DescribeLogDirsRequest> of(Type<kafka::DescribeLogDirsRequest>) const {
    return {{{}, {cluster(kDescribe)}}};
  }
  List<kafka::AlterReplicaLogDirsRequest> of(Type<kafka::AlterReplicaLogDirsRequest>) const {
    return {reaching(kafka::AlterReplicaLogDirsRequest{{{"/", {{kSecretTopic, {0}}}}}},
                     cluster(kAlter), KafkaError::kLogDirNotFound)};
  }
  List<kafka::ElectLeadersRequest> of(Type<kafka::ElectLeadersRequest>) const {
    return {reaching(kafka::ElectLeadersRequest{0, {{{kSecretTopic, {0}}}}}, cluster(kAlter),
                     KafkaError::kElectionNotNeeded)};
  }
  List<kafka::AlterPartitionReassignmentsRequest> of(
      Type<kafka::AlterPartitionReassignmentsRequest>) const {
    return {{{.topics = {{kSecretTopic, {{0, std::vector{static_cast<int32_t>(leader.value)}}}}}},
             {cluster(kAlter)}}};
  }
  List<kafka::ListPartitionReassignmentsRequest> of(
      Type<kafka::ListPartitionReassignmentsRequest>) const {
    return {{{}, {cluster(kDescribe)}}};
  }
  List<kafka::DescribeProducersRequest> of(Type<kafka::DescribeProducersRequest>) const {
    return {{{{{kSecretTopic, {0}}}}, {topic(kRead)}}};
  }
  List<kafka::WriteTxnMarkersRequest> of(Type<kafka::WriteTxnMarkersRequest>) const {
    return {{{{{1, 0, false, {{kSecretTopic, {0}}}}}}, {cluster(kAlter)}}};
  }
  List<kafka::DescribeQuorumRequest> of(Type<kafka::DescribeQuorumRequest>) const {
    return {{{{{"__cluster_metadata", {{0}}}}}, {cluster(kDescribe)}}};
  }
  List<kafka::LinkStateRequest> of(Type<kafka::LinkStateRequest>) const {
    return {{{{kSecretTopic}, "", true},
             {topic(kDescribe), group(kDescribe, kSecretQueue)},
             Without::kFiltered}};
  }
  List<kafka::UnregisterBrokerRequest> of(Type<kafka::UnregisterBrokerRequest>) const {
    return {
        reaching(kafka::UnregisterBrokerRequest{9}, cluster(kAlter), KafkaError::kInvalidRequest)};
  }
  List<kafka::UpdateFeaturesRequest> of(Type<kafka::UpdateFeaturesRequest>) const {
    return {{{1000, {{"group.version", 1}}}, {cluster(kAlter)}}};
  }
  List<kafka::DescribeTopicPartitionsRequest> of(
      Type<kafka::DescribeTopicPartitionsRequest>) const {
    return {{{{{kSecretTopic}}}, {topic(kDescribe)}},
            {{}, {topic(kDescribe, "*")}, Without::kFiltered}};
  }
  List<kafka::ListConfigResourcesRequest> of(Type<kafka::ListConfigResourcesRequest>) const {
    return {{{}, {cluster(kDescribeConfigs)}}};
  }
  List<kafka::DescribeAclsRequest> of(Type<kafka::DescribeAclsRequest>) const {
    return {{{1, {}, 1, {}, {}, 1, 1}, {cluster(kDescribe)}}};
  }
  List<kafka::CreateAclsRequest> of(Type<kafka::CreateAclsRequest>) const {
    return {{{{{2, "t", 3, "User:new-2", "*", 3, 3}}}, {cluster(kAlter)}}};
  }
  List<kafka::DeleteAclsRequest> of(Type<kafka::DeleteAclsRequest>) const {
    return {{{{{1, {}, 1, "User:secret-user", {}, 1, 1}}}, {cluster(kAlter)}}};
  }
  List<kafka::DescribeUserScramCredentialsRequest> of(
      Type<kafka::DescribeUserScramCredentialsRequest>) const {
    return {{{}, {cluster(kDescribe)}}};
  }
  List<kafka::AlterUserScramCredentialsRequest> of(
      Type<kafka::AlterUserScramCredentialsRequest>) const {
    return {{{{}, {{"new-2", 1, 4096, "salt", std::string(32, 'p')}}}, {cluster(kAlter)}}};
  }
  List<kafka::DescribeClientQuotasRequest> of(Type<kafka::DescribeClientQuotasRequest>) const {
    return {{{}, {cluster(kDescribeConfigs)}}};
  }
  List<kafka::AlterClientQuotasRequest> of(Type<kafka::AlterClientQuotasRequest>) const {
    return {{{{{{{"user", "new-2"}}, {{"producer_byte_rate", 5}}}}}, {cluster(kAlterConfigs)}}};
  }
};

}  // namespace strandlog::matrix

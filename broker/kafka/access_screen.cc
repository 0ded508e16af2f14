#include "broker/kafka/access_screen.h"

#include <algorithm>

#include "broker/common/kafka_names.h"
#include "broker/kafka/partitions.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;
using security::Operation;

/// Removes the items for which `refusal_of` returns an entry, and adds those to the response's
/// list.
template <class Request, class Item, class Entry, class RefusalOf>
Screened<Request> remove_denied(std::vector<Item>& items,
                                std::vector<Entry> Request::Response::*list,
                                const RefusalOf& refusal_of) {
  std::vector<Entry> denied;
  std::erase_if(items, [&](const Item& item) {
    std::optional<Entry> entry = refusal_of(item);
    if (entry) denied.push_back(std::move(*entry));
    return entry.has_value();
  });
  if (denied.empty()) return {};
  return {std::nullopt, [list, denied = std::move(denied)](typename Request::Response& response) {
            (response.*list).insert((response.*list).end(), denied.begin(), denied.end());
          }};
}

class KafkaRules {
 public:
  KafkaRules(const Backend& backend, int16_t version) : backend_(backend), version_(version) {}

  // ---- for every connection that has logged in, or a listing that the Dispatcher filters
  Screened<kafka::ApiVersionsRequest> rule(kafka::ApiVersionsRequest&) const { return {}; }
  Screened<kafka::SaslHandshakeRequest> rule(kafka::SaslHandshakeRequest&) const { return {}; }
  Screened<kafka::SaslAuthenticateRequest> rule(kafka::SaslAuthenticateRequest&) const {
    return {};
  }
  Screened<kafka::DescribeClusterRequest> rule(kafka::DescribeClusterRequest&) const { return {}; }
  Screened<kafka::ListGroupsRequest> rule(kafka::ListGroupsRequest&) const { return {}; }
  Screened<kafka::LinkStateRequest> rule(kafka::LinkStateRequest&) const { return {}; }

  // ---- records
  Screened<kafka::ProduceRequest> rule(kafka::ProduceRequest& request) const {
    if (request.transactional_id && !may_write_in(*request.transactional_id))
      return in_all_partitions(request, request.topics,
                               ErrorCode::kTransactionalIdAuthorizationFailed);
    return on_partitions(request, Operation::kWrite);
  }
  Screened<kafka::FetchRequest> rule(kafka::FetchRequest& request) const {
    auto screened = on_partitions(request, Operation::kRead);
    if (screened.amend) request.max_wait_ms = 0;
    return screened;
  }
  Screened<kafka::ListOffsetsRequest> rule(kafka::ListOffsetsRequest& request) const {
    return on_partitions(request, Operation::kDescribe);
  }
  Screened<kafka::OffsetForLeaderEpochRequest> rule(
      kafka::OffsetForLeaderEpochRequest& request) const {
    return on_partitions(request, Operation::kDescribe);
  }
  Screened<kafka::DeleteRecordsRequest> rule(kafka::DeleteRecordsRequest& request) const {
    return on_partitions(request, Operation::kDelete);
  }
  Screened<kafka::InitProducerIdRequest> rule(kafka::InitProducerIdRequest& request) const {
    if (const auto& id = request.transactional_id)
      return whole(request, {Operation::kWrite, security::Resource::kTransactionalId, *id},
                   ErrorCode::kTransactionalIdAuthorizationFailed);
    if (authorizer().allows_any(backend_.principal(), Operation::kWrite,
                                security::Resource::kTopic))
      return {};
    return on_cluster(request, Operation::kIdempotentWrite);
  }

  // ---- topics and configs
  Screened<kafka::MetadataRequest> rule(kafka::MetadataRequest& request) const;
  Screened<kafka::DescribeTopicPartitionsRequest> rule(
      kafka::DescribeTopicPartitionsRequest& request) const {
    auto screened = on_topics(request, Operation::kDescribe);
    if (screened.amend && request.topics.empty())
      screened.refusal.emplace();  // none would mean all
    return screened;
  }
  Screened<kafka::ListConfigResourcesRequest> rule(
      kafka::ListConfigResourcesRequest& request) const {
    return on_cluster(request, Operation::kDescribeConfigs);
  }
  Screened<kafka::CreateTopicsRequest> rule(kafka::CreateTopicsRequest& request) const {
    if (authorizer().allows(backend_.principal(), Access::cluster(Operation::kCreate))) return {};
    return on_topics(request, Operation::kCreate);
  }
  Screened<kafka::CreatePartitionsRequest> rule(kafka::CreatePartitionsRequest& request) const {
    return on_topics(request, Operation::kAlter);
  }
  Screened<kafka::DeleteTopicsRequest> rule(kafka::DeleteTopicsRequest& request) const;
  Screened<kafka::DescribeConfigsRequest> rule(kafka::DescribeConfigsRequest& request) const {
    return on_configs(request, Operation::kDescribeConfigs);
  }
  Screened<kafka::AlterConfigsRequest> rule(kafka::AlterConfigsRequest& request) const {
    return on_configs(request, Operation::kAlterConfigs);
  }
  Screened<kafka::IncrementalAlterConfigsRequest> rule(
      kafka::IncrementalAlterConfigsRequest& request) const {
    return on_configs(request, Operation::kAlterConfigs);
  }

  // ---- groups
  Screened<kafka::FindCoordinatorRequest> rule(kafka::FindCoordinatorRequest& request) const;
  Screened<kafka::JoinGroupRequest> rule(kafka::JoinGroupRequest& request) const {
    return on_group(request, Operation::kRead);
  }
  Screened<kafka::SyncGroupRequest> rule(kafka::SyncGroupRequest& request) const {
    return on_group(request, Operation::kRead);
  }
  Screened<kafka::HeartbeatRequest> rule(kafka::HeartbeatRequest& request) const {
    return on_group(request, Operation::kRead);
  }
  Screened<kafka::LeaveGroupRequest> rule(kafka::LeaveGroupRequest& request) const {
    return on_group(request, Operation::kRead);
  }
  Screened<kafka::ConsumerGroupHeartbeatRequest> rule(
      kafka::ConsumerGroupHeartbeatRequest& request) const {
    return on_heartbeat(request);
  }
  Screened<kafka::OffsetCommitRequest> rule(kafka::OffsetCommitRequest& request) const {
    if (backend_.authorize(Access::group(Operation::kRead, request.group)).ok())
      return on_partitions(request, Operation::kRead);
    return in_all_partitions(request, request.topics, ErrorCode::kGroupAuthorizationFailed);
  }
  Screened<kafka::OffsetDeleteRequest> rule(kafka::OffsetDeleteRequest& request) const {
    auto screened = on_group(request, Operation::kDelete);
    return screened.refusal ? screened : on_partitions(request, Operation::kRead);
  }
  Screened<kafka::OffsetFetchRequest> rule(kafka::OffsetFetchRequest& request) const;
  Screened<kafka::DescribeGroupsRequest> rule(kafka::DescribeGroupsRequest& request) const {
    return on_groups(request, Operation::kDescribe);
  }
  Screened<kafka::ConsumerGroupDescribeRequest> rule(
      kafka::ConsumerGroupDescribeRequest& request) const {
    return on_groups(request, Operation::kDescribe);
  }
  Screened<kafka::DeleteGroupsRequest> rule(kafka::DeleteGroupsRequest& request) const {
    return on_groups(request, Operation::kDelete);
  }

  // ---- share groups
  Screened<kafka::ShareGroupHeartbeatRequest> rule(
      kafka::ShareGroupHeartbeatRequest& request) const {
    return on_heartbeat(request);
  }
  Screened<kafka::ShareFetchRequest> rule(kafka::ShareFetchRequest& request) const {
    return on_share_session(request);
  }
  Screened<kafka::ShareAcknowledgeRequest> rule(kafka::ShareAcknowledgeRequest& request) const {
    return on_share_session(request);
  }
  Screened<kafka::ShareGroupDescribeRequest> rule(kafka::ShareGroupDescribeRequest& request) const {
    return on_groups(request, Operation::kDescribe);
  }
  Screened<kafka::AlterShareGroupOffsetsRequest> rule(
      kafka::AlterShareGroupOffsetsRequest& request) const {
    auto screened = on_group(request, Operation::kRead);
    return screened.refusal ? screened : on_partitions(request, Operation::kRead);
  }
  Screened<kafka::DeleteShareGroupOffsetsRequest> rule(
      kafka::DeleteShareGroupOffsetsRequest& request) const {
    auto screened = on_group(request, Operation::kDelete);
    return screened.refusal ? screened : on_topics(request, Operation::kRead);
  }
  // Its adapter checks each group and topic.
  Screened<kafka::DescribeShareGroupOffsetsRequest> rule(
      kafka::DescribeShareGroupOffsetsRequest&) const {
    return {};
  }

  // ---- transactions
  Screened<kafka::AddPartitionsToTxnRequest> rule(kafka::AddPartitionsToTxnRequest& request) const {
    if (!may_write_in(request.transactional_id))
      return in_all_partitions(request, request.topics,
                               ErrorCode::kTransactionalIdAuthorizationFailed);
    const auto screened = on_partitions(request, Operation::kWrite);
    if (!screened.amend) return {};
    auto refused = in_all_partitions(request, request.topics, ErrorCode::kOperationNotAttempted);
    screened.amend(*refused.refusal);
    return refused;
  }
  Screened<kafka::AddOffsetsToTxnRequest> rule(kafka::AddOffsetsToTxnRequest& request) const {
    auto screened = on_transaction(request);
    return screened.refusal ? screened : on_group(request, Operation::kRead);
  }
  Screened<kafka::EndTxnRequest> rule(kafka::EndTxnRequest& request) const {
    return on_transaction(request);
  }
  Screened<kafka::TxnOffsetCommitRequest> rule(kafka::TxnOffsetCommitRequest& request) const {
    if (!may_write_in(request.transactional_id))
      return in_all_partitions(request, request.topics,
                               ErrorCode::kTransactionalIdAuthorizationFailed);
    if (!backend_.authorize(Access::group(Operation::kRead, request.group)).ok())
      return in_all_partitions(request, request.topics, ErrorCode::kGroupAuthorizationFailed);
    return on_partitions(request, Operation::kRead);
  }
  Screened<kafka::DescribeProducersRequest> rule(kafka::DescribeProducersRequest& request) const {
    return on_partitions(request, Operation::kRead);
  }
  Screened<kafka::WriteTxnMarkersRequest> rule(kafka::WriteTxnMarkersRequest& request) const {
    if (backend_.authorize(Access::cluster(Operation::kAlter)).ok()) return {};
    kafka::WriteTxnMarkersResponse response;
    for (const auto& marker : request.markers) {
      response.markers.push_back({marker.producer_id});
      for (const auto& topic : marker.topics)
        response.markers.back().topics.push_back(
            with_partition_errors<kafka::WriteTxnMarkersResponse::Topic>(
                topic, ErrorCode::kClusterAuthorizationFailed));
    }
    return {response};
  }
  // The Dispatcher checks each ID, and filters the listing.
  Screened<kafka::DescribeTransactionsRequest> rule(kafka::DescribeTransactionsRequest&) const {
    return {};
  }
  Screened<kafka::ListTransactionsRequest> rule(kafka::ListTransactionsRequest&) const {
    return {};
  }

  // ---- the cluster
  Screened<kafka::DescribeQuorumRequest> rule(kafka::DescribeQuorumRequest& request) const {
    return on_cluster(request, Operation::kDescribe);
  }
  Screened<kafka::UnregisterBrokerRequest> rule(kafka::UnregisterBrokerRequest& request) const {
    return on_cluster(request, Operation::kAlter);
  }
  Screened<kafka::UpdateFeaturesRequest> rule(kafka::UpdateFeaturesRequest& request) const {
    return on_cluster(request, Operation::kAlter);
  }
  Screened<kafka::DescribeLogDirsRequest> rule(kafka::DescribeLogDirsRequest& request) const {
    return on_cluster(request, Operation::kDescribe);
  }
  Screened<kafka::ListPartitionReassignmentsRequest> rule(
      kafka::ListPartitionReassignmentsRequest& request) const {
    return on_cluster(request, Operation::kDescribe);
  }
  Screened<kafka::AlterPartitionReassignmentsRequest> rule(
      kafka::AlterPartitionReassignmentsRequest& request) const {
    return on_cluster(request, Operation::kAlter);
  }
  Screened<kafka::ElectLeadersRequest> rule(kafka::ElectLeadersRequest& request) const {
    auto screened = on_cluster(request, Operation::kAlter);
    if (!screened.refusal || !request.topics) return screened;
    screened = in_all_partitions(request, *request.topics, ErrorCode::kClusterAuthorizationFailed);
    screened.refusal->error = ErrorCode::kClusterAuthorizationFailed;
    return screened;
  }
  Screened<kafka::AlterReplicaLogDirsRequest> rule(
      kafka::AlterReplicaLogDirsRequest& request) const {
    if (backend_.authorize(Access::cluster(Operation::kAlter)).ok()) return {};
    std::vector<kafka::AlterReplicaLogDirsRequest::Topic> topics;
    for (const auto& directory : request.directories)
      topics.insert(topics.end(), directory.topics.begin(), directory.topics.end());
    return in_all_partitions(request, topics, ErrorCode::kClusterAuthorizationFailed);
  }

  // ---- users, ACLs and quotas
  Screened<kafka::DescribeAclsRequest> rule(kafka::DescribeAclsRequest& request) const {
    return on_cluster(request, Operation::kDescribe);
  }
  Screened<kafka::DescribeUserScramCredentialsRequest> rule(
      kafka::DescribeUserScramCredentialsRequest& request) const {
    return on_cluster(request, Operation::kDescribe);
  }
  Screened<kafka::DescribeClientQuotasRequest> rule(
      kafka::DescribeClientQuotasRequest& request) const {
    return on_cluster(request, Operation::kDescribeConfigs);
  }
  Screened<kafka::CreateAclsRequest> rule(kafka::CreateAclsRequest& request) const {
    return on_acls(request, request.creations.size());
  }
  Screened<kafka::DeleteAclsRequest> rule(kafka::DeleteAclsRequest& request) const {
    return on_acls(request, request.filters.size());
  }
  Screened<kafka::AlterUserScramCredentialsRequest> rule(
      kafka::AlterUserScramCredentialsRequest& request) const {
    if (backend_.authorize(Access::cluster(Operation::kAlter)).ok()) return {};
    std::set<std::string> names;
    for (const auto& one : request.deletions) names.insert(one.name);
    for (const auto& one : request.upsertions) names.insert(one.name);
    kafka::AlterUserScramCredentialsResponse response;
    for (const std::string& name : names)
      response.users.push_back({name, ErrorCode::kClusterAuthorizationFailed});
    return {response};
  }
  Screened<kafka::AlterClientQuotasRequest> rule(kafka::AlterClientQuotasRequest& request) const {
    if (backend_.authorize(Access::cluster(Operation::kAlterConfigs)).ok()) return {};
    kafka::AlterClientQuotasResponse response;
    for (const auto& asked : request.entries) {
      response.entries.push_back({ErrorCode::kClusterAuthorizationFailed});
      for (const auto& [type, name] : asked.entity)
        response.entries.back().entity.push_back({type, name});
    }
    return {response};
  }

 private:
  const Authorizer& authorizer() const { return backend_.security().authorizer; }
  bool may(Operation operation, const std::string& topic) const {
    return backend_.authorize(Access::topic(operation, translate_topic_name(topic))).ok();
  }

  template <class Request>
  Screened<Request> whole(const Request&, const Access& access, ErrorCode error) const {
    Screened<Request> screened;
    if (!backend_.authorize(access).ok()) screened.refusal.emplace().error = error;
    return screened;
  }
  bool may_write_in(const std::string& transactional_id) const {
    return backend_.authorize(Access::transactional_id(Operation::kWrite, transactional_id)).ok();
  }
  template <class Request>
  Screened<Request> on_transaction(const Request& request) const {
    return whole(request, Access::transactional_id(Operation::kWrite, request.transactional_id),
                 ErrorCode::kTransactionalIdAuthorizationFailed);
  }
  template <class Request>
  Screened<Request> on_cluster(const Request& request, Operation operation) const {
    return whole(request, Access::cluster(operation), ErrorCode::kClusterAuthorizationFailed);
  }
  template <class Request>
  Screened<Request> on_group(const Request& request, Operation operation) const {
    return whole(request, Access::group(operation, request.group),
                 ErrorCode::kGroupAuthorizationFailed);
  }
  template <class Request>
  Screened<Request> on_heartbeat(const Request& request) const {
    auto screened = on_group(request, Operation::kRead);
    for (const std::string& topic : request.topic_names.value_or(std::vector<std::string>())) {
      if (screened.refusal || may(Operation::kDescribe, topic)) continue;
      screened.refusal.emplace().error = ErrorCode::kTopicAuthorizationFailed;
    }
    return screened;
  }
  /// The Dispatcher checks the topics, because the session adds to those of the request.
  template <class Request>
  Screened<Request> on_share_session(const Request& request) const {
    return whole(request, Access::group(Operation::kRead, request.group.value_or("")),
                 ErrorCode::kGroupAuthorizationFailed);
  }
  template <class Request>
  Screened<Request> on_acls(const Request&, size_t count) const {
    Screened<Request> screened;
    if (!backend_.authorize(Access::cluster(Operation::kAlter)).ok())
      screened.refusal.emplace().results.assign(count, {ErrorCode::kClusterAuthorizationFailed});
    return screened;
  }
  template <class Request, class Topic>
  static Screened<Request> in_all_partitions(const Request&, const std::vector<Topic>& topics,
                                             ErrorCode error) {
    typename Request::Response response;
    for (const Topic& topic : topics)
      response.topics.push_back(
          with_partition_errors<typename Request::Response::Topic>(topic, error));
    return {response};
  }
  template <class Request, class Entry = typename Request::Response::Topic>
  Screened<Request> on_partitions(Request& request, Operation operation) const {
    return remove_denied<Request>(
        request.topics, &Request::Response::topics, [&](const auto& topic) -> std::optional<Entry> {
          if (may(operation, topic.name)) return std::nullopt;
          return with_partition_errors<Entry>(topic, ErrorCode::kTopicAuthorizationFailed);
        });
  }
  template <class Request, class Entry = typename Request::Response::Topic>
  Screened<Request> on_topics(Request& request, Operation operation) const {
    return remove_denied<Request>(request.topics, &Request::Response::topics,
                                  [&](const auto& topic) -> std::optional<Entry> {
                                    if (may(operation, topic.name)) return std::nullopt;
                                    Entry entry;
                                    entry.name = topic.name;
                                    entry.error = ErrorCode::kTopicAuthorizationFailed;
                                    return entry;
                                  });
  }
  template <class Request, class Entry = typename Request::Response::Group>
  Screened<Request> on_groups(Request& request, Operation operation) const {
    return remove_denied<Request>(request.groups, &Request::Response::groups,
                                  [&](const std::string& name) {
                                    std::optional<Entry> entry;
                                    if (backend_.authorize(Access::group(operation, name)).ok())
                                      return entry;
                                    entry = Entry();
                                    entry->group = name;
                                    entry->error = ErrorCode::kGroupAuthorizationFailed;
                                    return entry;
                                  });
  }
  template <class Request, class Entry = typename Request::Response::Resource>
  Screened<Request> on_configs(Request& request, Operation operation) const {
    return remove_denied<Request>(request.resources, &Request::Response::resources,
                                  [&](const auto& asked) -> std::optional<Entry> {
                                    const ErrorCode error =
                                        config_denial(asked.type, asked.name, operation);
                                    if (error == ErrorCode::kNone) return std::nullopt;
                                    return Entry{error, {}, asked.type, asked.name};
                                  });
  }
  ErrorCode config_denial(int8_t type, const std::string& name, Operation operation) const {
    constexpr int8_t kTopicConfigs = 2, kGroupConfigs = 32;
    if (type == kTopicConfigs)
      return may(operation, name) ? ErrorCode::kNone : ErrorCode::kTopicAuthorizationFailed;
    const bool is_group = type == kGroupConfigs;
    if (backend_.authorize(is_group ? Access::group(operation, name) : Access::cluster(operation))
            .ok())
      return ErrorCode::kNone;
    return is_group ? ErrorCode::kGroupAuthorizationFailed : ErrorCode::kClusterAuthorizationFailed;
  }

  const Backend& backend_;
  int16_t version_;
};

Screened<kafka::MetadataRequest> KafkaRules::rule(kafka::MetadataRequest& request) const {
  using Entry = kafka::MetadataResponse::Topic;
  if (!request.topics || request.topics->empty()) {
    if (authorizer().allows(backend_.principal(),
                            Access::topic(Operation::kDescribe, wire::kGroupsTopic)))
      return {};
    return {std::nullopt, [](kafka::MetadataResponse& response) {
              std::erase_if(response.topics, [](const Entry& topic) { return topic.is_internal; });
            }};
  }
  return remove_denied<kafka::MetadataRequest>(
      *request.topics, &kafka::MetadataResponse::topics,
      [&](const auto& asked) -> std::optional<Entry> {
        const CatalogTopic* known = backend_.catalog().topic(TopicId{asked.id});
        if (!known && asked.id != kafka::Uuid{}) return std::nullopt;
        if (may(Operation::kDescribe,
                known ? translate_topic_name(known->name) : asked.name.value_or("")))
          return std::nullopt;
        return Entry{ErrorCode::kTopicAuthorizationFailed, asked.name, asked.id};
      });
}

Screened<kafka::DeleteTopicsRequest> KafkaRules::rule(kafka::DeleteTopicsRequest& request) const {
  using Entry = kafka::DeleteTopicsResponse::Topic;
  for (std::string& name : std::exchange(request.names, {}))
    request.topics.push_back({std::move(name)});
  return remove_denied<kafka::DeleteTopicsRequest>(
      request.topics, &kafka::DeleteTopicsResponse::topics,
      [&](const auto& asked) -> std::optional<Entry> {
        const CatalogTopic* known =
            asked.name ? nullptr : backend_.catalog().topic(TopicId{asked.id});
        if (!asked.name && !known) return Entry{asked.name, asked.id, ErrorCode::kUnknownTopicId};
        if (may(Operation::kDelete, known ? translate_topic_name(known->name) : *asked.name))
          return std::nullopt;
        return Entry{asked.name, asked.id, ErrorCode::kTopicAuthorizationFailed};
      });
}

Screened<kafka::FindCoordinatorRequest> KafkaRules::rule(
    kafka::FindCoordinatorRequest& request) const {
  using Entry = kafka::FindCoordinatorResponse::Coordinator;
  constexpr int16_t kFirstVersionWithKeys = 4;
  constexpr int8_t kTransactionKey = 1;
  const bool is_transaction = request.key_type == kTransactionKey;
  const auto resource =
      is_transaction ? security::Resource::kTransactionalId : security::Resource::kGroup;
  const auto error = is_transaction ? ErrorCode::kTransactionalIdAuthorizationFailed
                                    : ErrorCode::kGroupAuthorizationFailed;
  if (version_ < kFirstVersionWithKeys)
    return whole(request, {Operation::kDescribe, resource, request.key}, error);
  return remove_denied<kafka::FindCoordinatorRequest>(
      request.keys, &kafka::FindCoordinatorResponse::coordinators,
      [&](const std::string& key) -> std::optional<Entry> {
        if (backend_.authorize({Operation::kDescribe, resource, key}).ok()) return std::nullopt;
        return Entry{.key = key, .error = error};
      });
}

Screened<kafka::OffsetFetchRequest> KafkaRules::rule(kafka::OffsetFetchRequest& request) const {
  using Response = kafka::OffsetFetchResponse;
  using Topics = std::optional<std::vector<kafka::OffsetFetchRequest::Topic>>;
  constexpr int16_t kFirstVersionWithGroups = 8;
  const auto remove_topics = [&](Topics& topics) {
    std::vector<Response::Topic> denied;
    if (!topics) return denied;
    std::erase_if(*topics, [&](const auto& topic) {
      if (may(Operation::kDescribe, topic.name)) return false;
      denied.push_back(
          with_partition_errors<Response::Topic>(topic, ErrorCode::kTopicAuthorizationFailed));
      return true;
    });
    return denied;
  };
  if (version_ < kFirstVersionWithGroups) {
    if (backend_.authorize(Access::group(Operation::kDescribe, request.group)).ok()) {
      return {std::nullopt, [denied = remove_topics(request.topics)](Response& response) {
                response.topics.insert(response.topics.end(), denied.begin(), denied.end());
              }};
    }
    auto screened = in_all_partitions(request, request.topics.value_or(Topics::value_type()),
                                      ErrorCode::kGroupAuthorizationFailed);
    screened.refusal->error = ErrorCode::kGroupAuthorizationFailed;
    return screened;
  }
  auto screened = remove_denied<kafka::OffsetFetchRequest>(
      request.groups, &Response::groups, [&](const auto& asked) -> std::optional<Response::Group> {
        if (backend_.authorize(Access::group(Operation::kDescribe, asked.group)).ok())
          return std::nullopt;
        return Response::Group{asked.group, {}, ErrorCode::kGroupAuthorizationFailed};
      });
  std::map<std::string, std::vector<Response::Topic>> denied;
  for (auto& asked : request.groups) denied[asked.group] = remove_topics(asked.topics);
  return {std::nullopt,
          [add_groups = std::move(screened.amend), denied = std::move(denied)](Response& response) {
            for (Response::Group& group : response.groups) {
              const auto& topics = denied.at(group.group);
              group.topics.insert(group.topics.end(), topics.begin(), topics.end());
            }
            if (add_groups) add_groups(response);
          }};
}

}  // namespace

const AccessScreen::Table& AccessScreen::rules() {
  static const Table kRules = []<class... Requests>(kafka::TypeList<Requests...>) {
    return Table{
        [](const Backend& backend, Requests& request, int16_t version) -> Screened<Requests> {
          return KafkaRules(backend, version).rule(request);
        }...};
  }(kafka::AllRequests());
  return kRules;
}

}  // namespace strandlog::broker

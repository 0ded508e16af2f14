// The adapters: one coroutine per Kafka API, which translates it to native requests and back.
#pragma once

#include <map>

#include "broker/kafka/backend.h"
#include "broker/kafka/login.h"
#include "store/producers.h"
#include "wire/kafka/messages.h"

namespace strandlog::broker {

/// The last batch that a connection's producer was refused in a partition, with a retriable error.
struct RefusedBatch {
  store::ProducerBatch batch;
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
};
using RefusedBatches = std::map<wire::TopicPartition, RefusedBatch>;

/// One request's circumstances. It outlives the adapter's Task.
struct KafkaCall {
  Backend& backend;  ///< with the rights of the connection's principal
  /// With all rights. For reads that a permitted request needs, and that the principal may lack.
  Backend& broker;
  KafkaLogin& login;
  KafkaClient client;
  uint64_t connection;      ///< see LateRequests
  RefusedBatches& refused;  ///< of the connection
  bool is_short_of_memory;  ///< many responses wait for slow clients
  bool may_wait_long;       ///< false while the requests in progress hold much memory
  /// Of the connection. A produce sets it while its appends have not started.
  bool& is_held_back;
  bool is_pipelined;  ///< earlier requests of the connection were in progress when it started
  /// Of the connection. An adapter sets it to make the client choose a broker again.
  bool& closes_after_response;
  /// Of the connection. An adapter sets it to close that without a response.
  std::optional<Error>& refusal;
  KafkaFetchSession& fetch_session;  ///< of the connection
};

// The listener calls serve() for every type in kafka::AllRequests, so an API in the table without
// an adapter does not compile.

// produce_api.cc
Task<kafka::ProduceResponse> serve(const KafkaCall& call, kafka::ProduceRequest request);
Task<kafka::InitProducerIdResponse> serve(const KafkaCall& call,
                                          kafka::InitProducerIdRequest request);

// transactions_api.cc
/// The requests of a producer with that API key, for the coordinator of `name`.
LateRequests::Sender sender_of(const KafkaCall& call, const std::string& name, int64_t producer,
                               int16_t epoch, int16_t api_key);
Task<kafka::InitProducerIdResponse> init_transactions(const KafkaCall& call,
                                                      kafka::InitProducerIdRequest request);
Task<kafka::AddPartitionsToTxnResponse> serve(const KafkaCall& call,
                                              kafka::AddPartitionsToTxnRequest request);
Task<kafka::AddOffsetsToTxnResponse> serve(const KafkaCall& call,
                                           kafka::AddOffsetsToTxnRequest request);
Task<kafka::EndTxnResponse> serve(const KafkaCall& call, kafka::EndTxnRequest request);
Task<kafka::DescribeTransactionsResponse> serve(const KafkaCall& call,
                                                kafka::DescribeTransactionsRequest request);
Task<kafka::ListTransactionsResponse> serve(const KafkaCall& call,
                                            kafka::ListTransactionsRequest request);

// fetch_api.cc
Task<kafka::FetchResponse> serve(const KafkaCall& call, kafka::FetchRequest request);

// offsets_api.cc
Task<kafka::ListOffsetsResponse> serve(const KafkaCall& call, kafka::ListOffsetsRequest request);
Task<kafka::OffsetForLeaderEpochResponse> serve(const KafkaCall& call,
                                                kafka::OffsetForLeaderEpochRequest request);
Task<kafka::DeleteRecordsResponse> serve(const KafkaCall& call,
                                         kafka::DeleteRecordsRequest request);

// cluster_api.cc
Task<kafka::DescribeTopicPartitionsResponse> serve(const KafkaCall& call,
                                                   kafka::DescribeTopicPartitionsRequest request);
Task<kafka::ApiVersionsResponse> serve(const KafkaCall& call, kafka::ApiVersionsRequest request);
Task<kafka::MetadataResponse> serve(const KafkaCall& call, kafka::MetadataRequest request);
Task<kafka::FindCoordinatorResponse> serve(const KafkaCall& call,
                                           kafka::FindCoordinatorRequest request);
Task<kafka::DescribeClusterResponse> serve(const KafkaCall& call,
                                           kafka::DescribeClusterRequest request);
Task<kafka::DescribeLogDirsResponse> serve(const KafkaCall& call,
                                           kafka::DescribeLogDirsRequest request);

// topics_api.cc
Task<kafka::CreateTopicsResponse> serve(const KafkaCall& call, kafka::CreateTopicsRequest request);
Task<kafka::DeleteTopicsResponse> serve(const KafkaCall& call, kafka::DeleteTopicsRequest request);
Task<kafka::CreatePartitionsResponse> serve(const KafkaCall& call,
                                            kafka::CreatePartitionsRequest request);

// reassignment_api.cc
Task<kafka::AlterReplicaLogDirsResponse> serve(const KafkaCall& call,
                                               kafka::AlterReplicaLogDirsRequest request);
Task<kafka::ElectLeadersResponse> serve(const KafkaCall& call, kafka::ElectLeadersRequest request);
Task<kafka::AlterPartitionReassignmentsResponse> serve(
    const KafkaCall& call, kafka::AlterPartitionReassignmentsRequest request);
Task<kafka::ListPartitionReassignmentsResponse> serve(
    const KafkaCall& call, kafka::ListPartitionReassignmentsRequest request);

// configs_api.cc
Task<kafka::ListConfigResourcesResponse> serve(const KafkaCall& call,
                                               kafka::ListConfigResourcesRequest request);
Task<kafka::DescribeConfigsResponse> serve(const KafkaCall& call,
                                           kafka::DescribeConfigsRequest request);
Task<kafka::AlterConfigsResponse> serve(const KafkaCall& call, kafka::AlterConfigsRequest request);
Task<kafka::IncrementalAlterConfigsResponse> serve(const KafkaCall& call,
                                                   kafka::IncrementalAlterConfigsRequest request);

// membership_api.cc
Task<kafka::JoinGroupResponse> serve(const KafkaCall& call, kafka::JoinGroupRequest request);
Task<kafka::SyncGroupResponse> serve(const KafkaCall& call, kafka::SyncGroupRequest request);
Task<kafka::HeartbeatResponse> serve(const KafkaCall& call, kafka::HeartbeatRequest request);
Task<kafka::LeaveGroupResponse> serve(const KafkaCall& call, kafka::LeaveGroupRequest request);
Task<kafka::ConsumerGroupHeartbeatResponse> serve(const KafkaCall& call,
                                                  kafka::ConsumerGroupHeartbeatRequest request);

// commits_api.cc
Task<kafka::TxnOffsetCommitResponse> serve(const KafkaCall& call,
                                           kafka::TxnOffsetCommitRequest request);
Task<kafka::OffsetCommitResponse> serve(const KafkaCall& call, kafka::OffsetCommitRequest request);
Task<kafka::OffsetFetchResponse> serve(const KafkaCall& call, kafka::OffsetFetchRequest request);
Task<kafka::OffsetDeleteResponse> serve(const KafkaCall& call, kafka::OffsetDeleteRequest request);

// groups_api.cc
Task<kafka::ListGroupsResponse> serve(const KafkaCall& call, kafka::ListGroupsRequest request);
Task<kafka::DescribeGroupsResponse> serve(const KafkaCall& call,
                                          kafka::DescribeGroupsRequest request);
Task<kafka::ConsumerGroupDescribeResponse> serve(const KafkaCall& call,
                                                 kafka::ConsumerGroupDescribeRequest request);
Task<kafka::DeleteGroupsResponse> serve(const KafkaCall& call, kafka::DeleteGroupsRequest request);

// share_fetch_api.cc
Task<kafka::ShareGroupHeartbeatResponse> serve(const KafkaCall& call,
                                               kafka::ShareGroupHeartbeatRequest request);
Task<kafka::ShareFetchResponse> serve(const KafkaCall& call, kafka::ShareFetchRequest request);
Task<kafka::ShareAcknowledgeResponse> serve(const KafkaCall& call,
                                            kafka::ShareAcknowledgeRequest request);

// share_admin_api.cc
Task<kafka::ShareGroupDescribeResponse> serve(const KafkaCall& call,
                                              kafka::ShareGroupDescribeRequest request);
Task<kafka::DescribeShareGroupOffsetsResponse> serve(
    const KafkaCall& call, kafka::DescribeShareGroupOffsetsRequest request);
Task<kafka::AlterShareGroupOffsetsResponse> serve(const KafkaCall& call,
                                                  kafka::AlterShareGroupOffsetsRequest request);
Task<kafka::DeleteShareGroupOffsetsResponse> serve(const KafkaCall& call,
                                                   kafka::DeleteShareGroupOffsetsRequest request);

// transaction_admin_api.cc
Task<kafka::DescribeProducersResponse> serve(const KafkaCall& call,
                                             kafka::DescribeProducersRequest request);
Task<kafka::WriteTxnMarkersResponse> serve(const KafkaCall& call,
                                           kafka::WriteTxnMarkersRequest request);

// quorum_api.cc
Task<kafka::DescribeQuorumResponse> serve(const KafkaCall& call,
                                          kafka::DescribeQuorumRequest request);
Task<kafka::UnregisterBrokerResponse> serve(const KafkaCall& call,
                                            kafka::UnregisterBrokerRequest request);
Task<kafka::UpdateFeaturesResponse> serve(const KafkaCall& call,
                                          kafka::UpdateFeaturesRequest request);

// acls_api.cc
Task<kafka::DescribeAclsResponse> serve(const KafkaCall& call, kafka::DescribeAclsRequest request);
Task<kafka::CreateAclsResponse> serve(const KafkaCall& call, kafka::CreateAclsRequest request);
Task<kafka::DeleteAclsResponse> serve(const KafkaCall& call, kafka::DeleteAclsRequest request);

// users_api.cc
Task<kafka::SaslHandshakeResponse> serve(const KafkaCall& call,
                                         kafka::SaslHandshakeRequest request);
Task<std::optional<kafka::SaslAuthenticateResponse>> serve(const KafkaCall& call,
                                                           kafka::SaslAuthenticateRequest request);
Task<kafka::DescribeUserScramCredentialsResponse> serve(
    const KafkaCall& call, kafka::DescribeUserScramCredentialsRequest request);
Task<kafka::AlterUserScramCredentialsResponse> serve(
    const KafkaCall& call, kafka::AlterUserScramCredentialsRequest request);

// link_state_api.cc
Task<kafka::LinkStateResponse> serve(const KafkaCall& call, kafka::LinkStateRequest request);

// quotas_api.cc
Task<kafka::DescribeClientQuotasResponse> serve(const KafkaCall& call,
                                                kafka::DescribeClientQuotasRequest request);
Task<kafka::AlterClientQuotasResponse> serve(const KafkaCall& call,
                                             kafka::AlterClientQuotasRequest request);

}  // namespace strandlog::broker

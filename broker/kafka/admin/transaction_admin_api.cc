// DescribeProducers and WriteTxnMarkers: finding and aborting a transaction that hangs.
#include "broker/kafka/apis.h"
#include "broker/kafka/partitions.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

constexpr size_t kMaxDescribedProducers = 200'000;  // in one response, and one partition more
constexpr size_t kProducersPerTurn = 20'000;

std::optional<wire::TopicPartition> find_partition(const Catalog& catalog, const std::string& name,
                                                   int32_t index) {
  const CatalogTopic* topic = catalog.topic_named(translate_topic_name(name));
  if (!topic || static_cast<uint32_t>(index) >= topic->partitions.size()) return std::nullopt;
  return wire::TopicPartition{topic->id, static_cast<uint32_t>(index)};
}

Task<kafka::DescribeProducersResponse::Partition> describe_producers(Backend& backend,
                                                                     wire::TopicPartition where) {
  wire::DescribePartitionsRequest native{{where}, true};
  auto task =
      backend.call<wire::DescribePartitionsAnswer>(std::move(native), backend.deadline_after(0));
  const auto outcome = co_await task;
  kafka::DescribeProducersResponse::Partition described{static_cast<int32_t>(where.partition)};
  if (const wire::WireError* error = error_at(outcome, 0)) {
    described.error = read_error(*error);
    co_return described;
  }
  for (const auto& one : outcome.answer.items.front().producers) {
    described.producers.push_back(
        {one.id, one.epoch, one.last_sequence, one.written_ms, -1,
         one.transaction_start ? kafka_offset(*one.transaction_start) : -1});
  }
  co_return described;
}

// As in Kafka, it is no error if the transaction has ended already.
Task<ErrorCode> abort_in(Backend& backend, const kafka::WriteTxnMarkersRequest::Marker& marker,
                         wire::TopicPartition where, Time deadline) {
  wire::WriteMarkersRequest native{.producer = marker.producer_id,
                                   .epoch = marker.producer_epoch,
                                   .partitions = {where},
                                   .checks_epoch = true};
  auto task = backend.call<wire::ProduceAnswer>(std::move(native), deadline);
  const auto outcome = co_await task;
  const wire::WireError* error = error_at(outcome, 0);
  co_return !error || error->code == Code::kConflict ? ErrorCode::kNone
                                                     : kafka_errors_of(error->code).produce;
}

}  // namespace

Task<kafka::DescribeProducersResponse> serve(const KafkaCall& call,
                                             kafka::DescribeProducersRequest request) {
  merge_repeats(request.topics);
  kafka::DescribeProducersResponse response;
  size_t described = 0, paused_at = 0;
  for (const auto& topic : request.topics) {
    response.topics.push_back({topic.name});
    auto& partitions = response.topics.back().partitions;
    for (const int32_t index : topic.partitions) {
      const auto where = find_partition(call.backend.catalog(), topic.name, index);
      if (!where) {
        partitions.push_back({index, ErrorCode::kUnknownTopicOrPartition});
      } else if (described >= kMaxDescribedProducers) {
        partitions.push_back({index, ErrorCode::kPolicyViolation, "ask for fewer partitions"});
      } else {
        auto task = describe_producers(call.backend, *where);
        partitions.push_back(co_await task);
        described += partitions.back().producers.size();
      }
      if (described < paused_at + kProducersPerTurn) continue;
      paused_at = described;
      co_await call.backend.pause(call.backend.deadline_after(0));
    }
  }
  co_return response;
}

// Only the transaction coordinator commits.
Task<kafka::WriteTxnMarkersResponse> serve(const KafkaCall& call,
                                           kafka::WriteTxnMarkersRequest request) {
  const Time deadline = call.backend.deadline_after(0);
  kafka::WriteTxnMarkersResponse response;
  for (const auto& marker : request.markers) {
    response.markers.push_back({marker.producer_id});
    for (const auto& topic : marker.topics) {
      response.markers.back().topics.push_back({topic.name});
      for (const int32_t index : topic.partitions) {
        const auto where = find_partition(call.backend.catalog(), topic.name, index);
        ErrorCode error = where ? ErrorCode::kInvalidRequest : ErrorCode::kUnknownTopicOrPartition;
        if (where && !marker.commits)
          error = co_await abort_in(call.backend, marker, *where, deadline);
        response.markers.back().topics.back().partitions.push_back({index, error});
      }
    }
  }
  co_return response;
}

}  // namespace strandlog::broker

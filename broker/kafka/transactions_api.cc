// The requests for a transaction coordinator.
#include <re2/re2.h>

#include <algorithm>

#include "broker/common/kafka_names.h"
#include "broker/coordinator/coordinator_errors.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/group_lookup.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;
using TransactionAction = wire::TransactionRequest::Action;

constexpr int16_t kFirstVersionWithFencedStep = 2;

/// `knows_fenced`: the request's version has the error PRODUCER_FENCED.
ErrorCode transaction_error(const std::optional<wire::WireError>& error, bool knows_fenced) {
  if (!error) return ErrorCode::kNone;
  if (error->code == Code::kFenced && !knows_fenced) return ErrorCode::kInvalidProducerEpoch;
  if (error->code == Code::kNoLeader) return coordinator_error(*error);
  return kafka_errors_of(error->code).transaction;
}

template <class Request>
wire::TransactionRequest step_for(TransactionAction action, const std::string& id,
                                  const Request& request) {
  return {action, id, request.producer_id, request.producer_epoch};
}

Task<Outcome<wire::TransactionAnswer>> start_step(Backend& backend, wire::TransactionRequest step) {
  return backend.call<wire::TransactionAnswer>(std::move(step),
                                               backend.now().plus_ms(kCoordinatorMs));
}

// A client waits for each response of its coordinator before it sends the next request.
void expect_end(const KafkaCall& call, const std::string& id, int64_t producer, int16_t epoch) {
  call.backend.late_requests().expect(
      sender_of(call, id, producer, epoch, kafka::EndTxnRequest::kApi.key), call.connection);
}

Task<ErrorCode> add_to_transaction(const KafkaCall& call, wire::TransactionRequest step) {
  expect_end(call, step.id, step.producer, step.epoch);
  auto task = start_step(call.backend, std::move(step));
  const auto outcome = co_await task;
  co_return transaction_error(outcome.error, call.client.version >= kFirstVersionWithFencedStep);
}

Task<Outcome<wire::DescribeTransactionsAnswer>> start_describe(Backend& backend, uint32_t partition,
                                                               const std::string& id,
                                                               uint32_t page) {
  return backend.call<wire::DescribeTransactionsAnswer>(
      wire::DescribeTransactionsRequest{partition, id, page},
      backend.now().plus_ms(kCoordinatorMs));
}

/// The request's filters are sorted.
bool is_listed(const kafka::ListTransactionsRequest& request, const wire::TransactionState& state,
               int64_t now_ms) {
  const auto passes = [](const auto& filter, const auto& value) {
    return filter.empty() || std::ranges::binary_search(filter, value);
  };
  return passes(request.states, std::string(name_of(state.phase))) &&
         passes(request.producer_ids, state.producer) &&
         (request.min_duration_ms < 0 || now_ms - state.started_ms > request.min_duration_ms);
}

}  // namespace

LateRequests::Sender sender_of(const KafkaCall& call, const std::string& name, int64_t producer,
                               int16_t epoch, int16_t api_key) {
  const CatalogTopic* topic = call.backend.catalog().topic_named(wire::kGroupsTopic);
  const auto logs = static_cast<uint32_t>(topic != nullptr ? topic->partitions.size() : 1);
  return {wire::partition_of_group(name, logs), call.backend.principal().name, producer, epoch,
          api_key};
}

Task<kafka::InitProducerIdResponse> init_transactions(const KafkaCall& call,
                                                      kafka::InitProducerIdRequest request) {
  constexpr int16_t kFirstVersionWithFenced = 4;
  wire::TransactionRequest step =
      step_for(TransactionAction::kInit, *request.transactional_id, request);
  step.timeout_ms = static_cast<uint32_t>(std::max(request.transaction_timeout_ms, 0));
  auto task = start_step(call.backend, std::move(step));
  const auto outcome = co_await task;
  co_return kafka::InitProducerIdResponse{
      0, transaction_error(outcome.error, call.client.version >= kFirstVersionWithFenced),
      outcome.answer.producer, outcome.answer.epoch};
}

// As in Kafka, it adds all partitions or none.
Task<kafka::AddPartitionsToTxnResponse> serve(const KafkaCall& call,
                                              kafka::AddPartitionsToTxnRequest request) {
  kafka::AddPartitionsToTxnResponse response;
  wire::TransactionRequest step =
      step_for(TransactionAction::kAdd, request.transactional_id, request);
  bool knows_all = true;
  for (const auto& [name, indexes] : request.topics) {
    const CatalogTopic* topic = call.backend.catalog().topic_named(translate_topic_name(name));
    response.topics.push_back({name});
    for (const int32_t index : indexes) {
      const bool exists =
          topic != nullptr && static_cast<uint32_t>(index) < topic->partitions.size();
      if (exists) step.partitions.push_back({topic->id, static_cast<uint32_t>(index)});
      response.topics.back().partitions.push_back(
          {index,
           exists ? ErrorCode::kOperationNotAttempted : ErrorCode::kUnknownTopicOrPartition});
      knows_all = knows_all && exists;
    }
  }
  if (!knows_all) co_return response;
  auto task = add_to_transaction(call, std::move(step));
  const ErrorCode error = co_await task;
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) partition.error = error;
  }
  co_return response;
}

Task<kafka::AddOffsetsToTxnResponse> serve(const KafkaCall& call,
                                           kafka::AddOffsetsToTxnRequest request) {
  wire::TransactionRequest step =
      step_for(TransactionAction::kAdd, request.transactional_id, request);
  step.groups.push_back(request.group);
  auto task = add_to_transaction(call, std::move(step));
  const ErrorCode error = co_await task;
  co_return kafka::AddOffsetsToTxnResponse{0, error};
}

Task<kafka::EndTxnResponse> serve(const KafkaCall& call, kafka::EndTxnRequest request) {
  constexpr int16_t kFirstVersionWithNewEpoch = 5;
  wire::TransactionRequest step =
      step_for(request.commits ? TransactionAction::kCommit : TransactionAction::kAbort,
               request.transactional_id, request);
  step.raises_epoch = call.client.version >= kFirstVersionWithNewEpoch;
  if (!step.raises_epoch &&
      !call.backend.late_requests().admit(
          sender_of(call, step.id, step.producer, step.epoch, kafka::EndTxnRequest::kApi.key),
          call.connection))
    co_return kafka::EndTxnResponse{0, ErrorCode::kCoordinatorLoadInProgress};
  auto task = start_step(call.backend, std::move(step));
  const auto outcome = co_await task;
  co_return kafka::EndTxnResponse{
      0, transaction_error(outcome.error, call.client.version >= kFirstVersionWithFencedStep),
      outcome.answer.producer, outcome.answer.epoch};
}

Task<kafka::DescribeTransactionsResponse> serve(const KafkaCall& call,
                                                kafka::DescribeTransactionsRequest request) {
  kafka::DescribeTransactionsResponse response;
  std::set<std::string> seen;
  for (const std::string& id : request.ids) {
    if (!seen.insert(id).second) continue;
    auto& described = response.transactions.emplace_back();
    described.id = id;
    described.error = ErrorCode::kInvalidRequest;
    if (id.empty()) continue;
    auto task = start_describe(call.backend, 0, id, 0);
    const auto outcome = co_await task;
    described.error = outcome.error ? transaction_error(outcome.error, true)
                                    : ErrorCode::kTransactionalIdNotFound;
    if (outcome.answer.transactions.empty()) continue;
    const wire::TransactionState& state = outcome.answer.transactions.front();
    described = {ErrorCode::kNone,
                 id,
                 name_of(state.phase),
                 static_cast<int32_t>(state.timeout_ms),
                 state.is_active() ? state.started_ms : -1,
                 state.producer,
                 state.epoch};
    for (const wire::TopicPartition& where : state.partitions) {
      const CatalogTopic* topic = call.backend.catalog().topic(where.topic);
      if (topic == nullptr) continue;
      if (described.topics.empty() || described.topics.back().name != topic->name)
        described.topics.push_back({topic->name});
      described.topics.back().partitions.push_back(static_cast<int32_t>(where.partition));
    }
  }
  co_return response;
}

// Each broker lists the IDs that it coordinates.
Task<kafka::ListTransactionsResponse> serve(const KafkaCall& call,
                                            kafka::ListTransactionsRequest request) {
  kafka::ListTransactionsResponse response;
  std::set<std::string> states = {"PrepareEpochFence"};
  for (uint8_t phase = 0; phase <= static_cast<uint8_t>(wire::TransactionPhase::kDead); ++phase)
    states.insert(name_of(static_cast<wire::TransactionPhase>(phase)));
  for (const std::string& state : request.states) {
    if (!states.contains(state)) response.unknown_states.push_back(state);
  }
  constexpr int kMaxPatternInstructions = 1000;
  constexpr size_t kMatchingPerTurn = 1'000'000;  // instructions times bytes
  constexpr int64_t kPatternMemory = 256 << 10;
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kPatternMemory);
  const std::string text = request.id_pattern.value_or("");
  const RE2 pattern(text.substr(0, kMaxPatternInstructions), options);
  if (text.size() > kMaxPatternInstructions || !pattern.ok() ||
      pattern.ProgramSize() > kMaxPatternInstructions)
    co_return kafka::ListTransactionsResponse{.error = ErrorCode::kInvalidRegularExpression};
  size_t work = 0;
  std::ranges::sort(request.states);
  std::ranges::sort(request.producer_ids);
  const CatalogTopic* topic = call.backend.catalog().topic_named(wire::kGroupsTopic);
  const size_t partitions = topic ? topic->partitions.size() : 0;
  for (uint32_t number = 0, page = 0; number < partitions;) {
    auto task = start_describe(call.backend, number, std::string(), page);
    const auto outcome = co_await task;
    if (outcome.error && coordinator_error(*outcome.error) != ErrorCode::kNotCoordinator)
      co_return kafka::ListTransactionsResponse{.error = ErrorCode::kCoordinatorLoadInProgress};
    for (const wire::TransactionState& state : outcome.answer.transactions) {
      work += text.empty() ? 0 : static_cast<size_t>(pattern.ProgramSize()) * state.id.size();
      if (work > kMatchingPerTurn) co_await call.backend.pause(call.backend.deadline_after(0));
      work %= kMatchingPerTurn;
      if (is_listed(request, state, call.backend.wall_ms()) &&
          (text.empty() || RE2::FullMatch(state.id, pattern)))
        response.transactions.push_back({state.id, state.producer, name_of(state.phase)});
    }
    page = outcome.answer.has_more ? page + 1 : 0;
    if (page == 0) ++number;
  }
  co_return response;
}

}  // namespace strandlog::broker

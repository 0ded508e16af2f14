// AdminCore: transactions.
#include <algorithm>

#include "base/version.h"
#include "client/admin/admin_core.h"
#include "client/lookup/coordinator.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

TransactionDescription describe_state(const wire::TransactionState& state) {
  return {state.id,
          name_of(state.phase),
          state.producer,
          state.epoch,
          milliseconds(state.timeout_ms),
          state.is_active() ? std::optional(state.started_ms) : std::nullopt,
          {},
          state.groups};
}

Error no_transactional_id(const std::string& id) {
  return public_error(strandlog::Code::kNotFound, "there is no transactional ID \"" + id + "\"");
}

}  // namespace

Result<std::vector<TransactionDescription>> AdminCore::list_transactions() {
  const auto states = list_transactional_ids(port_, timeouts_.request_ms);
  if (!states.ok()) return states.error();
  std::vector<TransactionDescription> all;
  for (const wire::TransactionState& state : *states) all.push_back(describe_state(state));
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  return all;
}

Result<TransactionDescription> AdminCore::describe_transaction(const std::string& id) {
  if (id.empty()) return no_transactional_id(id);
  const auto answer = ask_coordinator(port_, id, wire::DescribeTransactionsRequest{0, id},
                                      timeouts_.request_ms, false);
  if (!answer.ok() && answer.error().code != Code::kNotFound) return answer.error();
  const auto* found =
      answer.ok() ? std::get_if<wire::DescribeTransactionsAnswer>(&*answer) : nullptr;
  if (found == nullptr || found->transactions.empty()) return no_transactional_id(id);
  const auto topics = all_topics();
  if (!topics.ok()) return topics.error();
  TransactionDescription description = describe_state(found->transactions.front());
  for (const wire::TopicPartition& where : found->transactions.front().partitions) {
    const auto name = topics->names.find(where.topic);
    if (name != topics->names.end())
      description.partitions.push_back({name->second, static_cast<int32_t>(where.partition)});
  }
  std::sort(description.partitions.begin(), description.partitions.end());
  return description;
}

Result<void> AdminCore::abort_transaction(const std::string& id) {
  const wire::TransactionRequest request{wire::TransactionRequest::Action::kTerminate, id};
  const auto answer = ask_coordinator(port_, id, request, timeouts_.request_ms, false);
  if (answer.ok()) return {};
  const Code code = answer.error().code;
  return code == Code::kUnknownProducer || code == Code::kNotFound ? no_transactional_id(id)
                                                                   : answer.error();
}

Result<void> AdminCore::abort_transaction_in(const TopicPartition& where, int64_t producer_id) {
  const auto place = find_partition(where.topic, where.partition);
  if (!place.ok()) return place.error();
  if (place->leader.empty())
    return public_error(strandlog::Code::kNoLeader, "the partition has no leader now: retry");
  const auto known = metadata({});
  if (!known.ok()) return known.error();
  for (const auto& broker : known->brokers) {
    if (broker.address.client_address != place->leader || broker.software == wire::Software{} ||
        broker.software.supported_level >= kLevelSalvage)
      continue;
    return public_error(strandlog::Code::kUnsupported,
                        "the partition's leader would not check whether the transaction is live: "
                        "use the `strandlog` command of its version");
  }
  const wire::WriteMarkersRequest request{.producer = producer_id, .partitions = {place->where}};
  const auto answer = body_of<wire::ProduceAnswer>(
      port_.call(place->leader, request, timeouts_.request_ms), place->leader);
  if (!answer.ok()) return answer.error();
  for (const auto& item : answer->items) {
    if (item.error) return public_error(*item.error, place->leader);
  }
  return {};
}

}  // namespace strandlog::client

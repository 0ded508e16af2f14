// Router: the one way from a broker's own code to the leaders of partitions.
#pragma once

#include <memory>
#include <set>
#include <span>

#include "broker/common/async.h"
#include "broker/common/internal_client.h"
#include "broker/common/partition_items.h"
#include "broker/common/scheduler.h"
#include "broker/view/partition_locator.h"

namespace strandlog::broker {

struct RouteLimits {
  int64_t timeout_ms = 5000;  ///< of all attempts together
  int64_t retry_ms = 0;       ///< no attempt begins later
  /// Otherwise, it is retried only after an error which shows that it had no effect.
  bool is_repeatable = true;
  size_t batch = 1024;  ///< partitions in one request
};

/// The controller leads kCatalogPartition, and a coordinator a partition of __groups. Each request
/// passes the Dispatcher of its broker with the router's principal, which is the broker unless as()
/// has named another. A router is cheap to copy, and must outlive its tasks.
class Router {
 public:
  using Call = InternalClient::Call;
  using Response = InternalClient::Response;
  using Brokers = std::set<BrokerId>;
  static constexpr int64_t kPauseMs = 10;  ///< before the first retry; it doubles up to 100 ms

  Router(const Turn& turn, const PartitionLocator& locator, InternalClient& client,
         Scheduler& scheduler)
      : turn_(&turn), locator_(&locator), client_(&client), scheduler_(&scheduler) {}

  /// A broker that times out is added to `silent`, if that is given, and is not asked again.
  Router as(Principal principal, std::shared_ptr<Brokers> silent = {}) const;
  /// For a service that must choose when its coroutines resume.
  Router on(Scheduler& scheduler) const;

  const Catalog& catalog() const { return locator_->catalog(); }
  Time now() const { return turn_->now; }
  /// Of a group, a queue or a transactional ID. kNotFound while there is no __groups.
  Result<wire::TopicPartition> groups_partition(const std::string& name) const;

  /// Sends each item of the request to its leader. Returns one item for each, in their order, and
  /// each with its own error. All batches of an attempt are in flight together.
  template <class Answer, class Request>
  Task<ItemsOf<Answer>> ask_leaders(Request request, RouteLimits limits) const;
  /// If the response has one item, that item's error also causes retries.
  Task<Response> call_leader(wire::TopicPartition where, Call call, RouteLimits limits = {}) const;
  Task<Response> call_coordinator(const std::string& name, wire::RequestBody body,
                                  RouteLimits limits = {}) const;
  /// One attempt, for code that is no coroutine. After an error, `done` never runs.
  Result<void> send_to_leader(const wire::TopicPartition& where, Call call,
                              InternalClient::Callback done) const;
  /// One attempt, to the broker that the call names.
  Task<Response> call_broker(Call call) const;

  /// A quorum read: returns an index that covers all catalog changes that were committed before the
  /// call.
  Async<Index> read_catalog_index(RouteLimits limits = {}) const;
  /// Waits until this broker has applied the index. kTimeout.
  Async<> wait_for_catalog(Index index, int64_t timeout_ms) const;
  /// Waits a moment before a retry. False, at once, if the deadline has passed.
  Task<bool> pause(Time deadline, int64_t ms = kPauseMs) const;

 private:
  using Failure = std::optional<wire::WireError>;
  using Places = std::span<const size_t>;
  /// Keeps what `response` has at `position` for the partition at `place`.
  using Take = std::function<Failure(size_t place, size_t position, Response& response)>;

  Result<BrokerId> find_leader(const wire::TopicPartition& where) const;
  Task<std::vector<Failure>> route(std::vector<wire::TopicPartition> partitions, RouteLimits limits,
                                   std::function<Call(Places)> build, Take take) const;
  Task<std::vector<Failure>> route_one(const wire::TopicPartition& where, const Call& call,
                                       RouteLimits limits, std::optional<Response>& last) const;

  const Turn* turn_;
  const PartitionLocator* locator_;
  InternalClient* client_;
  Scheduler* scheduler_;
  Principal principal_ = Principal::broker();
  std::shared_ptr<Brokers> silent_;
};

inline wire::WireError to_wire_error(const Error& error) {
  return {error.code, error.text, {}, {}};
}
inline Error to_error(const wire::WireError& error) { return {error.code, error.text}; }

template <class Answer>
Result<Answer> answer_in(Router::Response response) {
  if (response.error) return to_error(*response.error);
  if (auto* answer = std::get_if<Answer>(&response.answer)) return std::move(*answer);
  return Error{Code::kInternal, "a response does not fit its request"};
}
template <class Answer>
Async<Answer> answer_of(Task<Router::Response> call) {
  co_return answer_in<Answer>(co_await call);
}

template <class Answer, class Request>
Task<ItemsOf<Answer>> Router::ask_leaders(Request request, RouteLimits limits) const {
  const auto asked = std::exchange(items_of(request), {});
  ItemsOf<Answer> results(asked.size());
  std::vector<wire::TopicPartition> partitions;
  for (size_t i = 0; i < asked.size(); ++i) {
    if constexpr (std::is_same_v<const decltype(results), decltype(asked)>) results[i] = asked[i];
    partitions.push_back(results[i].where = where_of_item(asked[i]));
  }
  const auto build = [&](Places places) {
    Request part = request;
    for (const size_t place : places) items_of(part).push_back(asked[place]);
    return Call{{}, std::move(part)};
  };
  const auto take = [&](size_t place, size_t position, Response& response) -> Failure {
    auto* answer = std::get_if<Answer>(&response.answer);
    if (!answer || position >= items_of(*answer).size() ||
        items_of(*answer)[position].where != results[place].where)
      return to_wire_error({Code::kInternal, "a leader's response does not fit the request"});
    results[place] = std::move(items_of(*answer)[position]);
    return error_of_item(results[place]);
  };
  auto routing = route(std::move(partitions), limits, build, take);
  const std::vector<Failure> failures = co_await routing;
  for (size_t i = 0; i < results.size(); ++i) set_item_error(results[i], failures[i]);
  co_return results;
}

}  // namespace strandlog::broker

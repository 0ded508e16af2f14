// ClusterReader: how the HTTP handlers run operations and requests, as blocking calls.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/http/gateway.h"

namespace strandlog::http {

using Metadata = wire::MetadataAnswer;
using BrokerReply = broker::Router::Response;
using PartitionDetails = std::map<wire::TopicPartition, wire::DescribePartitionsAnswer::Item>;

/// A partition, and the offset from which its records are counted.
using CountFrom = std::pair<wire::TopicPartition, Offset>;
using RecordCounts = std::map<CountFrom, wire::CountRecordsAnswer::Item>;

/// The leaders of partitions of __groups.
using Coordinators = std::map<wire::TopicPartition, BrokerId>;

struct GroupDetails {
  struct Position {
    std::string topic;
    uint32_t partition = 0;
    std::optional<uint64_t> committed;
    std::optional<uint64_t> end;  ///< nothing: the leader did not respond
    uint64_t lag = 0;             ///< records that are still in the log
    std::string member;
    uint64_t oldest_unread_ms = 0;  ///< 0: none, or not known
    std::optional<uint64_t> expired;
  };
  wire::GroupState state;
  BrokerId coordinator;
  std::vector<Position> positions;
};

/// For one HTTP request. Each request to a broker has its own timeout. A broker that has not
/// responded once is not asked again.
class ClusterReader {
 public:
  /// Of groups() in all. Those with members come first, and then the most recently used.
  static constexpr size_t kMaxGroups = 10'000;

  static constexpr std::chrono::milliseconds kLeaderWait{1000};
  static constexpr size_t kPartitionsPerStep = 1024;  ///< limits what one task costs an event loop

  ClusterReader(Gateway& gateway, std::chrono::milliseconds timeout,
                broker::Principal principal = broker::Principal::broker(),
                std::chrono::milliseconds leader_wait = kLeaderWait)
      : gateway_(gateway),
        limits_{timeout.count(), leader_wait.count()},
        principal_(std::move(principal)) {}

  /// Runs `start(router, limits)`, which calls a coroutine, on the event loop with the caller's
  /// rights. `start` must capture by value.
  template <class T, class Start>
  Result<T> run(Start start) {
    const auto result = std::make_shared<std::optional<Result<T>>>();
    const auto begin = [&](const broker::Router& router) {
      const auto inputs = std::make_shared<std::pair<Start, broker::Router>>(
          std::move(start), router.as(principal_, silent_));
      return keep_result(inputs->first(inputs->second, limits_), inputs, result);
    };
    TRY(gateway_.run_operation(begin, std::chrono::milliseconds(limits_.timeout_ms)));
    return std::move(**result);
  }

  /// Asks this broker.
  template <class Answer>
  Result<Answer> call(wire::RequestBody request) {
    return broker::answer_in<Answer>(std::move(call_all({BrokerId{}}, std::move(request)).front()));
  }
  /// Without `waits`, it does not wait for a new leader.
  template <class Answer>
  Result<Answer> ask_leader(const wire::TopicPartition& where, wire::RequestBody request,
                            bool waits = true, std::vector<Bytes>* records = nullptr) {
    ASSIGN(BrokerReply response, call_leader(where, std::move(request), waits));
    if (records) *records = std::move(response.records);
    return broker::answer_in<Answer>(std::move(response));
  }
  /// Router::ask_leaders(), in steps.
  template <class Answer, class Request>
  broker::ItemsOf<Answer> ask_leaders(Request request, bool waits,
                                      size_t step = kPartitionsPerStep);
  /// See broker::change_catalog().
  Result<void> change_catalog(wire::RequestBody request);
  /// Sends the request to every reachable broker at once.
  std::map<BrokerId, BrokerReply> call_brokers(const Metadata& metadata,
                                               const wire::RequestBody& request);

  /// For what is read from gateway() without a request. kDenied, with an audit event.
  Result<void> require(const broker::Access& access);
  Gateway& gateway() { return gateway_; }

  /// The brokers, and no topics.
  Result<Metadata> brokers() { return call<Metadata>(wire::MetadataRequest{}); }
  /// The brokers and all topics, including the catalog.
  Result<Metadata> everything();
  /// The brokers and this one topic. kNotFound if it does not exist.
  Result<Metadata> topic(const std::string& name);
  /// Asks the leaders. Partitions whose leader does not respond are missing from the result.
  PartitionDetails describe(std::vector<wire::TopicPartition> partitions, bool waits = false);
  /// The same for the numbers of records.
  RecordCounts count(const std::set<CountFrom>& wanted, bool finds_ages = false);
  /// The groups of these coordinators. `is_complete` becomes false if some are missing.
  Result<std::vector<GroupDetails>> groups(const Coordinators& coordinators, bool& is_complete,
                                           bool finds_ages = false);
  /// Empty before the first group.
  Result<Coordinators> coordinators();
  /// kNotFound if it has neither members nor offsets.
  Result<GroupDetails> group(const std::string& name);

 private:
  /// `inputs` is what the operation refers to.
  template <class T, class Value>
  static broker::Async<> keep_result(broker::Task<Value> started,
                                     [[maybe_unused]] std::shared_ptr<void> inputs,
                                     std::shared_ptr<std::optional<Result<T>>> result) {
    auto operation = std::move(started);  // so that it ends before `inputs`
    auto value = co_await operation;
    result->emplace(std::move(value));
    co_return {};
  }
  std::vector<BrokerReply> call_all(std::vector<BrokerId> brokers, wire::RequestBody request);
  Result<BrokerReply> call_leader(const wire::TopicPartition& where, wire::RequestBody request,
                                  bool waits);
  Result<void> read_groups(const Coordinators::value_type& coordinator,
                           const std::vector<std::string>& names,
                           std::vector<GroupDetails>& groups);
  Result<void> add_positions(std::vector<GroupDetails>& groups, bool finds_ages);

  Gateway& gateway_;
  broker::RouteLimits limits_;
  broker::Principal principal_;
  /// Only the event loop uses it.
  std::shared_ptr<broker::Router::Brokers> silent_ = std::make_shared<broker::Router::Brokers>();
};

template <class Answer, class Request>
broker::ItemsOf<Answer> ClusterReader::ask_leaders(Request request, bool waits, size_t step) {
  const auto asked = std::exchange(request.items, {});
  broker::ItemsOf<Answer> all;
  for (auto next = asked.begin(); next != asked.end(); next += std::ssize(request.items)) {
    request.items.assign(next, next + std::min(static_cast<ptrdiff_t>(step), asked.end() - next));
    auto items = run<broker::ItemsOf<Answer>>(
        [request, waits](const broker::Router& router, broker::RouteLimits limits) {
          if (!waits) limits.retry_ms = 0;
          return router.ask_leaders<Answer>(request, limits);
        });
    if (!items.ok()) {
      all.emplace_back().error = broker::to_wire_error(items.error());
      all.resize(asked.size(), all.back());
      break;
    }
    waits = waits && std::ranges::none_of(*items, [](const auto& item) {
              return item.error.has_value();
            });  // it waits once
    std::ranges::move(*items, std::back_inserter(all));
  }
  return all;
}

/// The only item of a response, unless it has an error.
template <class Answer>
Result<typename Answer::Item> only_item(const Result<Answer>& answer) {
  if (!answer.ok()) return answer.error();
  const auto& item = answer->items.at(0);
  if (item.error) return Error{item.error->code, item.error->text};
  return item;
}

bool is_alive(const Metadata& metadata, BrokerId broker);
/// A replica is missing or not in sync.
size_t in_sync_count(const Metadata& metadata, const Metadata::Partition& partition);
bool is_under_replicated(const Metadata& metadata, const Metadata::Partition& partition);

}  // namespace strandlog::http

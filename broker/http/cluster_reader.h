// ClusterReader: the requests that the HTTP handlers send to the cluster, as blocking calls.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/http/gateway.h"

namespace strandlog::http {

using Metadata = wire::MetadataAnswer;
using PartitionDetails = std::map<wire::TopicPartition, wire::DescribePartitionsAnswer::Item>;

/// A partition, and the offset from which its records are counted.
using CountFrom = std::pair<wire::TopicPartition, Offset>;
using RecordCounts = std::map<CountFrom, wire::CountRecordsAnswer::Item>;

struct GroupDetails {
  struct Position {
    std::string topic;
    uint32_t partition = 0;
    std::optional<uint64_t> committed;
    std::optional<uint64_t> end;  ///< nothing: the leader did not respond
    uint64_t lag = 0;             ///< records that are still in the log
    std::string member;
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

  ClusterReader(Gateway& gateway, std::chrono::milliseconds timeout,
                broker::Principal principal = broker::Principal::broker())
      : gateway_(gateway), timeout_(timeout), principal_(std::move(principal)) {}

  template <class Answer>
  Result<Answer> call(BrokerId broker, wire::RequestBody request,
                      std::vector<Bytes>* records = nullptr, std::vector<Bytes> frames = {}) {
    Gateway::Reply reply =
        std::move(call_all({{broker, std::move(request), std::move(frames)}}).front());
    if (reply.error) return Error{reply.error->code, reply.error->text};
    if (records) *records = std::move(reply.records);
    if (auto* answer = std::get_if<Answer>(&reply.answer)) return std::move(*answer);
    return Error{Code::kInternal, "the response has another type"};
  }
  /// Sends it to the controller, and waits up to the timeout until this broker has applied it.
  Result<void> change_catalog(wire::RequestBody request);
  /// Sends the request to every reachable broker at once.
  std::map<BrokerId, Gateway::Reply> call_brokers(const Metadata& metadata,
                                                  const wire::RequestBody& request);

  /// Pauses before a retry, while a leadership moves. False from a second after the first pause.
  bool wait_for_leader();

  /// For what is read from gateway() without a request. kDenied, with an audit event.
  Result<void> require(const broker::Access& access);
  Gateway& gateway() { return gateway_; }

  /// The brokers, and no topics.
  Result<Metadata> brokers() { return call<Metadata>({}, wire::MetadataRequest{}); }
  /// The brokers and all topics, including the catalog.
  Result<Metadata> everything();
  /// The brokers and this one topic. kNotFound if it does not exist.
  Result<Metadata> topic(const std::string& name);
  /// Asks the leaders. Partitions whose leader does not respond are missing from the result.
  PartitionDetails describe(const std::vector<std::pair<BrokerId, wire::TopicPartition>>& led);
  /// The same for the numbers of records.
  RecordCounts count(const std::map<CountFrom, BrokerId>& led);
  /// The groups of these partitions of __groups, by partition with its leader. `is_complete`
  /// becomes false if some are missing.
  Result<std::vector<GroupDetails>> groups(const std::map<uint32_t, BrokerId>& coordinators,
                                           bool& is_complete);
  /// The leaders of __groups by partition; empty before the first group.
  Result<std::map<uint32_t, BrokerId>> coordinators();
  /// kNotFound if it has neither members nor offsets.
  Result<GroupDetails> group(const std::string& name);

 private:
  std::vector<Gateway::Reply> call_all(std::vector<Gateway::Call> calls);
  Result<void> read_groups(BrokerId coordinator, uint32_t partition,
                           const std::vector<std::string>& names,
                           std::vector<GroupDetails>& groups);
  Result<void> add_positions(std::vector<GroupDetails>& groups);

  Gateway& gateway_;
  std::chrono::milliseconds timeout_;
  broker::Principal principal_;
  std::vector<BrokerId> silent_;
  std::optional<Gateway::Clock::time_point> retries_until_;
};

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
bool is_under_replicated(const Metadata& metadata, const Metadata::Partition& partition);

}  // namespace strandlog::http

// StartFinder: finds where a group's member begins in the partitions that it is given.
#pragma once

#include "client/consumer/group_core.h"
#include "client/rpc/core_part.h"
#include "strandlog/consumer.h"

namespace strandlog::client {

struct FoundStart {
  std::optional<int64_t> committed;
  bool has_expired = false;  ///< the group once had an offset there
  size_t topic_partitions = 0;
  std::optional<Ends> ends = {};  ///< if auto.offset.reset needs them
};

struct FoundStarts {
  std::map<TopicPartition, FoundStart> starts;
  std::optional<Error> trouble;  ///< why others are late; it keeps trying
};

/// It asks the coordinator, and then the leaders of partitions without an offset. It reports all
/// partitions together, unless some take longer than half a second.
class StartFinder : public CorePart {
 public:
  using Report = std::function<void(FoundStarts)>;

  StartFinder(RequestTable& requests, Router& router, GroupCore& group,
              const ConsumerConfig& config, int64_t request_timeout_ms)
      : requests_(requests),
        router_(router),
        group_(group),
        config_(config),
        request_timeout_ms_(request_timeout_ms) {}
  ~StartFinder() override { cancel(); }

  /// Replaces the previous search.
  void find(Time now, std::set<TopicPartition> partitions, Report report);
  void turn(Time now) override;
  Time next_deadline() const override;

 private:
  using Asked = std::map<wire::TopicPartition, TopicPartition>;

  bool is_searching() const { return !without_offset_.empty() || !without_ends_.empty(); }
  void cancel();
  std::optional<wire::TopicPartition> resolve(const TopicPartition& where);
  void ask_for_offsets(Time now);
  void take_offsets(const Asked& asked, const wire::DescribeGroupsAnswer& answer);
  void ask_for_ends(Time now);
  void take_ends(const std::string& address, const Asked& asked, const Reply& reply);
  Error describe_delay() const;

  RequestTable& requests_;
  Router& router_;
  GroupCore& group_;
  const ConsumerConfig& config_;
  int64_t request_timeout_ms_;
  Report report_;
  std::set<TopicPartition> without_offset_;
  std::map<TopicPartition, FoundStart> without_ends_, found_;
  uint64_t offsets_request_ = 0;
  std::map<std::string, uint64_t> ends_requests_;  ///< by leader
  bool awaits_transactions_ = false;
  std::optional<Error> last_error_;
  Backoff backoff_;
  Time now_, ask_at_, report_at_, complain_at_;
};

}  // namespace strandlog::client

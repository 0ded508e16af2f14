// QueueCoordinator: knows the members of queues, and creates and deletes queues in the catalog.
#pragma once

#include <deque>
#include <memory>

#include "broker/coordinator/coordinator_logs.h"
#include "broker/coordinator/queue_group.h"

namespace strandlog::broker {

/// It runs where a consumer group of the same name would, but writes nothing to __groups. Members
/// join a new coordinator again.
class QueueCoordinator {
 public:
  QueueCoordinator(const ShardContext& context, CoordinatorLogs& logs)
      : context_(context), logs_(logs) {}

  void handle(const ReplyTo& to, const wire::QueueHeartbeatRequest& request);
  void handle(const ReplyTo& to, const wire::AlterQueueRequest& request, uint32_t deadline_ms);
  void handle(const ReplyTo& to, const wire::DescribeQueuesRequest& request);
  void tick();

 private:
  /// Commands for the controller, which are sent one after the other.
  struct Change {
    std::deque<wire::ChangeConfigs> commands;
    Time deadline;
    std::optional<ReplyTo> to = {};  ///< nothing: it adds the members' topics
    bool is_sent = false;
    uint64_t catalog_index = 0;
    std::optional<wire::WireError> error = {};
  };
  struct Live {
    QueueGroup group;
    Index planned_at;  ///< in the catalog
    std::shared_ptr<Change> change;
    std::optional<wire::WireError> refusal;  ///< of the members' topics
  };

  /// Responds with the error if the result is empty.
  std::optional<CoordinatorLogs::Led> locate(const ReplyTo& to, const std::string& queue);
  Result<void> check_may_create(const CoordinatorLogs::Led& led, const std::string& queue) const;
  Result<void> check_is_idle(const CoordinatorLogs::Led& led, const std::string& queue) const;
  Result<wire::QueueHeartbeatAnswer> heartbeat(const CoordinatorLogs::Led& led,
                                               const wire::QueueHeartbeatRequest& request,
                                               const std::string& host);
  Result<void> check_is_fixed(const wire::QueueHeartbeatRequest& request) const;
  void plan(const std::string& queue, Live& live);
  void follow_new_topics();
  Result<std::deque<wire::ChangeConfigs>> commands_for(
      const CoordinatorLogs::Led& led, const wire::AlterQueueRequest& request) const;
  void advance_change(Live& live);
  wire::DescribeQueuesAnswer::Queue describe(const std::string& queue, bool has_details) const;

  const ShardContext context_;
  CoordinatorLogs& logs_;
  std::map<std::string, Live> live_;
  Time next_expiry_;
  Index followed_;  ///< in the catalog
};

}  // namespace strandlog::broker

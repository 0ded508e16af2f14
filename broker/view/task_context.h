// TaskContext: how the coroutines of a background service wait, and make requests.
#pragma once

#include <list>

#include "broker/common/async.h"
#include "broker/common/scheduler.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

struct TaskContext : ShardContext {
  explicit TaskContext(const ShardContext& context) : ShardContext(context) {
    router = router.on(scheduler);
  }

  /// Null unless the replica leads in this term.
  Replica* led(Uid uid, Term term) const;
  /// Null unless this broker is the controller, and has applied all that is committed.
  const Replica* led_catalog() const;
  /// kBusy passes by itself, and kDiskFull may not.
  Result<void> room_to_append(const Replica& leader, uint64_t bytes) const;

  /// kTimeout. Deadlines are noticed within a tick.
  Async<> until(std::function<bool()> condition, Time deadline = Time{INT64_MAX});
  /// Always until a later turn.
  Async<> pause(int64_t ms);

  /// By default to this broker. So a deposed controller changes nothing in the catalog.
  Async<wire::AnswerBody> call(wire::RequestBody body, BrokerId broker = {});
  /// Fails unless a majority confirms that this broker leads them.
  Async<> confirm_leaderships(std::vector<wire::TopicPartition> partitions);
  /// One attempt, to the coordinator of a group or queue.
  Async<wire::AnswerBody> call_coordinator(std::string name, wire::RequestBody body);
  /// Like call(), for a request with its own deadline or with records in its response.
  Async<InternalClient::Response> exchange(InternalClient::Call request);

  Scheduler scheduler;
};

/// A request that a coroutine serves.
struct Serving {
  ReplyTo to;
  Async<wire::AnswerBody> task;

  /// Responds to those that are done, and removes them.
  static void respond(std::list<Serving>& all);
};

}  // namespace strandlog::broker

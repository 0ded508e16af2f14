// CoordinatorLogs: the replicas of __groups on this broker, for the coordinators that use them.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordinator/group_log.h"
#include "broker/coordinator/unapplied_commands.h"
#include "broker/view/log_shortener.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// A coordinator finds the log of a name, reads its table, and proposes commands. It keeps whatever
/// is not in the log by replica and term, and observes this class to learn when that ends.
class CoordinatorLogs {
 public:
  /// A log that this broker leads and has loaded. The pointers are valid until the next tick(), or
  /// until the replica is closed.
  struct Led {
    Replica* replica = nullptr;
    const GroupLog* log = nullptr;
    Uid uid;
    Term term;
    const TransactionRows* transactions = nullptr;
  };

  class Observer {
   public:
    virtual ~Observer() = default;
    /// On every replica, for each entry. `refused` are the partitions of a commit that did not
    /// count. It runs inside the log, so it must neither propose nor call find().
    virtual void on_applied(Uid uid, Index index, const wire::groups::Command& command,
                            const std::vector<wire::TopicPartition>& refused) = 0;
    /// After a run of entries. It may propose.
    virtual void on_advanced(Uid uid) = 0;
    /// Proposals that were not applied yet may or may not be.
    virtual void on_lost_leadership(Uid uid) = 0;
    /// The replica is gone. on_lost_leadership() has just run.
    virtual void on_dropped(Uid uid) = 0;
  };

  explicit CoordinatorLogs(const ShardContext& context) : context_(context) {}
  CoordinatorLogs(const CoordinatorLogs&) = delete;
  CoordinatorLogs& operator=(const CoordinatorLogs&) = delete;

  /// `observer` must exist for as long as this object gets events.
  void add_observer(Observer& observer) { observers_.push_back(&observer); }

  /// The log of a group or transactional ID, or by its partition number. Without one, `error` is
  /// kInvalidArgument for a bad name, and otherwise tells the client where or when to retry.
  std::optional<Led> find(const std::string& name, wire::WireError& error);
  std::optional<Led> find(uint32_t number, wire::WireError& error);
  std::optional<Led> led(Uid uid) const;
  std::vector<Led> all_led() const;
  /// Those three omit a log until its forced recovery has brought back what it can. This does not.
  std::optional<Led> led_in_recovery(Replica& replica);
  /// As far as this replica, which need not lead, knows its log to be committed.
  const GroupLog& applied_log(const Replica& replica);
  /// Null if this broker has no such log. It may be a follower's.
  const GroupLog* log_of(Uid uid) const;

  /// A snapshot is being written, so propose() returns kBusy. That takes milliseconds for most
  /// logs.
  bool is_paused(Uid uid) const;
  /// If the log of `name` is paused, copies the request, passes it to `owner.handle` after the
  /// pause, and returns true. `bytes` is the size of the request. At 32 MiB of requests, it returns
  /// false.
  template <class Owner, class... Arguments>
  bool defer(const std::string& name, size_t bytes, Owner& owner, const Arguments&... arguments) {
    const bool waits = reserve_deferral(name, bytes);
    if (waits) deferred_.emplace_back([&owner, arguments...] { owner.handle(arguments...); });
    return waits;
  }

  /// Requires that `replica` leads. After an error, nothing was appended.
  Result<Index> propose(Replica& replica, wire::groups::Command command);
  /// Like propose(). `done` runs once, unless the result is an error: with true when the command is
  /// applied, or with false when the leadership ends first. It must not call this object.
  Result<void> append(const Led& led, const wire::groups::Command& command,
                      std::function<void(bool)> done);

  /// A replica's commit or durable index has moved. Those of other topics are ignored.
  void advanced(const Replica& replica);
  void on_read(const store::ReadDone& event);
  void lost_leadership(Uid uid);
  /// Saves tables, takes snapshots, and drops the logs of replicas that are gone.
  void tick();

 private:
  struct Partition {
    std::unique_ptr<GroupLog> log;
    std::map<Index, std::function<void(bool)>> appended;
    std::optional<LogShortener> shortener;  ///< while this replica leads
    UnappliedCommands unapplied;            ///< likewise
  };

  GroupLog& open(const Replica& replica);
  bool awaits_recovery(const Replica& replica) const;
  Result<EntryHeader> append_entry(Replica& leader, uint32_t offsets, ByteView body);
  bool reserve_deferral(const std::string& name, size_t bytes);
  LogShortener::Source snapshot_source(const GroupLog& log);
  void shorten(Uid uid);
  void on_applied(Uid uid, Index index, const wire::groups::Command& command,
                  const std::vector<wire::TopicPartition>& refused);

  const ShardContext context_;
  std::vector<Observer*> observers_;
  std::map<Uid, Partition> partitions_;
  Time next_tick_;
  std::optional<Uid>
      shortening_;  ///< one log at a time, because each counts on the same free space
  std::vector<std::function<void()>> deferred_;
  size_t deferred_bytes_ = 0;
};

}  // namespace strandlog::broker

// QueuePartition: the queues of one partition, during one term of its leader.
#pragma once

#include "broker/queue/queue_reader.h"

namespace strandlog::broker {

/// Each method requires that `replica` still leads in term().
class QueuePartition {
 public:
  QueuePartition(QueueContext& context, const Replica& replica);
  ~QueuePartition();
  QueuePartition(const QueuePartition&) = delete;
  QueuePartition& operator=(const QueuePartition&) = delete;

  const store::ReplicaSpec& spec() const { return spec_; }
  Term term() const { return term_; }
  /// No other has it. A leader can open its partition again within one term.
  uint64_t opening() const { return opening_; }
  bool is_loaded() const { return is_loaded_; }
  QueueLog& log() { return log_; }
  const std::map<std::string, QueueReader>& readers() const { return readers_; }
  /// Why changes cannot be appended now.
  const std::optional<Error>& blocked() const { return blocked_; }

  /// Null if the queue has no state here.
  QueueReader* find(const std::string& queue);
  /// The state that the queue's index follows, if this leader may change its schedule.
  const DeliveryState* indexed_state(const std::string& queue) const;
  /// Gives the queue its start offset if it has none. After an error, a later call may succeed:
  /// kBusy while the state is loaded, and kNotFound until this broker's catalog has the queue.
  Result<QueueReader*> open(const Replica& replica, const std::string& queue,
                            uint64_t catalog_index);
  /// Requires an open queue. Replaces its reader.
  QueueReader& reset(const Replica& replica, const std::string& queue, Offset start);
  /// The same with a whole state. Somebody else may have delivered the jobs below `inherited_end`.
  QueueReader& replace(const Replica& replica, const std::string& queue, QueueLog::Loaded&& loaded,
                       Offset inherited_end);

  /// Follows the log, the catalog and the time.
  void advance(const Replica& replica);
  /// Appends the changes, and starts the barrier.
  void flush(Replica& replica);
  /// Before a transfer of the leadership: stores the locks that are too young to be stored yet.
  void hand_over(Replica& replica);
  /// Call it before the partition is destroyed, unless the broker is stopping.
  void release_holds();
  /// Appends what the queues need of the entries up to `last`, which a trim will delete. kBusy: it
  /// continues in the background, and a later call succeeds.
  Result<void> keep_state(Replica& replica, Index last);
  /// Of a window that has changed since the last call.
  std::optional<std::string> find_broken_invariant();
  /// When advance() has work even if nothing happens. It is looked at once per tick.
  Time next_deadline() const { return next_deadline_; }

 private:
  bool load(const Replica& replica);
  void follow_catalog();
  QueueReader& create(const Replica& replica, const std::string& queue, Index id, Offset start);
  std::optional<Offset> offset_at_age(const std::string& queue, int64_t age_ms);
  void open_subscriptions(const Replica& replica);
  void update_hold(const std::string& queue, const QueueReader& reader);
  void release_hold(const std::string& queue);
  PageEntries::States states();
  /// One step. True if a whole update can follow.
  Result<bool> write_pages(Replica& replica);
  /// The changes, or a snapshot. With `is_urgent`, even if the disks are full.
  Result<void> append(Replica& replica, bool is_snapshot, bool is_urgent);
  void set_deadline(Time deadline);

  QueueContext& context_;
  const store::ReplicaSpec spec_;
  const Term term_;
  const uint64_t opening_;
  QueueLog log_;
  bool is_loaded_ = false;
  bool is_checked_ = false;
  bool is_snapshotting_ = false;  ///< its pages are being written
  bool holds_up_trim_ = false;    ///< that snapshot does
  Index followed_;  ///< in the catalog
  Index last_known_id_;  ///< a later subscription is not in the catalog yet
  std::map<std::string, QueueReader> readers_;
  std::map<std::string, PendingCall> time_lookups_;
  std::map<std::string, Offset> holds_;  ///< by queue, as the trim gate has them
  std::optional<Error> blocked_;
  Time handing_over_until_;
  Time next_deadline_;  ///< also in QueueContext::deadlines
};

/// The partitions with queues that this broker leads.
class QueuePartitions {
 public:
  struct Led {
    Replica* replica = nullptr;
    QueuePartition* queues = nullptr;  ///< null: this broker does not lead it
  };

  explicit QueuePartitions(QueueContext& context) : context_(context) {}

  /// Drops what is left of an earlier term.
  Led find(Uid uid);
  /// Requires a leader.
  Led open(Replica& replica);
  /// For a request. The partition is up to date. A caller that changes it must mark it.
  Led open(const wire::TopicPartition& where, std::optional<wire::WireError>& error);
  /// After a failure of the PageCache: drops all that is in memory, as a change of leader would.
  void open_again();
  std::map<Uid, QueuePartition>& all() { return partitions_; }

 private:
  QueueContext& context_;
  std::map<Uid, QueuePartition> partitions_;
};

inline Error queues_are_loading() {
  return {Code::kBusy, "the partition's leader is loading its queues: retry"};
}

inline wire::WireError queue_error(const Error& error) { return {error.code, error.text, {}, {}}; }

}  // namespace strandlog::broker

// JobIndexes: keeps the indexes of parked jobs up to date, on leaders and on followers.
#pragma once

#include "broker/log/entry_sizes.h"
#include "broker/queue/committed_states.h"
#include "broker/queue/job_index.h"
#include "broker/queue/record_read.h"

namespace strandlog::broker {

/// A follower reads the records that the committed schedule covers, so it can deliver soon after an
/// election. A leader adds jobs as it parks them, and reads only what its index lacks. Queues that
/// have no parked jobs cost a follower no read of records.
class JobIndexes {
 public:
  /// The state with which this broker leads the queue, or null.
  using LedState = std::function<const DeliveryState*(const std::string& queue)>;

  /// Finds the saved indexes. Waits for the disk.
  JobIndexes(QueueContext& context, EntrySizes& sizes);

  /// For a leader. The index is kept for as long as the caller holds it.
  std::shared_ptr<JobIndex> open(Uid uid, const std::string& queue);
  uint64_t new_id();
  /// How many jobs an index may keep in memory.
  size_t unsaved_limit() const;

  void on_commit(const Replica& replica);
  /// False if the read is another's.
  bool on_read(Uid uid, const store::ReadDone& event);
  /// Marks the partitions whose turn has come as changed.
  void tick();
  /// Call it for each partition that has changed.
  void advance(Uid uid, const LedState& led_state);

 private:
  struct Indexed {
    std::shared_ptr<JobIndex> index;
    std::unique_ptr<RecordRead> read = {};
    uint64_t read_for = 0;  ///< the ID of the schedule
    Time read_again = {};
  };
  struct Partition {
    explicit Partition(QueueContext& context) : states(context), unsaved(context.unsaved_jobs) {}
    CommittedStates states;
    std::map<std::string, Indexed> queues;
    Time next_follow, next_save;
    bool has_news = true;
    bool is_current = false;  ///< `states` has every entry up to `followed_to`
    Index followed_to;
    UsageShare unsaved;
  };

  Partition& partition_of(Uid uid) { return partitions_.try_emplace(uid, context_).first->second; }
  Indexed& indexed(Uid uid, const std::string& queue);
  bool is_subscribed(const Replica& replica, const std::string& queue, Index id) const;
  /// Null unless the index may follow it.
  const DeliveryState* committed_state(const Replica& replica, const Partition& partition,
                                       const std::string& queue) const;
  void follow_committed(const Replica& replica, Partition& partition);
  void build(const Replica& replica, const std::string& queue, Indexed& one,
             const DeliveryState& state);
  void save(const Replica& replica, Partition& partition);
  void report(const Replica& replica, const std::string& queue, const Error& error);
  void measure();

  QueueContext& context_;
  EntrySizes& sizes_;
  std::map<Uid, Partition> partitions_;
  std::set<std::pair<Time, Uid>> timers_;
  uint64_t last_id_ = 0;
  Time next_measure_, next_flush_;
  bool is_unflushed_ = false;
};

}  // namespace strandlog::broker

// QueueReader: one queue in one partition that this broker leads.
#pragma once

#include "broker/queue/dead_letters.h"
#include "broker/queue/growth_watch.h"
#include "broker/queue/replacements.h"

namespace strandlog::broker {

/// Feeds the window from the log, and takes records out of it for workers.
class QueueReader {
 public:
  /// What a response can still take.
  struct Budget {
    uint32_t records = 0;
    int64_t bytes = 0;
    size_t frames = wire::kMaxBlobFrames;
    bool is_untouched = true;      ///< the first record may exceed `bytes`
    bool follows_leaders = false;  ///< the member can acknowledge at the next leader
    /// Small batches clear most of the jobs of two vanished workers without isolating each.
    uint32_t doubtful_records = 32;
  };
  struct Taken {
    std::vector<wire::AcquiredRange> ranges;
    std::vector<Bytes> batches;
  };

  QueueReader(QueueContext& context, const store::ReplicaSpec& spec, QueueLog& log,
              std::string name, QueueLog::Loaded loaded, Offset inherited_end);

  Index id() const { return id_; }
  DeliveryWindow& window() { return window_; }
  const DeliveryWindow& window() const { return window_; }
  void set_rule(QueueRule rule);
  /// Frees its part of the broker's memory and reads, for a topic that can be undeleted.
  void suspend();
  /// Follows the log and the time. The partition's limits are shared by so many queues.
  void advance(const Replica& replica, size_t queues);
  /// Reads ahead for a request. True if that will soon give it more than it could take now.
  bool prepare(const Budget& budget);
  /// Locks records that are in memory, and reads ahead for the next call.
  Taken take(DeliveryWindow::Member member, Budget& budget);
  /// The same for one suspect. Requires has_prompt_suspect().
  Taken take_suspect(DeliveryWindow::Member member, Budget& budget);
  /// One busy member at a time must finish its jobs to take a suspect. True if it is this one.
  bool reserves(DeliveryWindow::Member member);
  /// No member has become idle in time, so the suspect goes to a busy one.
  bool has_waited_for_idle() const;
  /// Returns the number of jobs that it has ended.
  uint64_t purge();
  /// A read may make more records available in a moment.
  bool is_reading() const {
    return needs_read_ || cache_.is_reading() || !window_.slots().unread().empty();
  }
  /// Nothing while the log's gaps are being searched.
  std::optional<QueueCounts> counts() const;
  /// A limit, an index or the archive keeps records from workers that could take them.
  bool is_stalled() const;
  /// What a stalled queue waits for, to follow "cannot reach the later jobs"; or nothing.
  std::string stall_cause() const;
  /// A suspect can be locked, and does not wait for the archive.
  bool has_prompt_suspect() {
    if (!window_.may_lock_suspect()) return false;
    const Offset first = *window_.slots().suspects().begin();
    return first >= prompt_start() || cache_.find(first) != nullptr;
  }

  /// A link's copy does this only when a worker or an operator asks for its jobs.
  void open_index();
  /// It may change its schedule, so its state is the one that the index follows.
  bool uses_index() const { return index_ != nullptr; }

  /// Call it before a worker or an operator changes a job. No link replaces the state afterwards.
  void take_over();
  /// The cursor stays below it.
  Offset cursor_end() const { return window_.is_held() ? Offset{} : end_; }

  bool is_new = false;     ///< the log does not have its state yet
  bool is_active = false;  ///< this broker's catalog has its ID

 private:
  QueueTime time() const;
  /// A link still replaces the state, so its source writes the letters and reports the losses.
  bool follows_link() const;
  void read_topic();
  void update_limits();
  void report_losses(const Replica& replica);
  void report_deaths();
  /// Records below it are not worth waiting for.
  Offset prompt_start() const { return cache_.awaits_archive() ? local_start_ : Offset{}; }
  /// Holds the window while a queue that replaces jobs cannot use the index of keys.
  void follow_keys();
  void fill_window();
  /// Of the next response. It may have no available job yet.
  PriorityShares::Choice choose_priority(PriorityShares::HasJobs& has_jobs);
  /// False if the job is gone or must wait, and so is no longer available.
  bool check_current(const RecordChunk& chunk, const RecordChunk::Record* record, Offset offset);
  /// What the cache should read next, from `begin` on.
  std::optional<RecordCache::Wanted> next_read(Offset begin, std::optional<Offset> dying);
  void lock(Offset offset, DeliveryWindow::Member member, const Budget& budget, Taken& taken);
  void take_from(const RecordChunk& chunk, PriorityShares::Choice& choice,
                 DeliveryWindow::Member member, Budget& budget, Taken& taken);

  QueueContext& context_;
  const store::ReplicaSpec& spec_;
  const std::string name_;
  const Index id_;
  std::shared_ptr<JobIndex> index_;
  DeliveryWindow window_;
  RecordCache cache_;
  DeadLetters dead_letters_;
  GrowthWatch growth_{context_, spec_, name_, window_};
  Replacements replacements_{context_, spec_.uid};
  std::string key_problem_;  ///< why the window is held
  Offset end_;  ///< of what the queue may read
  Offset high_watermark_;
  Offset local_start_;  ///< 0 unless the archive has the records below it
  /// The rest of the chunk that last fed the window. The log cannot count a part of a compacted
  /// entry.
  struct {
    Offset from, end;
    uint64_t records = 0;
  } rest_;
  size_t queues_ = 1;
  std::optional<int64_t> retention_ms_;  ///< of the topic; nothing: the broker's setting
  uint64_t topic_link_ = 0;              ///< the link whose queues follow in the topic
  size_t demand_ = 0;                    ///< records, of the last fetch; 0 a while after it
  Time demand_ends_;
  DeliveryWindow::Member reserved_ = 0;
  Time reserved_until_;
  std::optional<Time> awaits_idle_since_;
  DeliveryWindow::Endings recent_;
  Time halve_endings_;
  const Time counts_await_archive_until_ = context_.turn.now.plus_ms(2000);
  bool needs_read_ = false;
  UsageShare records_{context_.window_records}, windows_{context_.windows},
      state_size_{context_.state_size};
};

}  // namespace strandlog::broker

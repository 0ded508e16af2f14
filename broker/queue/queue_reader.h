// QueueReader: one queue in one partition that this broker leads.
#pragma once

#include "broker/queue/dead_letters.h"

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
  };
  struct Taken {
    std::vector<wire::AcquiredRange> ranges;
    std::vector<Bytes> batches;
  };

  QueueReader(QueueContext& context, const store::ReplicaSpec& spec, QueueLog& log,
              std::string name, QueueLog::Loaded loaded);

  Index id() const { return id_; }
  DeliveryWindow& window() { return window_; }
  const DeliveryWindow& window() const { return window_; }
  void set_rule(QueueRule rule);
  /// Frees its part of the broker's memory and reads, for a topic that can be undeleted.
  void suspend();
  /// Follows the log and the time. The window holds at most `max_records`.
  void advance(const Replica& replica, size_t max_records);
  /// Locks records that are in memory, and reads ahead for the next call.
  Taken take(DeliveryWindow::Member member, Budget& budget);
  /// A read may make more records available in a moment.
  bool is_reading() const { return needs_read_ || cache_.is_reading(); }
  /// Nothing while the log's gaps are being searched.
  std::optional<QueueCounts> counts() const;
  /// The window is full, and keeps later records from workers that could take them.
  bool is_stalled() const {
    return window_.available().empty() && is_full() && window_.cursor() < end_;
  }

  bool is_new = false;     ///< the log does not have its state yet
  bool is_active = false;  ///< this broker's catalog has its ID

 private:
  bool is_full() const;
  bool wants_more() const;
  void fill_window();
  std::optional<RecordCache::Wanted> next_read();
  void take_from(const RecordChunk& chunk, DeliveryWindow::Member member, Budget& budget,
                 Taken& taken);

  QueueContext& context_;
  const store::ReplicaSpec& spec_;
  const std::string name_;
  const Index id_;
  DeliveryWindow window_;
  RecordCache cache_;
  DeadLetters dead_letters_;
  Offset end_;  ///< of what the queue may read
  Offset high_watermark_;
  /// The rest of the chunk that last fed the window. The log cannot count a part of a compacted
  /// entry.
  struct {
    Offset from, end;
    uint64_t records = 0;
  } rest_;
  size_t max_records_ = 0;
  size_t demand_ = 0;  ///< records, of the last fetch; 0 a while after it
  Time demand_ends_;
  const Time counts_await_archive_until_ = context_.turn.now.plus_ms(2000);
  bool needs_read_ = false;
  UsageShare records_{context_.window_records}, windows_{context_.windows};
};

}  // namespace strandlog::broker

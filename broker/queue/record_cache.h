// RecordCache: reads the records that one queue needs of a partition, and keeps them for a while.
#pragma once

#include <array>
#include <map>

#include "broker/queue/delivery_window.h"
#include "broker/queue/record_read.h"

namespace strandlog::broker {

/// One read runs at a time, and beside it a few for due jobs, so that neither kind waits for the
/// other. It keeps about 8 MiB, and all caches together about a quarter of the fetches' memory.
class RecordCache {
 public:
  struct Wanted {
    Offset from;
    uint32_t bytes = 0;
    bool is_urgent = false;  ///< otherwise it only reads ahead
    bool is_remote = false;
    bool is_exact = false;  ///< nothing after these bytes is needed soon
  };

  RecordCache(QueueContext& context, const store::ReplicaSpec& spec, const std::string& queue)
      : context_(context), spec_(spec), queue_(queue) {}

  /// The chunk that covers the offset, or null. Valid until the next call of another method.
  const RecordChunk* find(Offset offset);
  /// The beginning of the next chunk, or the highest offset.
  Offset next_after(Offset offset) const;
  /// Does nothing if it cannot start now.
  void read(const Wanted& wanted, bool reads_committed);
  /// Takes the finished reads, and evicts what the window needs least. True if one has finished.
  bool poll(const DeliveryWindow& window);
  bool is_reading() const { return read_.has_value(); }
  /// The last read from the archive has returned nothing, so others should not wait for the next.
  bool awaits_archive() const { return awaits_archive_; }
  bool may_read_remote() const { return context_.turn.now >= read_remote_again_; }
  void clear();

  // ---- due jobs
  bool may_read_due(bool is_remote, const DeliveryWindow& window) const;
  /// Requires may_read_due(). The read is meant for the jobs up to `last`.
  void read_due(const Wanted& wanted, Offset last, bool reads_committed);
  bool is_reading_due(Offset offset) const;
  /// The offset of the last such read, if it has returned nothing.
  std::optional<Offset> failed_due_read(bool is_remote) const {
    return lanes_[is_remote ? 1 : 0].failed;
  }

 private:
  struct Cached {
    RecordChunk chunk;
    Time used;
    bool is_for_due_jobs = false;
  };
  using Chunks = std::map<Offset, Cached>;
  struct DueLane {
    std::map<std::pair<Offset, Offset>, RecordRead> reads;  ///< by their first and last jobs
    std::optional<Offset> failed;
    Time read_again;
  };
  bool is_short_of_memory() const {
    return context_.cached_bytes >= context_.config.max_fetch_bytes / 8;
  }
  bool poll_due(DueLane& lane, const DeliveryWindow& window);
  void insert(RecordChunk chunk, bool is_for_due_jobs, const DeliveryWindow& window);
  Chunks::iterator evict(Chunks::iterator at);

  QueueContext& context_;
  const store::ReplicaSpec& spec_;
  const std::string& queue_;
  Chunks chunks_;  ///< by their ends; they do not overlap
  std::optional<RecordRead> read_;
  bool is_read_remote_ = false;
  Time read_again_, read_remote_again_;
  bool awaits_archive_ = false;
  std::array<DueLane, 2> lanes_;  ///< local and remote
  UsageShare bytes_{context_.cached_bytes};
};

}  // namespace strandlog::broker

// SegmentFiler: moves entries of all replicas from memory into their segments.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/env.h"
#include "store/memory/replica_table.h"
#include "store/segment/segment_writer.h"

namespace strandlog::store {

struct FilerOptions {
  uint64_t segment_bytes = 0;
  uint64_t piece_bytes = 1u << 20;
  size_t max_pieces = 8;  ///< under way at a time
};

/// One thread. Errors other than kCorruption (of one replica) and kDiskFull (tried again by
/// retry()) mean that the process must stop.
class SegmentFiler : private TicketSource {
 public:
  static constexpr uint64_t kTicket = uint64_t{1} << 61;  ///< bit of all its tickets

  SegmentFiler(Disk& disk, const RoundBuffer& buffer, const FilerOptions& options)
      : disk_(disk),
        buffer_(buffer),
        options_(options),
        pool_(options.max_pieces, options.piece_bytes) {}

  /// Tickets of this start differ from those of any earlier one on the same Disk.
  void set_boot_epoch(BootEpoch epoch) { next_ticket_ = (epoch.value & 0xffffff) << 32 | 1; }
  /// Hands entries up to `upto` (in memory, durable) to the replica's writer, in pieces. False: no
  /// piece is free; again after a completion.
  Result<bool> file(ReplicaLog& log, Index upto);
  /// Writes all entries that are not filed yet on `lane`, and flushes them. The replica must be
  /// idle(). After an error some of them may be under way.
  Result<void> write_through(ReplicaLog& log, DiskOp::Lane lane);
  /// The disk had no room for a piece of the replica.
  bool is_refused(Uid uid) const;
  /// Makes what was handed over durable, in a while.
  void flush(Uid uid);
  /// The same for many replicas, with one flush of the file system. Requires Disk::can_flush_all().
  void flush_together(const std::set<Uid>& uids);
  /// Entries up to `last`, all handed over, survive a power cut where they were put.
  bool durable_through(Uid uid, Index last) const;
  /// Entries up to it can be read from segments.
  Index written_to(const ReplicaLog& log) const;
  /// Ends the segment being filled: its range joins log.segments(); the next entry begins a new
  /// one.
  void end_segment(ReplicaLog& log);
  /// The segments that end after entry `after`, and their ranges as handed over, the one being
  /// filled last.
  std::vector<SegmentRange> ranges(const ReplicaLog& log, Index after = {}) const;
  /// A segment as far as it can be read now.
  struct Readable {
    SegmentFile file;
    const SegmentIndex* index = nullptr;  ///< null: on the disk, see index_pages.h
  };
  /// The one that holds the entry that is meant, or the first after it; none when no segment does.
  std::optional<Readable> find(const ReplicaLog& log, const ReadFrom& from) const;

  /// Whose operation it was; none: not one of this filer's.
  Result<std::vector<Uid>> on_done(const DiskDone& done);
  bool must_retry() const { return !refused_.empty(); }
  void retry();
  void release_unused_memory() { pool_.release_unused(); }
  /// The file is one of those that are being written.
  bool writes(Uid uid, Index first, Term term) const;
  /// Of the segment that is being filled; null if there is none.
  const SegmentWriter* writer(Uid uid) const;
  /// Nothing is under way for the replica.
  bool idle(Uid uid) const;
  /// Of a dead replica: what the disk had no room for is not tried again.
  void give_up(Uid uid);
  /// Forgets a dead replica; idle() before.
  void forget(Uid uid);
  uint64_t filed_bytes() const { return filed_bytes_; }  ///< of entries handed over, ever
  /// Of entries handed over whose write has not completed.
  uint64_t unwritten_bytes() const { return unwritten_bytes_; }
  uint64_t bytes_written() const { return bytes_written_; }

 private:
  struct Files {
    int64_t first_append_ms = 0;  ///< of the segment that is being filled
    bool is_compacting = false;   ///< compacted entries have come, and no trim entry since
    std::unique_ptr<SegmentWriter> writer;                 ///< fills the last segment
    std::vector<std::unique_ptr<SegmentWriter>> draining;  ///< ended, not durable yet
  };

  uint64_t take(Uid owner) override;
  Result<bool> file_on(DiskOp::Lane lane, ReplicaLog& log, Index upto);
  void lend_long_run(SegmentWriter& writer, const ReplicaLog& log, Index upto) const;
  static bool begins_segment(Files& files, const ReplicaLog& log, const EntryRef& next);
  Result<SegmentWriter*> writer_for(Files& files, ReplicaLog& log, const EntryRef& next);
  void drain(Files& files, ReplicaLog& log);
  void sweep(Files& files);
  Result<void> give(Uid uid, const DiskDone& done);

  Disk& disk_;
  const RoundBuffer& buffer_;
  FilerOptions options_;
  PiecePool pool_;
  std::map<Uid, Files> files_;
  std::multimap<uint64_t, Uid> owners_;  ///< of tickets under way
  std::vector<Uid> refused_;             ///< have pieces the disk had no room for
  uint64_t next_ticket_ = 1;
  uint64_t filed_bytes_ = 0;
  uint64_t unwritten_bytes_ = 0;
  uint64_t bytes_written_ = 0;
};

}  // namespace strandlog::store

// SegmentRewriter: replaces a log's first segment by a copy without the trimmed entries.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "store/memory/replica_log.h"
#include "store/segment/segment_reads.h"
#include "store/segment/segment_writer.h"

namespace strandlog::store {

/// Writes one copy at a time, as a new segment that begins at the log start. Nothing refers to that
/// file until the caller puts it into the log, so a crash leaves only a stray file. Used by the
/// store's thread.
class SegmentRewriter : private TicketSource {
 public:
  /// The bit that marks the tickets of its writes.
  static constexpr uint64_t kTicket = uint64_t{1} << 56;
  /// As ReadDone::ticket of its reads.
  static constexpr uint64_t kReadTicket = UINT64_MAX;

  SegmentRewriter(Disk& disk, SegmentReads& reads) : disk_(disk), reads_(reads) {}

  /// Tickets of this start differ from those of any earlier one on the same Disk.
  void set_boot_epoch(BootEpoch epoch) { next_ticket_ = (epoch.value & 0xffffff) << 32 | 1; }

  /// Requires that no copy exists, and that the log's first segment has ended and is durable.
  void begin(const ReplicaLog& log);
  /// The replica whose copy exists.
  std::optional<Uid> uid() const { return writer_ ? std::optional(source_.uid) : std::nullopt; }
  bool writes(Uid uid, const SegmentName& name) const;
  const SegmentRange& original() const { return source_.range; }

  enum class Progress { kRunning, kCopied, kFailed };
  /// Reads about `bytes` more. After kCopied or kFailed, no disk operation is under way.
  Progress step(uint64_t bytes);
  /// The next steps only wait for the disk, and end with kFailed.
  void cancel() { has_failed_ = true; }
  /// After kCopied: the durable copy, which belongs to the caller now.
  SegmentRange take_copy();
  /// After kFailed: deletes the file.
  void discard();

  void on_read(const ReadDone& done);
  /// Requires a ticket with kTicket.
  void on_done(const DiskDone& done);

 private:
  uint64_t take(Uid /*owner*/) override { return kTicket | next_ticket_++; }
  void write_entries();

  Disk& disk_;
  SegmentReads& reads_;
  PiecePool pool_{2};
  SegmentFile source_;
  std::unique_ptr<SegmentWriter> writer_;
  std::deque<Bytes> entries_;  ///< read, and not given to the writer yet
  bool is_reading_ = false;
  bool has_ended_ = false;
  bool has_failed_ = false;
  uint64_t next_ticket_ = 1;
};

}  // namespace strandlog::store

// SegmentReads: read requests that memory cannot answer, under way against segment files.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/env.h"
#include "store/memory/round_buffer.h"
#include "store/segment/index_cache.h"
#include "store/segment/read_queue.h"
#include "store/segment/segment.h"
#include "store/store.h"

namespace strandlog::store {

DamagedEntries all_of(const SegmentRange& range);
/// Nothing is known for certain.
DamagedEntries none_of(const SegmentRange& range);

/// One thread. What is returned passed header, chain and body checks.
class SegmentReads {
 public:
  static constexpr uint64_t kTicket = uint64_t{1} << 60;  ///< bit of all its disk tickets

  /// A class gets no further read while it waits for `max_bytes`.
  explicit SegmentReads(Disk& disk, uint64_t max_bytes = UINT64_MAX)
      : disk_(disk),
        max_bytes_(max_bytes),
        pool_(std::make_shared<ChunkPool>(kSegmentReadBytes, kSpareWindows)) {}

  /// The disk reads into memory that ends here: waits for what is under way.
  ~SegmentReads();
  SegmentReads(const SegmentReads&) = delete;
  SegmentReads& operator=(const SegmentReads&) = delete;

  /// Tickets of this start differ from those of any earlier one on the same Disk.
  void set_boot_epoch(BootEpoch epoch) { next_ticket_ = (epoch.value & 0xffffff) << 32 | 1; }
  struct Wanted {
    SegmentFile file;
    const SegmentIndex* index = nullptr;  ///< null: not known; read from the file, or made anew
    SegmentReader::Wish wish;
    uint64_t ticket = 0;     ///< the asker's
    bool is_direct = false;  ///< from the medium
    ReadClass read_class = ReadClass::kReplication;
  };
  /// Starts it. kBusy when too many are under way. Reads that need the same index wait for the
  /// first of them.
  Result<void> start(const Wanted& wanted);
  /// A read may not have opened its file yet, so the file must stay. Without a name: any of them.
  bool uses(Uid uid, std::optional<SegmentName> name = std::nullopt) const;

  struct Finished {
    Uid uid;
    ReadDone done;  ///< kBusy without a descriptor; else kCorruption and what is damaged
    bool is_unreadable = false;  ///< the disk refused to read some of it
  };
  /// None while the read goes on. `done` carries one of this object's tickets.
  std::optional<Finished> on_done(const DiskDone& done);
  /// The remembered index of a segment that was read from.
  const SegmentIndex* index_of(Uid uid, const SegmentRange& range) {
    return indexes_.find({uid, range});
  }
  /// An intact segment that had to be scanned, because it has no valid index pages.
  struct Scanned {
    Uid uid;
    SegmentRange range;
    bool ends_file = false;  ///< the file has no page behind its last entry
  };
  /// Those since the last call.
  std::vector<Scanned> take_scanned_segments() { return std::exchange(scanned_, {}); }
  uint64_t disk_reads() const { return disk_reads_; }

 private:
  static constexpr size_t kMaxReads = 1024;
  /// The disk gets so much at a time. The other reads wait here, without their memory.
  static constexpr uint64_t kMaxRunningBytes = 3u << 20;
  static constexpr size_t kMaxRunning = 32;
  static constexpr uint32_t kMaxOpens = 50;  ///< each waits 100 ms for a descriptor
  static constexpr uint64_t kIndexCacheBytes = 8u << 20;
  static constexpr size_t kSpareWindows = 16;
  /// A window that could not be read at once, page by page.
  struct Salvage {
    std::shared_ptr<Pages> memory;  ///< zero where a page cannot be read: it fails its checks
    uint64_t bytes = 0;
    bool found_any = false;
  };
  struct Read {
    SegmentFile file;
    SegmentReader::Wish wish;
    uint64_t ticket = 0;
    FileHandle handle;
    // One of three: the file's index pages, all of it for an index, what is wanted.
    bool reads_index = false;
    std::optional<SegmentScan> scan;
    std::optional<SegmentReader> reader;
    ReadClass read_class = ReadClass::kReplication;
    ReadClass urgency = ReadClass::kReplication;  ///< the highest of it and those that wait for it
    ByteRange range;                              ///< to be read next
    std::shared_ptr<Pages> window;                ///< what the disk fills
    bool has_begun = false;
    uint32_t failed_opens = 0;
    std::optional<Salvage> salvage;
    DamagedEntries damaged;   ///< once it has failed
    bool is_scanned = false;  ///< for this read
    bool is_unreadable = false;
    bool finds_index = false;  ///< others may wait for it
    bool ends_file = false;    ///< as in Scanned
  };
  void begin(std::unique_ptr<Read> read, const SegmentIndex* index);
  void resume_waiting(Read& finder, const SegmentIndex* index);
  void ask(std::unique_ptr<Read> read, const ByteRange& range);
  void submit_waiting();
  std::optional<Finished> advance(std::unique_ptr<Read> read, const DiskDone& done);
  std::shared_ptr<Pages> memory_for(uint64_t bytes);
  static std::optional<ByteRange> wanted(const Read& read) {
    return read.scan ? read.scan->wanted() : read.reader->wanted();
  }
  static void begin_scan(Read& read);
  void take_index(Read& read, const Result<uint64_t>& got);
  void begin_reading(Read& read, const SegmentIndex& index);
  static std::optional<ByteRange> next_page(Read& read, const Result<uint64_t>& got);
  Result<std::optional<ByteRange>> take(Read& read, uint64_t bytes);
  Result<std::optional<ByteRange>> take_scanned(Read& read, ByteView window);
  Result<std::optional<ByteRange>> end_at_damage(Read& read, const Error& why);
  Finished finish(std::unique_ptr<Read> read, Result<ReadResult> result);
  Finished finish_unread(std::unique_ptr<Read> read, const Error& why);
  Finished finish_unopened(std::unique_ptr<Read> read, const Error& why);

  Disk& disk_;
  uint64_t max_bytes_;
  struct Load {
    size_t reads = 0;
    uint64_t bytes = 0;
  };
  std::array<Load, kReadClasses> open_ = {};  ///< waiting or running
  Load running_;
  ReadQueue waiting_;
  const std::shared_ptr<ChunkPool> pool_;
  std::map<uint64_t, std::unique_ptr<Read>> reads_;  ///< by disk ticket
  /// Has a key for each index that a read is finding, with the reads that wait for it.
  std::map<SegmentKey, std::vector<std::unique_ptr<Read>>> awaiting_index_;
  IndexCache indexes_{kIndexCacheBytes};
  std::vector<Scanned> scanned_;
  uint64_t next_ticket_ = 1;
  uint64_t disk_reads_ = 0;
};

}  // namespace strandlog::store

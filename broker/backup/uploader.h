// Uploader: copies the committed entries of the partitions that this broker leads to the archive.
#pragma once

#include <deque>

#include "broker/backup/backup_context.h"
#include "broker/backup/packed_tail.h"
#include "broker/common/sweep.h"
#include "broker/common/token_bucket.h"

namespace strandlog::broker {

/// After each word of the controller that a restore point waits for a partition.
constexpr int64_t kDelayTrimsMs = 5000;

/// It uploads when a partition has enough for a whole object, or when a restore point needs the
/// rest. If that is small, it goes into a pack with those of other partitions. A new leader finds
/// its position in a listing.
class Uploader {
 public:
  /// The archive has the entries after `base` up to `last`.
  struct Position {
    Index base;
    store::LogLink last;
    Offset end;
    std::optional<Index> gap_end = {};  ///< later objects begin after this entry
  };

  explicit Uploader(BackupContext& context) : context_(context) {}

  void on_commit(const Replica& replica);
  /// Sets `point.head` and `point.tail` once the archive at `url` has its entries, and until then
  /// gives kBusy or the last error. kExpired if it never will.
  Result<void> cover(Replica& replica, const std::string& url, store::PartitionPoint& point);
  /// Has the records below `wanted` uploaded soon. Nothing until it knows what the archive has.
  std::optional<Position> upload_to(const Replica& replica, const store::LogStart& wanted);
  /// It lists the partition's objects again, and fills the holes.
  void forget_position(const Replica& replica);
  void tick();
  /// Ends and starts uploads. Call it before and after the scheduler runs.
  void run();

 private:
  struct Log {
    Term term;
    Offset gap_from;  ///< earlier offsets are uploaded, reported, or from before this term
    std::optional<Position> position = {};
    Index wanted = {};
    bool is_due = false;  ///< it is queued or running
    std::optional<Error> error = {};
    Time retry_at = {};
    PackedTail tail = {};  ///< it continues `position`

    void set_position(const Position& next) {
      position = next;
      tail = {};
    }
    /// With the tail.
    std::optional<Position> reached() const;
  };
  struct Running {
    Term term;
    Async<> task;
  };

  /// A tail that is valid once its pack is uploaded.
  struct Packed {
    Uid uid;
    Term term;
    store::LogLink position;
    PackedTail tail;
  };

  void follow_catalog();
  Log* log_of(const Replica& replica);
  static uint64_t backlog_of(const Replica& replica, const std::optional<Position>& position);
  bool has_work(const Replica& replica, const Log& log,
                const std::optional<Position>& position) const;
  void finish(const Replica& replica, const Result<void>& result);
  void report_failure(Uid uid, const Error& error);
  void report_gap(const Replica& replica, Log& log);
  /// Moves the position to the log start, if retention has passed it.
  void follow_start(const Replica& replica, Log& log);
  Async<> upload(const Replica& replica, Log& log);
  Async<Position> find_position(const Replica& replica, std::string folder);
  /// Reads the next object into `body`.
  Async<store::LogObject> read_object(const Replica& replica, Position from,
                                      std::vector<Bytes>& body);
  bool has_room() const;
  TokenBucket::Rate rate() const;

  // uploader_packs.cc
  /// Nothing if the partition needs an object of its own. Otherwise as cover().
  std::optional<Result<void>> cover_by_pack(const Replica& replica, Log& log,
                                            store::PartitionPoint& point);
  void run_packs();
  Async<> write_pack();
  /// Appends the partition's next slice to `body`. Nothing if it is too large or cannot be read.
  Async<std::optional<Packed>> read_slice(Uid uid, store::PackName pack,
                                          std::vector<uint8_t>& body);

  BackupContext& context_;
  Index followed_;
  std::string url_;  ///< empty: off
  uint64_t resyncs_ = 0, losses_ = 0;
  std::map<Uid, Log> logs_;
  std::deque<Uid> due_;
  /// Each reader of an object holds a copy.
  const std::shared_ptr<bool> readers_ = std::make_shared<bool>();
  std::map<Uid, Running> running_;
  TokenBucket allowance_;
  Sweep<Uid> sweep_;
  uint64_t swept_backlog_ = 0;
  Time paused_until_, next_event_;
  std::set<Uid> to_pack_;  ///< until their pack is uploaded
  std::optional<Error> pack_error_;
  Time pack_at_;
  std::optional<Async<>> packing_;
};

}  // namespace strandlog::broker

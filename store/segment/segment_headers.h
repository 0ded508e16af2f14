// SegmentHeaders: looks at the page that a segment begins with, and writes a damaged one anew.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "base/env.h"
#include "store/segment/segment.h"

namespace strandlog::store {

/// No reader needs that page, so none finds its damage; it tells a segment from another's file that
/// has its name. All that it says is known from the log. One thread; never blocks for
/// more than opening a file, and flushes nothing: what a power cut undoes is found again.
class SegmentHeaders {
 public:
  static constexpr uint64_t kTicket = uint64_t{1} << 57;  ///< bit of all its disk tickets

  explicit SegmentHeaders(Disk& disk) : disk_(disk) {}
  /// The disk reads into memory that ends here: waits for what is under way.
  ~SegmentHeaders();
  SegmentHeaders(const SegmentHeaders&) = delete;
  SegmentHeaders& operator=(const SegmentHeaders&) = delete;

  /// Tickets of this start differ from those of any earlier one on the same Disk.
  void set_boot_epoch(BootEpoch epoch) { next_ticket_ = (epoch.value & 0xffffff) << 32 | 1; }
  /// Only of a file that has just given entries of `log`: another's is not to be made its own.
  /// Does nothing while many are under way, or when the file cannot be opened.
  void mend(const ReplicaLog& log, const SegmentFile& file);
  /// Some when one was written and read again. `done` carries one of this object's tickets.
  std::optional<HeaderDamaged> on_done(const DiskDone& done);

 private:
  static constexpr size_t kMostAtOnce = 16;
  struct Look {
    SegmentFile file;
    FileHandle handle;
    SegmentHeader right;
    std::shared_ptr<Pages> page;
    enum class Step { kRead, kWrite, kReadAgain } step = Step::kRead;
    std::string damage = {};  ///< as it was found
  };
  void submit(Look look);

  Disk& disk_;
  std::map<uint64_t, Look> looks_;  ///< by disk ticket
  uint64_t next_ticket_ = 1;
};

}  // namespace strandlog::store

// ReaderWatch: how many printed records the reader of stdout has safely taken.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>

#include "tools/cli/frame/output.h"

namespace strandlog::tools {

/// A reader such as `head` empties the pipe, uses a part, and leaves. So records count only if the
/// reader still holds the pipe open a moment after it has taken them. Those in a file count at
/// once.
class ReaderWatch {
 public:
  static constexpr std::chrono::milliseconds kGrace{250};

  ReaderWatch(Out& out, std::chrono::milliseconds timeout) : out_(out), timeout_(timeout) {}

  /// How many of the `written` records count. It waits until the pipe is empty, and with `waits`
  /// also for the grace. kClosed if the reader has left before all of them counted.
  Result<uint64_t> confirm(uint64_t written, bool waits);
  /// The last confirm() has given up, because nothing was read for the timeout.
  bool is_unread() const { return is_unread_; }
  Error unread_error() const { return unread_output(timeout_); }

 private:
  struct Taken {
    uint64_t records;
    std::chrono::steady_clock::time_point counts_at;
  };
  Out& out_;
  std::chrono::milliseconds timeout_;
  std::deque<Taken> taken_;
  uint64_t confirmed_ = 0;
  bool is_unread_ = false;
};

/// For a reader with a saved position, whose output has stopped.
Error closed_output(const Out& out);

}  // namespace strandlog::tools

// ReadyFd: a file descriptor that is readable while something is there.
#pragma once

#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>

namespace strandlog::client {

/// Costs nothing before open(). Calls other than raise() are made one at a time.
class ReadyFd {
 public:
  ReadyFd() = default;
  ~ReadyFd() {
    if (fd_ >= 0) ::close(fd_);
  }
  ReadyFd(const ReadyFd&) = delete;
  ReadyFd& operator=(const ReadyFd&) = delete;

  bool is_open() const { return fd_ >= 0; }
  /// The same each time; -1: none can be had.
  int open() {
    if (fd_ < 0) fd_ = ::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    return fd_;
  }
  void set(bool is_ready) {
    if (fd_ < 0) return;
    const bool was_raised = !is_ready && was_raised_.exchange(false);
    if (is_ready == is_ready_ && !was_raised) return;
    is_ready_ = is_ready;
    eventfd_t count = 1;
    (void)(is_ready ? ::eventfd_write(fd_, count) : ::eventfd_read(fd_, &count));
  }
  /// Like set(true), and async-signal-safe. A concurrent set(false) may undo it.
  void raise() {
    if (fd_ < 0) return;
    (void)::eventfd_write(fd_, 1);
    was_raised_ = true;
  }

 private:
  std::atomic<int> fd_ = -1;
  std::atomic<bool> was_raised_ = false;
  bool is_ready_ = false;
};

}  // namespace strandlog::client

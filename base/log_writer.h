// LogWriter: writes lines to a descriptor on its own thread, so that logging never blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string_view>

namespace strandlog {

/// Any thread may call it.
class LogWriter {
 public:
  LogWriter(int fd, size_t max_queued_bytes);
  /// Does not wait for the thread, which may be blocked for good.
  ~LogWriter();
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;

  /// Queues `line`. Drops and counts it if the queue is full.
  void write(std::string_view line);
  /// Waits until the queue is empty; false after `timeout`.
  bool flush(std::chrono::milliseconds timeout);
  /// Lines that did not fit the queue, or that the descriptor refused.
  uint64_t dropped_lines() const;

 private:
  struct Queue;
  std::shared_ptr<Queue> queue_;
};

}  // namespace strandlog

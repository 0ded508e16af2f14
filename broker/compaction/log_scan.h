// LogScan: a computation over a log's entries, for which its owner reads.
#pragma once

#include "store/store.h"

namespace strandlog::broker {

/// The owner may call it from any one thread at a time.
class LogScan {
 public:
  static constexpr uint64_t kReadBytes = 1u << 20;

  virtual ~LogScan() = default;
  /// The next read; its uid is not set. Only while the scan is neither done nor failed.
  virtual store::ReadRequest wanted() const = 0;
  /// The result of that read.
  virtual void take(const store::ReadResult& result) = 0;
  /// No replica can read the entries from `first` up to offset `next`. The scan continues without
  /// their records.
  virtual void skip_lost(Index first, Offset next) = 0;
  /// Whether skip_lost() would drop records that consumers are meant to get.
  virtual bool would_drop_records(Offset next) const = 0;
  virtual bool is_done() const = 0;
  const std::optional<Error>& error() const { return error_; }

 protected:
  void note(const Result<void>& outcome) {
    if (!outcome.ok()) error_ = outcome.error();
  }
  static Error missing_entry() {
    return {Code::kCorruption, "the log lacks an entry that it should have"};
  }
  static Error lost_entry(Index index) {
    return {Code::kLost, "no replica can read entry " + std::to_string(index.value)};
  }

 private:
  std::optional<Error> error_;
};

}  // namespace strandlog::broker

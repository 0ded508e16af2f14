// KeyReader: looks up a key's latest record and its history, in a topic with key.index=true.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "strandlog/consumer.h"

namespace strandlog::client {

/// One page of a key's committed records.
struct KeyHistory {
  std::vector<ConsumedRecord> records;  ///< the oldest first, with tombstones
  int64_t next = 0;                     ///< where the next page begins
  bool is_end = false;                  ///< otherwise continue, even after an empty page
  int64_t deleted_below = 0;            ///< retention or a trim has deleted all earlier records
  int64_t compacted_below = 0;          ///< compaction may have removed earlier ones
};

/// Any thread. A result includes every write that was acknowledged before the call, because a
/// majority confirms the partition's leader. A key with a record in an open transaction waits for
/// its end.
///
/// Errors: kUnsupported for a topic without the index, kLost if lost records may have had the key,
/// and kTimeout with the last cause.
class STRANDLOG_API KeyReader {
 public:
  using GetCallback = std::function<void(Result<std::optional<ConsumedRecord>>)>;
  using HistoryCallback = std::function<void(Result<KeyHistory>)>;

  KeyReader(KeyReader&&) noexcept;
  KeyReader& operator=(KeyReader&&) noexcept;
  /// Fails the unfinished lookups with kClosed.
  ~KeyReader();

  /// Nothing if the key has no record, or if its last one is a tombstone.
  Result<std::optional<ConsumedRecord>> get(std::string topic, std::string key);
  /// At most `limit` records from offset `from` on, and about 1 MiB.
  Result<KeyHistory> history(std::string topic, std::string key, int64_t from = 0,
                             uint32_t limit = 1000);

  // These never wait, and return kBusy while 65,536 lookups are unfinished. Otherwise the callback
  // runs once, on the library's thread, like a producer's. Lookups may complete in any order.
  Result<void> get(std::string topic, std::string key, GetCallback done);
  Result<void> history(std::string topic, std::string key, int64_t from, uint32_t limit,
                       HistoryCallback done);

 private:
  friend class Client;
  class Impl;
  explicit KeyReader(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace strandlog::client

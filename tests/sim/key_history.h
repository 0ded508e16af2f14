// KeyOperations: what clients have done and seen in a topic with an index of keys, and its checker.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"

namespace strandlog::sim {

/// The log's order of a key's records is the order of its writes. So the history is linearizable if
/// every read returns the last write as of some moment of its call, and every conditional append
/// directly follows the record that it expects.
///
/// I72: the history of each key is linearizable. An expiry or a trim excuses the absence of the
/// records below the new log start, and a restore that of the records which it did not bring back.
/// I73: no message ID is stored twice within its window, unless a trim or a restore has removed the
/// first record. A duplicate gets the offset of a record with its ID.
class KeyOperations {
 public:
  static constexpr Time kNever{INT64_MAX};

  struct Write {
    enum class Outcome : uint8_t { kUnknown, kStored, kNotStored };

    std::string name;  ///< unique; its record has it as a header
    std::string key;
    int32_t partition = 0;
    bool is_tombstone = false;
    bool is_transactional = false;
    std::optional<std::string> id = {};
    std::optional<int64_t> expects = {};  ///< the key's last offset; -1: none
    Time began = {};
    Time stored_by = kNever;  ///< when a client first knew that it was committed
    Outcome outcome = Outcome::kUnknown;
    std::optional<int64_t> offset = {};
    int64_t log_start = 0;  ///< at the end of its call
  };
  /// A key's last offset, from a lookup or a failed condition.
  struct Read {
    std::string key;
    Time began, ended;
    int64_t offset = -1;
    int64_t log_start = 0;
  };
  /// All pages of a key's history, or a scan of its records.
  struct Listing {
    std::string key;
    Time began;
    int64_t complete_from = 0;
    std::vector<int64_t> offsets = {};
  };
  struct Duplicate {
    std::string id;
    int64_t offset = 0;
  };

  /// Without `trusts_time`, a window's length is unknown.
  KeyOperations(int64_t window_ms, bool trusts_time)
      : window_ms_(window_ms), trusts_time_(trusts_time) {}

  Write& add(Write write);
  /// A client has read the committed record of this write.
  void observe(const std::string& name, const std::string& key, int64_t offset, Time now);
  void add(Read read) { reads_.push_back(std::move(read)); }
  void add(Listing listing) { listings_.push_back(std::move(listing)); }
  void add(Duplicate duplicate) { duplicates_.push_back(std::move(duplicate)); }
  void add_trim(int32_t partition, int64_t before) { trims_.emplace(partition, before); }
  /// Call check() first. `kept` has the names of the restored records, and `ends` the offset after
  /// the last one of each partition.
  void restore(const std::vector<std::string>& kept, const std::map<int32_t, int64_t>& ends);

  /// The first violation.
  std::optional<std::string> check() const;
  size_t stored() const;
  size_t duplicates() const { return duplicates_.size(); }

 private:
  /// The stored writes of one key, by offset.
  using Stored = std::map<int64_t, const Write*>;

  /// Whether a write whose offset nobody has learned may be such a record.
  bool may_be_unknown(const std::string& key, bool is_tombstone, Time by) const;
  std::optional<std::string> check(const Read& read, const Stored& stored) const;
  std::optional<std::string> check_condition(const Write& write, const Stored& stored) const;
  std::optional<std::string> check_ids() const;

  const int64_t window_ms_;
  const bool trusts_time_;
  std::deque<Write> writes_;
  std::map<std::string, Write*> by_name_;
  std::vector<Read> reads_;
  std::vector<Listing> listings_;
  std::vector<Duplicate> duplicates_;
  std::multimap<int32_t, int64_t> trims_;
  std::optional<std::string> violation_;
};

}  // namespace strandlog::sim

// The messages about conditions, message IDs and lookups by key. All need feature level 24.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "wire/common_messages.h"
#include "wire/keys/placement.h"

namespace strandlog::wire {

/// As a key's last offset: it has no record, or its last one is a tombstone.
constexpr Offset kAbsentKey{UINT64_MAX};

inline std::string no_key_index_text(const std::string& topic) {
  return "topic \"" + topic +
         "\" has no index of keys, which conditions, message IDs and lookups need: set "
         "key.index=true";
}

/// A batch is stored only if the key of its records has this last offset.
struct AppendCondition {
  uint32_t batch = 0;  ///< its position in the item; conditions are in that order
  Offset last_offset;
  bool operator==(const AppendCondition&) const = default;
};

/// Why a batch was not stored. It holds at a point in the committed log.
struct KeyRefusal {
  struct Duplicate {
    uint32_t record = 0;   ///< its position in the batch
    int32_t repeats = -1;  ///< an earlier record of the same batch with this ID; -1: see `offset`
    Offset offset = {};    ///< of the stored record with this ID
    bool has_other_key = false;  ///< the earlier record's key differs, so this one is no retry
    bool operator==(const Duplicate&) const = default;
  };
  /// Its position in the item. If the item names a term, the batches before it are stored.
  uint32_t batch = 0;
  /// Ascending, and maybe only the first ones, or the last one of a batch with a condition. Empty:
  /// the batch's condition has failed.
  std::vector<Duplicate> duplicates = {};
  Offset last_offset = {};  ///< of the condition's key
  bool operator==(const KeyRefusal&) const = default;
};

/// For a partition's leader, which responds after a majority has confirmed its term.
struct ReadKeysRequest {
  static constexpr size_t kMaxItems = 512;
  static constexpr uint32_t kMaxRecords = 10'000;

  struct Item {
    TopicPartition where;
    std::string key = {};
    /// 0: only the last record below `to`, unless it is a tombstone. Otherwise the first ones of
    /// [from, to).
    uint32_t limit = 0;
    Offset from = {}, to{UINT64_MAX};
    bool only_offset = false;  ///< with `limit` 0: no record, and also the offset of a tombstone
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const ReadKeysRequest&) const = default;
};

/// Offsets that may have held records.
struct KeyLoss {
  Offset begin, end;
  bool is_corrupt = false;   ///< otherwise a forced recovery has given them up
  bool is_accepted = false;  ///< by the topic's accepted.corruption
  bool operator==(const KeyLoss&) const = default;
};

/// Each item with records has one blob frame, which is a batch of them.
struct ReadKeysAnswer {
  struct Record {
    Offset offset;
    int64_t append_time_ms = 0;  ///< 0: compaction has not kept it
    bool operator==(const Record&) const = default;
  };
  struct Item {
    TopicPartition where;
    std::optional<WireError> error = {};
    bool is_deferred = false;  ///< the response was full: ask again
    std::vector<Record> records = {};
    Offset last_offset = kAbsentKey;  ///< with `limit` 0
    // With a limit:
    Offset next = {};
    bool is_end = false;
    Offset log_start = {}, compacted_to = {};
    std::optional<KeyLoss> loss = {};  ///< between the records and `next`
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const ReadKeysAnswer&) const = default;
};

/// Whether the stored keys of an indexed topic are in their partitions.
struct KeyChecks {
  Index since;  ///< the catalog entry that has asked for these checks
  std::vector<uint32_t> unchecked = {}, misplaced = {};  ///< partitions, ascending
  bool operator==(const KeyChecks&) const = default;
};

/// From leaders to the controller, and then a command of the catalog. It gets a DoneAnswer.
struct ReportKeyChecks {
  struct Item {
    TopicPartition where;
    Index since;  ///< the item is void if the topic's is another one
    bool has_misplaced = false;
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const ReportKeyChecks&) const = default;
};

}  // namespace strandlog::wire

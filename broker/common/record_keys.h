// RecordKeys: the keys and message IDs of one batch. Pure.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <vector>

#include "base/record_batch.h"
#include "wire/kafka/key_hash.h"
#include "wire/keys/placement.h"

namespace strandlog::broker {

/// A key or a message ID, in the order of the index. Equal hashes decide nothing.
struct KeyName {
  uint32_t hash = 0;
  bool is_id = false;
  std::string_view bytes;
  auto operator<=>(const KeyName&) const = default;  // NOLINT(modernize-use-nullptr)

  static KeyName of(std::string_view bytes, bool is_id = false) {
    return {static_cast<uint32_t>(wire::key_hash(bytes.data(), bytes.size())), is_id, bytes};
  }
};

class RecordKeys {
 public:
  struct Entry {
    uint32_t hash = 0;
    uint32_t record = 0;    ///< its offset, less that of the batch
    uint32_t position = 0;  ///< of the name's bytes
    uint16_t size = 0;
    bool is_id : 1 = false;
    bool is_tombstone : 1 = false;
    bool chooses_partition : 1 = false;  ///< a key, or the ID of a record without one
  };

  /// Errors as visit_records().
  static Result<RecordKeys> of(ByteView batch, size_t max_unpacked_bytes);
  /// A visitor that adds the records of a batch with this header.
  RecordVisitor collector(const BatchHeader& header);

  /// In the order of their records.
  const std::vector<Entry>& entries() const { return entries_; }
  KeyName name_of(const Entry& entry) const {
    return {entry.hash, entry.is_id, {names_.data() + entry.position, entry.size}};
  }
  /// For one of the IDs: the hash of its record's key, or 0.
  uint32_t key_hash_of(const Entry& id) const {
    const Entry* before = &id == entries_.data() ? nullptr : &id - 1;
    return before != nullptr && before->record == id.record ? before->hash : 0;
  }
  bool has_ids() const { return has_ids_; }
  /// The first record whose ID is null, empty or too long. Such an ID has no entry.
  std::optional<uint32_t> invalid_id() const { return invalid_id_; }
  bool is_misplaced(const Entry& entry, const wire::KeyPlacement& placement,
                    uint32_t partition) const {
    return entry.chooses_partition &&
           placement.partition_of(name_of(entry).bytes, entry.hash) != partition;
  }
  size_t memory_bytes() const {
    return sizeof *this + names_.capacity() + entries_.capacity() * sizeof(Entry);
  }

 private:
  Entry& add(ByteView name, uint32_t record);
  void add_id(const RecordView& record, uint32_t number, std::vector<HeaderView>& headers);

  std::vector<Entry> entries_;
  std::string names_;
  std::optional<uint32_t> invalid_id_;
  bool has_ids_ = false;
};

/// A stored record with some name.
struct KeyHit {
  Offset offset;
  int64_t append_ms = 0;  ///< only for an ID
  bool is_tombstone = false;
  uint32_t key_hash = 0;  ///< only for an ID
  bool operator==(const KeyHit&) const = default;
};

/// What another thread has found out about the IDs of a batch.
struct IdProbe {
  Offset end;            ///< it has searched the committed records below this offset
  int64_t since_ms = 0;  ///< it may have missed earlier ones
  std::vector<std::optional<KeyHit>> last = {};  ///< by entry
};

}  // namespace strandlog::broker

// Entry: one element of a Raft log, the same bytes in memory, on disk and on the wire.
// Byte layout: store/format.md, "Entry".
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace strandlog {

/// Kinds are never reused. A reader that meets an unknown kind must refuse the entry, unless
/// EntryHeader::kSkippable is set in its flags.
enum class EntryKind : uint8_t {
  kData = 1,            ///< body: one RecordBatch v2; takes record_count offsets
  kNoop = 2,            ///< body: empty; a leader's first entry in its term
  kConfiguration = 3,   ///< body: encoded membership
  kTrim = 4,            ///< body: new log start
  kLossMarker = 5,      ///< its offsets may have held records that are lost
  kCatalog = 6,         ///< body: one catalog command (wire/schema/catalog.capnp); group 0 only
  kGroups = 7,          ///< body: one command of groups (wire/schema/groups.capnp); __groups only
  kCompacted = 8,       ///< body: one batch of records that survived compaction; takes no offsets
  kMarker = 9,          ///< body: one control batch; ends a transaction, or takes a gap's offsets
  kQueueSnapshot = 10,  ///< body: the delivery state of all queues; takes no offsets
  kQueueChanges = 11,   ///< body: changes of that state; takes no offsets
  kQueuePages = 12,     ///< body: pages of jobs, which a later state names; takes no offsets
};

constexpr bool is_queue_state(EntryKind kind) {
  return kind == EntryKind::kQueueSnapshot || kind == EntryKind::kQueueChanges ||
         kind == EntryKind::kQueuePages;
}
/// A replica can be rebuilt although every copy of such an entry's body is corrupt.
constexpr bool may_lose_body(EntryKind kind) {
  return kind == EntryKind::kData || is_queue_state(kind);
}

/// A loss marker takes more offsets than this.
constexpr uint64_t kLossMarkerOffsets = 1'000'000'000;
/// The body of the loss marker that ends a restored log. The state before it is consistent, so only
/// a reader that starts inside it has lost something.
constexpr std::string_view kRestoreSeal = "R";
/// The body of a loss marker in __groups that retires the producer IDs of all transactional IDs.
/// Releases up to 0.4.0 write no body there, and ignore this one.
constexpr std::string_view kRetiresProducers = "P";

/// The 64 bytes before every body, little-endian.
struct EntryHeader {
  static constexpr uint16_t kMagic = 0x4c53;  // "SL"
  static constexpr uint8_t kVersion = 1;
  static constexpr uint16_t kSkippable = 1;         ///< flag: a reader may ignore an unknown kind
  static constexpr uint16_t kOpensTransaction = 2;  ///< flag: a transaction's first batch here

  EntryKind kind = EntryKind::kNoop;
  uint16_t flags = 0;
  uint32_t body_bytes = 0;
  uint32_t body_crc = 0;  ///< CRC32C of the body as stored
  uint32_t record_count =
      0;  ///< offsets it takes; only kData, kLossMarker, kMarker and kGroups take any
  Index index;
  Term term;
  Offset base_offset;          ///< of its first record; of the next record when it has none
  int64_t append_time_ms = 0;  ///< the leader's, never decreasing along the log
  uint64_t chain = 0;          ///< see chain_after()

  Offset next_offset() const { return base_offset.plus(record_count); }

  bool operator==(const EntryHeader&) const = default;
};

/// What an entry is to a reader of records.
enum class EntryContent : uint8_t {
  kRecords,
  kCompactedRecords,  ///< their offsets are in the batch's header, not in the entry's
  kTransactionMarker,
  kGroupOffsets,
  kLostOffsets,     ///< they may have held records
  kSkippedOffsets,  ///< a restore seal: no record is missing
  kNothing,         ///< it takes no offsets
  kUnknown,         ///< it takes offsets, and this build cannot read it
};
EntryContent classify(const EntryHeader& header, ByteView body);

/// The records at an entry's offsets. Markers have none, and a batch that a link has copied from a
/// compacted log can have fewer than it takes offsets.
uint32_t records_in(const EntryHeader& header, ByteView body);
inline bool is_thinned(const EntryHeader& header, ByteView body) {
  return header.kind == EntryKind::kData && records_in(header, body) < header.record_count;
}

constexpr size_t kEntryHeaderBytes = 64;

/// kUnsupported for a kind that this build does not know, unless the entry is skippable.
Result<void> check_kind_is_known(const EntryHeader& header);

/// Where some fields of it begin, for those who read them before they know its group.
constexpr size_t kEntryAtKind = 3;
constexpr size_t kEntryAtBodyBytes = 12;
constexpr size_t kEntryAtBodyCrc = 16;
/// No entry is longer than this, header included; a length beyond it is damage, not a request.
constexpr size_t kMaxEntryBytes = (66u << 20);

/// chain = a 64-bit mix of the previous entry's chain, every other header field and the body CRC:
/// two logs whose chains agree at an index hold the same entries up to it (by accident 2^-64).
uint64_t chain_after(uint64_t previous_chain, const EntryHeader& header);

/// Writes the header; its own CRC is seeded with the group, so another group's entry never passes.
void encode_entry_header(const EntryHeader& header, const GroupId& group,
                         std::span<uint8_t, kEntryHeaderBytes> out);

/// Checks magic, version, header CRC and length bounds. kCorruption with the reason otherwise.
/// Only after it passes may the length in it be trusted. Needs at least 64 bytes.
Result<EntryHeader> decode_entry_header(ByteView bytes, const GroupId& group);

/// One whole entry at the start of a run of stored entries.
struct EntryView {
  EntryHeader header;
  ByteView body;
  ByteView whole;  ///< header and body as stored
};

/// Decodes the first entry of `run` and checks its body CRC. kCorruption when anything is wrong,
/// a run cut short included.
Result<EntryView> decode_entry(ByteView run, const GroupId& group);

}  // namespace strandlog

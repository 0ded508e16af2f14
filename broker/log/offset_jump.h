// The jump in a restored log's offsets.
#pragma once

#include "base/crc32c.h"
#include "broker/catalog/backup_rows.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {

inline Result<void> jump_to(Offset target, ByteView marker, Replicas& replicas, Replica& leader) {
  while (leader.stored->next_offset < target) {
    const uint64_t left = target.value - leader.stored->next_offset.value;
    // Each takes more than kLossMarkerOffsets, and fits a Kafka batch.
    const uint64_t offsets =
        left <= INT32_MAX ? left : std::min(2 * kLossMarkerOffsets, left - kLossMarkerOffsets - 1);
    TRY(replicas.propose(leader, EntryKind::kLossMarker, static_cast<uint32_t>(offsets), marker,
                         0));
  }
  return {};
}

/// Appends loss markers until the leader's log has reached CatalogPartition::offset_floor, and
/// restore seals until it has reached RestoredTopic::min_offset.
inline Result<void> jump_to_min_offset(const Catalog& catalog, Replicas& replicas,
                                       Replica& leader) {
  TRY(check_restored_topic(catalog, leader.spec.topic));
  TRY(jump_to(leader.offset_floor, {}, replicas, leader));
  Offset target = RestoredTopic::of(catalog, leader.spec.topic).min_offset;
  if (leader.stored->next_offset >= target) return {};
  // A forced recovery has left a gap. What it lost may include this jump, and records after it.
  const Offset end =
      restored_end(catalog, leader.spec.topic, leader.spec.partition).value_or(Offset{});
  if (leader.stored->next_offset > end.plus(kLossMarkerOffsets))
    target = target.plus(kLossMarkerOffsets);
  return jump_to(target, view_of(kRestoreSeal), replicas, leader);
}

/// Whether the log has dropped nothing but the jump between `from` and its `start`. A consumer
/// there has missed no record. If it were out of range, its reset could skip the new records.
inline bool is_dropped_jump(const Catalog& catalog, const store::ReplicaSpec& spec, Offset from,
                            Offset start) {
  if (start > RestoredTopic::of(catalog, spec.topic).min_offset) return false;
  const auto jump = restored_end(catalog, spec.topic, spec.partition);
  return jump && from >= *jump;
}

/// A restore seal that leads such a consumer toward the start.
inline Bytes seal_toward(const Replica& replica, Offset from, Offset start) {
  EntryHeader header;
  header.kind = EntryKind::kLossMarker;
  header.body_bytes = static_cast<uint32_t>(kRestoreSeal.size());
  header.body_crc = crc32c(view_of(kRestoreSeal));
  header.record_count =
      static_cast<uint32_t>(std::min<uint64_t>(start.value - from.value, INT32_MAX));
  header.index = replica.stored->start.index;
  header.term = replica.stored->start.term;
  header.base_offset = from;
  std::vector<uint8_t> entry(kEntryHeaderBytes + kRestoreSeal.size());
  encode_entry_header(header, replica.spec.group, std::span(entry).first<kEntryHeaderBytes>());
  std::ranges::copy(kRestoreSeal, entry.begin() + kEntryHeaderBytes);
  return Bytes::take(std::move(entry));
}

}  // namespace strandlog::broker

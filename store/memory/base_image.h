// Stored structures inside rounds: specs, notes, log starts, and one replica's part of a base
// image. Every byte: store/format.md, "Item payloads".
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "store/codec.h"
#include "store/memory/replica_log.h"

namespace strandlog::store {

std::vector<uint8_t> encode_image_replica(const ImageReplica& replica);
/// kCorruption when it cannot have been written by encode_image_replica().
Result<ImageReplica> decode_image_replica(ByteView payload);

/// Why a store in good order cannot have written this part, if so: start, terms, segments and end
/// do not make one log. Of a faulty replica nothing is asked. `has_tail`: the segments end before
/// the log does.
std::optional<std::string> contradiction_of(const ImageReplica& replica, bool has_tail = false);
/// The last entry that `segments` hold, or else the log's start.
LogPoint end_of_segments(const LogStart& start, const std::vector<SegmentRange>& segments);
/// At least the length of encode_image_replica(), without encoding it.
uint64_t image_bytes_bound(const ReplicaState& state, size_t segments);
/// Whether `segments` hold the log from its start to its end, without a gap.
bool segments_fit(const ReplicaState& s, const std::vector<SegmentRange>& segments);

void put_segments(FieldWriter& w, const std::vector<SegmentRange>& segments);
Result<std::vector<SegmentRange>> get_segments(FieldReader& r);

/// Whether a number that was read is one of Life.
constexpr bool is_life(uint16_t number) { return number == 1 || number == 2 || number == 4; }

std::vector<uint8_t> encode_made(const ReplicaSpec& spec, ByteView configuration);
struct Made {
  ReplicaSpec spec;
  Bytes configuration;
};
Result<Made> decode_made(ByteView payload);

std::vector<uint8_t> encode_note(const std::string& name, ByteView value);
Result<std::pair<std::string, Bytes>> decode_note(ByteView payload);

/// Payload of ItemKind::kTrim; index and term stand in the item.
std::vector<uint8_t> encode_trim(Offset offset, uint64_t chain);
Result<std::pair<Offset, uint64_t>> decode_trim(ByteView payload);
/// The same, or the whole log start if that has a remote log.
std::vector<uint8_t> encode_trim_item(const LogStart& start);
Result<LogStart> decode_trim_item(Index index, Term term, ByteView payload);

}  // namespace strandlog::store

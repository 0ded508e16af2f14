// The keys and values under which groups and offsets are stored: store/format.md, "State".
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "wire/group_messages.h"

namespace strandlog::broker {

constexpr const char* kGroupRows = "g";
constexpr const char* kExpiredRows = "e";

std::string group_prefix(const std::string& group);
std::string group_key(const std::string& group, uint32_t part);
/// Encodes a group as rows of about 256 KiB. Each has the name and the counters, and some of the
/// rest.
std::vector<Bytes> in_rows(wire::GroupState group);

std::string offsets_prefix(const std::string& group);
std::string offset_key(const std::string& group, const wire::TopicPartition& where);
Bytes encode_offset(const wire::CommittedOffset& offset);
/// Requires a row that the two functions above made.
wire::CommittedOffset decode_offset(const std::string& key, ByteView value);

}  // namespace strandlog::broker

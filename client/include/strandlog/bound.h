// Bound: where a read begins or ends, in each of several partitions.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "strandlog/result.h"  // its check of the C++ standard must come first

namespace strandlog::client {

struct Bound {
  enum class Kind { kStart, kEnd, kOffset, kAfterStart, kBeforeEnd, kTime, kRecordTime, kGroup };
  Kind kind = Kind::kStart;
  int64_t value = 0;  ///< an offset, a number of records, or milliseconds since 1970
  std::string group = {};

  static Bound start() { return {Kind::kStart}; }
  static Bound end() { return {Kind::kEnd}; }
  static Bound at(int64_t offset) { return {Kind::kOffset, offset}; }
  /// These two count records, so they read them. Markers and aborted records do not count.
  static Bound after_start(int64_t records) { return {Kind::kAfterStart, records}; }
  static Bound before_end(int64_t records) { return {Kind::kBeforeEnd, records}; }
  /// By the time at which the leader appended the records.
  static Bound at_time(int64_t ms_since_1970) { return {Kind::kTime, ms_since_1970}; }
  /// By the records' own timestamps.
  static Bound at_record_time(int64_t ms_since_1970) { return {Kind::kRecordTime, ms_since_1970}; }
  /// The group's committed offset, or the start of a partition in which it has none.
  static Bound of_group(std::string name) { return {Kind::kGroup, 0, std::move(name)}; }

  bool is_time() const { return kind == Kind::kTime || kind == Kind::kRecordTime; }
};

}  // namespace strandlog::client

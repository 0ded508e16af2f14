// How log starts and restore points store DeletedTimes.
#pragma once

#include "base/deleted_times.h"
#include "store/codec.h"

namespace strandlog::store {

constexpr size_t kDeletedTimesBytes = 17;

inline void put_deleted_times(FieldWriter& writer, const DeletedTimes& times) {
  writer.number(times.appended_ms).number(times.timestamp_ms);
  writer.number<uint8_t>(times.is_partial ? 1 : 0);
}

inline DeletedTimes get_deleted_times(FieldReader& reader) {
  const auto appended_ms = reader.number<int64_t>();
  const auto timestamp_ms = reader.number<int64_t>();
  const auto is_partial = reader.number<uint8_t>();
  if (is_partial > 1) reader.fail();
  return {appended_ms, timestamp_ms, is_partial == 1};
}

}  // namespace strandlog::store

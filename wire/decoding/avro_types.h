// AvroTypes: the types that Avro schemas define.
#pragma once

#include <cstdint>
#include <deque>

#include "wire/decoding/schema.h"

namespace strandlog::decoding {

struct AvroType {
  enum class Kind : uint8_t {
    kNull,
    kBoolean,
    kInt,
    kLong,
    kFloat,
    kDouble,
    kBytes,
    kString,
    kFixed,
    kEnum,
    kRecord,
    kArray,
    kMap,
    kUnion
  };
  /// As Avro requires, one that does not suit the kind is ignored.
  enum class Logical : uint8_t {
    kNone,
    kDecimal,
    kBigDecimal,
    kUuid,
    kDuration,
    kDate,
    kTime,
    kTimestamp,
    kLocalTimestamp
  };

  Kind kind = Kind::kNull;
  Logical logical = Logical::kNone;
  int64_t per_second = 0;          ///< of a time
  int64_t scale = 0;               ///< of a decimal
  uint64_t size = 0;               ///< of kFixed
  std::vector<std::string> names;  ///< fields or symbols
  std::vector<size_t> children;    ///< the types of fields, branches or items
};

/// Types refer to each other by their index, and may form cycles.
struct AvroTypes {
  static Result<AvroTypes> parse(const std::vector<SchemaText>& texts);

  std::deque<AvroType> all;
  size_t root = 0;
  size_t memory_bytes = 0;
};

}  // namespace strandlog::decoding

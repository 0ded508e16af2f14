// Schema: a compiled schema of any format, and the limits of decoding.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace strandlog::decoding {

// Of one key or value.
constexpr size_t kMaxDepth = 64;
constexpr size_t kMaxItems = 1'000'000;
constexpr size_t kMaxJsonBytes = 16u << 20;
// Of one schema, with all that it refers to.
constexpr size_t kMaxSchemaBytes = 1u << 20;
constexpr size_t kMaxReferences = 256;
constexpr size_t kMaxSchemaMemory = 16u << 20;

inline Error malformed(std::string why) { return {Code::kInvalidArgument, std::move(why)}; }
inline Error too_deep() { return {Code::kTooLarge, "it is nested too deeply"}; }
inline Error too_many_items() { return {Code::kTooLarge, "it has more than 1,000,000 items"}; }
inline Error schema_too_large() { return {Code::kTooLarge, "it needs more than 16 MiB of memory"}; }

/// Immutable, so any thread may use it.
class Schema {
 public:
  virtual ~Schema() = default;
  /// Turns the bytes after the schema ID into one line of JSON. kTooLarge at a limit.
  virtual Result<std::string> decode(std::string_view payload) const = 0;
  /// An estimate.
  virtual size_t memory_bytes() const = 0;
};
using SchemaPtr = std::shared_ptr<const Schema>;

struct SchemaText {
  std::string name;  ///< by which others refer to it
  std::string text;
};

/// The schema itself is the last text. Each text comes after those that it refers to.
using Compiler = Result<SchemaPtr> (*)(const std::vector<SchemaText>& texts);

}  // namespace strandlog::decoding

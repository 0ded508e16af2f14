// Replacements: asks the index of keys which jobs a later record has replaced or cancelled.
#pragma once

#include <unordered_map>

#include "broker/keys/key_indexes.h"
#include "broker/queue/queue_context.h"
#include "broker/queue/record_chunk.h"

namespace strandlog::broker {

/// It sees all that the leader has appended. What it decides is stored after those records, so it
/// commits only if they do.
class Replacements {
 public:
  enum class Verdict : uint8_t { kCurrent, kReplaced, kUnknown };

  Replacements(QueueContext& context, Uid uid) : context_(context), uid_(uid) {}

  /// Call it before the others, in the same step. The error says why the index cannot be used.
  Result<void> follow();
  /// The key's record before this one. Records must come in their order, or again.
  Result<std::optional<Offset>> find_replaced(const RecordChunk& chunk, const QueuedRecord& record);
  /// kUnknown while the key has an open transaction.
  Verdict judge(const RecordChunk& chunk, const QueuedRecord& record);

 private:
  Result<std::optional<KeyHit>> last_before(std::string_view key, Offset end);

  QueueContext& context_;
  const Uid uid_;
  std::optional<KeyView> view_;
  Offset compacted_end_;
  /// The index would search all later records of a frequent key.
  std::unordered_map<std::string, Offset> recent_;  // order never escapes
};

}  // namespace strandlog::broker

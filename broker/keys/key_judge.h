// Decides whether the new batches of a produce item may be stored, by their IDs and conditions.
#pragma once

#include "broker/keys/key_view.h"

namespace strandlog::broker {

struct JudgedBatch {
  const RecordKeys* keys = nullptr;
  uint32_t records = 0;
  const IdProbe* probe = nullptr;
  std::optional<int64_t> producer = {};  ///< if it is in a transaction
  std::optional<Offset> condition = {};
};

/// kInvalidArgument unless a batch with these keys can have a condition.
Result<void> check_conditional(const RecordKeys& keys, uint32_t records);

/// The first batch that must not be stored, given that those before it are stored from offset
/// `next` on. It lists at most `max_duplicates`, but at least one.
Result<std::optional<wire::KeyRefusal>> judge_batches(const KeyView& view,
                                                      std::span<const JudgedBatch> batches,
                                                      Offset next, size_t max_duplicates);

}  // namespace strandlog::broker

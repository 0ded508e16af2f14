// The file END: how far the journal is known to reach.
#pragma once

#include <optional>

#include "base/env.h"
#include "store/format/journal_format.h"

namespace strandlog::store {

constexpr const char* kEndRecordFile = "END";

struct EndRecord {
  RoundHead head;  ///< the number and boot of a durable group commit, and its digest
  /// Of a clean stop: no group commit follows, and `head` describes every replica.
  bool is_final = false;
  Term highest_term;            ///< of any replica
  uint64_t metadata_bytes = 0;  ///< the length of the metadata copy
};

Bytes encode_end_record(const StoreId& store, EndRecord record);
/// Nothing if the file is absent or empty, and kCorruption if it fails its checksums. Blocks.
Result<std::optional<EndRecord>> read_end_record(Disk& disk, const StoreId& store);

}  // namespace strandlog::store

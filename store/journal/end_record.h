// The file END: where the journal ended at the last clean stop, and what it held then.
#pragma once

#include <optional>

#include "base/env.h"
#include "store/format/journal_format.h"

namespace strandlog::store {

constexpr const char* kEndRecordFile = "END";

/// `head` has the number and boot of the last group commit, and items that describe every replica.
/// Blocks.
Result<void> write_end_record(Disk& disk, const StoreId& store, RoundHead head);
/// Nothing if the file is absent or empty, and kCorruption if it fails its checksums. Blocks.
Result<std::optional<RoundHead>> read_end_record(Disk& disk, const StoreId& store);

}  // namespace strandlog::store

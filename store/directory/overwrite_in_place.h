// On btrfs, an overwrite needs a new block. The journal must stay writable on a full disk.
#pragma once

#include <string>

#include "base/result.h"

namespace strandlog::store {

/// Turns off copy-on-write for the journal's future files, and replaces each existing one by such a
/// copy. It does nothing on other file systems. After an error, the remaining files stay as they
/// are. Blocks.
Result<void> overwrite_journal_in_place(const std::string& data_directory);

}  // namespace strandlog::store

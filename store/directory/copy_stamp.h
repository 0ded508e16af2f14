// The copy stamp: lets a data directory notice that it was copied or restored file by file.
#pragma once

#include <string>

#include "base/result.h"

namespace strandlog::store {

/// The file STAMP records its own inode number and birth time, and those of journal/. No copy of
/// the files keeps them. A block-level snapshot does, and is not noticed.
enum class StampCheck {
  kMatches,
  kAbsent,
  kDiffers,  ///< also when it cannot be read
};
StampCheck check_copy_stamp(const std::string& directory);

/// Writes STAMP as a new file. A backup that later overwrites it in place then names an older
/// inode, and differs too.
Result<void> write_copy_stamp(const std::string& directory);

}  // namespace strandlog::store

// Writes files that hold secrets.
#pragma once

#include <string>

#include "base/result.h"

namespace strandlog::security {

/// Replaces the file in one step, durably. A new file has mode 0600. A replaced file keeps its
/// mode, and its owner if the caller may set that.
Result<void> write_private_file(const std::string& path, const std::string& text);

}  // namespace strandlog::security

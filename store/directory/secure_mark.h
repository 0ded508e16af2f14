// The file SECURE: a broker has served this data directory while it refused anonymous clients.
#pragma once

#include <string>

#include "base/result.h"

namespace strandlog::store {

/// False if the directory does not exist.
bool has_secure_mark(const std::string& directory);
/// Creates or removes the mark, durably. The caller must have locked the directory.
Result<void> set_secure_mark(const std::string& directory, bool is_secure);

}  // namespace strandlog::store

// Prepares the data directory that an application has named.
#pragma once

#include <filesystem>

#include "base/result.h"

namespace strandlog::broker {

/// Creates its missing parents durably. If it exists and is empty, others lose their access to it.
Result<void> prepare_data_dir(const std::filesystem::path& path);

}  // namespace strandlog::broker

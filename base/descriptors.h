// The process's file descriptors.
#pragma once

#include <cstddef>
#include <cstdint>

namespace strandlog {

/// The soft limit.
uint64_t descriptor_limit();

/// Whether the process could open `count` more a moment ago.
bool has_free_descriptors(size_t count);

}  // namespace strandlog

// The option table of strandlogd.
#pragma once

#include "base/options.h"

namespace strandlog::broker {

constexpr int64_t kMiB = int64_t{1} << 20;
// Any one request must find room beside the journal file in use and those kept for votes and
// checkpoints.
constexpr int64_t kLargestRequest = 16 * kMiB;

/// Every setting of the daemon, with the command-line-only ones (config, help, …).
OptionTable daemon_options();

}  // namespace strandlog::broker

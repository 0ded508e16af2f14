// The option table of strandlogd.
#pragma once

#include "base/options.h"

namespace strandlog::broker {

/// Every setting of the daemon, with the command-line-only ones (config, help, …).
OptionTable daemon_options();

}  // namespace strandlog::broker

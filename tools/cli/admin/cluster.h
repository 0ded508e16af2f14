// What the commands about the whole cluster share.
#pragma once

#include "tools/cli/admin/health.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// The verdict of `health`. It fails if no broker responds.
Result<Health> measure_health(const Invocation& invocation, client::Admin& admin,
                              std::optional<int32_t> if_stop = {});

}  // namespace strandlog::tools

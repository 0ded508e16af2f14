// Where a queue begins at a position.
#pragma once

#include "tools/cli/frame/ask.h"

namespace strandlog::tools {

/// The offsets of the position in that option, in the partitions with these numbers, or in all.
Result<Offsets> queue_offsets(const Invocation& invocation, client::Client& client,
                              const std::vector<std::string>& topics,
                              const std::vector<std::string>& numbers, const std::string& option);

Command queue_rewind_command();

}  // namespace strandlog::tools

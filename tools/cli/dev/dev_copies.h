// Dev copies: a broker's disk copied at one moment, put back later, or run beside the original.
#pragma once

#include <vector>

#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// The verbs of `dev` about copies; `dir` and `exits` are what every verb of it has.
std::vector<Command> dev_copy_commands(const Option& dir, const ExitMeanings& exits);

}  // namespace strandlog::tools

// restore discard: the replicas that a broker keeps although the catalog does not know them.
#pragma once

#include "tools/cli/frame/command.h"

namespace strandlog::tools {

Command discard_command();

}  // namespace strandlog::tools

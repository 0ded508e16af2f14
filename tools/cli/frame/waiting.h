// Waiting: `--wait` for what a cluster does by itself, as long as it gets on.
#pragma once

#include <functional>
#include <string>

#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// How far it is. Each change of the words is progress, and goes to stderr.
struct Step {
  bool done = false;
  std::string words = {};
};

/// `--wait` and `--wait-timeout`.
OptionTable waiting_options(const std::string& help);

/// Looks again and again. kTimeout after --wait-timeout without progress, with what becomes of it
/// then; an error that cannot pass by itself ends it at once.
Result<void> wait_until_done(
    const Invocation& invocation, const std::function<Result<Step>()>& look,
    const std::string& afterwards = "the operation continues in the background");

}  // namespace strandlog::tools

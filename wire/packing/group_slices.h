// Divides a group command that is too large for one frame, and joins the slices again.
#pragma once

#include <vector>

#include "wire/group_messages.h"

namespace strandlog::wire {

/// Commands of the same type with about 1 MiB of topics or members each, or one larger member.
/// Empty for a command that is neither a Join nor a SetGeneration.
std::vector<groups::Command> slices_of(const groups::Command& command);

/// Adds the topics or members of the next slice. False if the two types do not fit.
bool append_slice(groups::Command& whole, groups::Command slice);

}  // namespace strandlog::wire

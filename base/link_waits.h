// The lines of a link's `waits` that a client must recognize.
#pragma once

namespace strandlog {

/// A line begins with it. Stopping the source's clients does not end this wait.
constexpr const char* kHiddenGroupsWait = "the source may hide groups";

}  // namespace strandlog

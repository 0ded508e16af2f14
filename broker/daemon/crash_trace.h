// The stack trace that a crashing broker leaves in its log.
#pragma once

namespace strandlog::broker {

/// On a fatal signal, the process writes its thread's stack to stderr, and then ends as it would
/// have. It leaves the handlers of sanitizers in place.
void trace_crashes();

}  // namespace strandlog::broker

#include "broker/embedded/exit_handlers.h"

// The linker's --wrap sends this library's registrations of static destructors here.
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" int __real___cxa_atexit(void (*handler)(void*), void* argument, void* library);
extern "C" int __wrap___cxa_atexit(void (*)(void*), void*, void*) { return 0; }
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace strandlog::broker {

int run_at_exit(void (*handler)(void*)) { return __real___cxa_atexit(handler, nullptr, nullptr); }

}  // namespace strandlog::broker

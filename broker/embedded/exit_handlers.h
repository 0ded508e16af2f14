// The library destroys none of its static objects, because brokers may run while the program exits.
#pragma once

namespace strandlog::broker {

/// In place of atexit(), which does nothing in this library.
int run_at_exit(void (*handler)(void*));

}  // namespace strandlog::broker

// A broker runs until its owner destroys it, which may be during exit(). So the static objects that
// it uses must last: this library's are never destroyed, and neither are those that RocksDB and
// OpenSSL create at their first use.
#pragma once

namespace strandlog::broker {

/// Call it while this library is loaded. The handler then runs after the destructors of the
/// application's globals, and before those of the libraries that this one needs.
void run_before_unload(void (*handler)(void*));

/// Makes a loaded shared library skip its later registrations of exit handlers, by pointing its
/// import of __cxa_atexit elsewhere. Neither RocksDB nor the loader has an interface for that.
void ignore_exit_handlers_of(const char* file_name_prefix);

}  // namespace strandlog::broker

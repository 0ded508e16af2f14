// Threads of the library and the broker that must leave the process's signals to other threads.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <thread>
#include <utility>

#include "base/log.h"

namespace strandlog {

/// For `top -H` and profiles. The name has at most 15 characters.
inline void name_this_thread(const char* name) { pthread_setname_np(pthread_self(), name); }

/// Starts `work` on a thread that blocks all signals except faults and the profiler's. Throws
/// std::system_error like std::thread.
template <class Work>
std::thread background_thread(const char* name, Work&& work) {
  struct BlockedSignals {
    BlockedSignals() {
      sigset_t all;
      sigfillset(&all);
      for (int own : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT, SIGPROF}) {
        sigdelset(&all, own);
      }
      pthread_sigmask(SIG_SETMASK, &all, &before);
    }
    ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before, nullptr); }
    sigset_t before{};
  };
  const BlockedSignals inherited_by_the_new_thread;
  return std::thread([name, sink = LogScope::current(), work = std::forward<Work>(work)]() mutable {
    name_this_thread(name);
    const LogScope scope(std::move(sink));
    work();
  });
}

}  // namespace strandlog

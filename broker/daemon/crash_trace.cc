#include "broker/daemon/crash_trace.h"

#include <execinfo.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <string_view>

namespace strandlog::broker {
namespace {

void write_crash_trace(int number) {
  constexpr std::string_view kTitle =
      "strandlogd: crashed; `addr2line -Cfip -e strandlogd OFFSET` resolves these frames:\n";
  constexpr unsigned kMaxTraceSeconds = 2;
  alarm(kMaxTraceSeconds);  // stderr may be a full pipe
  std::array<void*, 64> frames{};
  if (write(STDERR_FILENO, kTitle.data(), kTitle.size()) > 0)
    backtrace_symbols_fd(frames.data(), backtrace(frames.data(), frames.size()), STDERR_FILENO);
  alarm(0);
  raise(number);
}

}  // namespace

void trace_crashes() {
  void* frame = nullptr;
  backtrace(&frame, 1);  // the first call loads a library, which a signal handler must not do
  for (const int number : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV}) {
    struct sigaction action {};
    if (sigaction(number, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
    action.sa_handler = write_crash_trace;
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    sigaction(number, &action, nullptr);
  }
}

}  // namespace strandlog::broker

// Interrupts: Ctrl-C and SIGTERM, and how a command that has something to finish hears of them.
#include "tools/cli/frame/interrupt.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <ctime>

#include "tools/cli/frame/exit.h"

namespace strandlog::tools {
namespace {

// A signal handler can reach nothing but globals, and call only what is safe in one.
std::atomic<int64_t> first_ms{0};  ///< when the signal came; 0: none yet
std::atomic<int> wakes_up{-1};     ///< of the living OnInterrupt
static_assert(std::atomic<int64_t>::is_always_lock_free && std::atomic<int>::is_always_lock_free);

// timeout(1) and terminals may send one wish twice.
constexpr int64_t kSameWishMs = 1000;
constexpr int kWakeEveryMs = 100;
constexpr uint64_t kSignal = 1;
constexpr uint64_t kEnd = 1u << 20;

int64_t now_ms() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000 + 1;
}

void on_signal(int) {
  const int saved_errno = errno;
  const int to = wakes_up.load();
  const int64_t now = now_ms();
  int64_t first = 0;
  const bool is_first = first_ms.compare_exchange_strong(first, now);
  if (to < 0 || (!is_first && now - first >= kSameWishMs))
    _exit(static_cast<int>(Exit::kInterrupted));
  if (is_first) (void)!write(to, &kSignal, sizeof kSignal);
  errno = saved_errno;
}

}  // namespace

void watch_interrupts() {
  struct sigaction action {};
  action.sa_handler = on_signal;
  sigemptyset(&action.sa_mask);
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
  struct sigaction wake {};
  wake.sa_handler = [](int) {};
  sigemptyset(&wake.sa_mask);
  sigaction(SIGURG, &wake, nullptr);
  struct sigaction ignore {};
  ignore.sa_handler = SIG_IGN;
  sigaction(SIGPIPE, &ignore, nullptr);
}

bool interrupted() { return first_ms.load() != 0; }

void sleep_or_interrupt(std::chrono::milliseconds time) {
  using std::chrono::steady_clock;
  constexpr std::chrono::milliseconds kNoticedWithin{50};
  for (const auto end = steady_clock::now() + time; steady_clock::now() < end && !interrupted();) {
    std::this_thread::sleep_for(std::min(time, kNoticedWithin));
  }
}

OnInterrupt::OnInterrupt(std::function<void()> hurry) : event_(eventfd(0, EFD_CLOEXEC)) {
  // Taken from here on: whoever sees the thread by its name may count on that.
  wakes_up.store(event_);
  thread_ = std::thread([descriptor = event_, hurry = std::move(hurry), caller = pthread_self()] {
    pthread_setname_np(pthread_self(), "interrupts");
    uint64_t count = 0;
    while (read(descriptor, &count, sizeof count) < 0 && errno == EINTR) {
    }
    if (count == 0 || count >= kEnd) return;
    if (hurry) hurry();
    // Another thread may have taken the signal while the caller writes to who does not read.
    pollfd end{descriptor, POLLIN, 0};
    while (poll(&end, 1, kWakeEveryMs) <= 0) pthread_kill(caller, SIGURG);
  });
}

OnInterrupt::~OnInterrupt() {
  wakes_up.store(-1);
  (void)!write(event_, &kEnd, sizeof kEnd);
  thread_.join();
  close(event_);
}

}  // namespace strandlog::tools

#include "client/runtime/gate.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>

#include "base/system_env.h"
#include "client/rpc/settings.h"

namespace strandlog::client {
namespace {
constexpr size_t kFutexCount = 256;
std::atomic<size_t> next_futex{0};
}  // namespace

Gate::Gate(Turns* turns) : futex_(futex_at(next_futex++)), turns_(turns) {}

Gate::Futex& Gate::futex_at(size_t index) {
  static constinit std::array<Futex, kFutexCount> table;
  return table[index % kFutexCount];
}

void Gate::Futex::wake() {
  if (waiters == 0) return;
  ++changes;
  ::syscall(SYS_futex, &changes, FUTEX_WAKE_PRIVATE, INT_MAX);
}

void Gate::notify_every_gate() {
  for (size_t i = 0; i < kFutexCount; ++i) futex_at(i).wake();
}

void Gate::wait(const std::function<bool()>& ready) {
  while (!wait_ms(kLongestMs, ready)) continue;
}

bool Gate::wait_ms(int64_t ms, const std::function<bool()>& ready) {
  if (turns_ != nullptr) return turns_->wait_ms(ms, [&] { return with(ready); });
  if (ms <= 0) return with(ready);
  SystemClock clock;
  const Time deadline = clock.now().plus_ms(std::min(ms, kLongestMs));
  for (++futex_.waiters;;) {
    const uint32_t seen = futex_.changes;
    const bool is_ready = with(ready);
    const int64_t left_us = deadline.us - clock.now().us;
    if (is_ready || left_us <= 0) {
      --futex_.waiters;
      return is_ready;
    }
    const timespec left{left_us / 1'000'000, left_us % 1'000'000 * 1000};
    ::syscall(SYS_futex, &futex_.changes, FUTEX_WAIT_PRIVATE, seen, &left);
  }
}

}  // namespace strandlog::client

#include "tests/sim/fiber.h"

#include <sys/mman.h>

#include <utility>

#include "base/check.h"

namespace strandlog::sim {
namespace {
constexpr size_t kFiberStackBytes = 8u << 20;  // as a thread's
constexpr size_t kFiberGuardBytes = 64u << 10;
}  // namespace

Fiber::Fiber(std::function<void()> body)
    : body_(std::move(body)),
      stack_(mmap(nullptr, kFiberStackBytes, PROT_READ | PROT_WRITE,
                  MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0)) {
  CHECK(stack_ != MAP_FAILED);
  CHECK(mprotect(stack_, kFiberGuardBytes, PROT_NONE) == 0);
  CHECK(getcontext(&own_) == 0);
  own_.uc_stack.ss_sp = stack_;
  own_.uc_stack.ss_size = kFiberStackBytes;
  own_.uc_link = &caller_;
  makecontext(&own_, enter, 0);
}

Fiber::~Fiber() {
  CHECK(has_ended_);
  munmap(stack_, kFiberStackBytes);
}

void Fiber::enter() {
  Fiber& self = *resumed_;
  std::exchange(self.body_, {})();
  self.has_ended_ = true;
}

void Fiber::resume() {
  if (has_ended_) return;
  resumed_ = this;
  CHECK(swapcontext(&caller_, &own_) == 0);
}

void Fiber::suspend() { CHECK(swapcontext(&own_, &caller_) == 0); }

}  // namespace strandlog::sim

// Fiber: a Program that runs on the simulation's thread, with a stack of its own.
#pragma once

#include <ucontext.h>

#include <functional>

namespace strandlog::sim {

/// It has the interface and the contract of Program. A switch needs no scheduler, and in a process
/// without threads the standard library counts references without atomic instructions.
/// Sanitizers do not follow these switches, so their builds use Program.
class Fiber {
 public:
  explicit Fiber(std::function<void()> body);
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  void resume();
  void suspend();
  bool has_ended() const { return has_ended_; }

 private:
  static void enter();

  static inline Fiber* resumed_ = nullptr;  ///< makecontext cannot pass a pointer to enter()
  std::function<void()> body_;
  void* const stack_;
  ucontext_t own_{}, caller_{};
  bool has_ended_ = false;
};

}  // namespace strandlog::sim

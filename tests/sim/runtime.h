// SimRuntime: the client library of a simulated program, whose calls block in virtual time.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "client/runtime/runtime.h"
#include "tests/sim/client.h"
#include "tests/sim/fiber.h"
#include "tests/sim/program.h"

namespace strandlog::sim {

/// Shares the core of a SimClient, which is the process. One program at most.
class SimRuntime final : public client::Turns, public client::Runtime {
 public:
  SimRuntime(Schedule& schedule, SimClient& process);
  ~SimRuntime() override;

  void start(std::function<void()> program);
  /// Looks whether the program waits for something that is so by now.
  void look();
  /// Ends the program here and now: its calls are interrupted, and nothing comes any more.
  void finish();

  bool wait_ms(int64_t ms, const std::function<bool()>& ready) override;
  void post(Command command) override;
  void nudge() override { process_.wake(); }
  bool on_own_thread() const override { return process_.is_in_turn() || is_commanding_; }
  Time now() override { return Time{process_.now().us + skipped_us_}; }
  int64_t wall_ms() override { return process_.clock().wall_ms(); }
  Random& random() override { return dice_; }

 private:
  client::Core& core() override { return process_.core(); }
  void end(std::shared_ptr<void> part) const override { CHECK(part && !on_own_thread()); }
  void run_commands();

  Schedule& schedule_;
  SimClient& process_;
  Dice dice_;
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  std::optional<Program> program_;
#else
  std::optional<Fiber> program_;
#endif
  const std::function<bool()>* ready_ = nullptr;  ///< while the program waits …
  Time until_;                                    ///< … and how long at most
  bool is_so_ = false;                            ///< what it waited for; it is not asked again
  std::vector<Command> commands_;
  bool is_commanding_ = false;
  bool is_ending_ = false;
  int64_t skipped_us_ = 0;  ///< waited at the end, when time stands still
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace strandlog::sim

// ThreadRuntime: a Runtime on a thread, the system's clock and ZeroMQ.
#pragma once

#include <memory>

#include "client/runtime/key_source.h"
#include "client/runtime/runtime.h"

namespace strandlog::client {

class ThreadRuntime final : public Runtime {
 public:
  explicit ThreadRuntime(const ClientConfig& config, KeySource keys = {});
  /// Ends the thread. Nobody may be inside a call.
  ~ThreadRuntime() override;

  void post(Command command) override;
  void nudge() override;
  bool on_own_thread() const override;
  bool is_forked() const override;
  Time now() override;
  int64_t wall_ms() override;
  Random& random() override;

 private:
  struct Loop;
  Core& core() override;
  void end(std::shared_ptr<void> part) const override;

  std::unique_ptr<Loop> loop_;
};

}  // namespace strandlog::client

// Broker::Impl: a Node on a thread of its own.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "broker/daemon/node.h"
#include "broker/embedded/guest.h"
#include "broker/embedded/reserved_ports.h"
#include "strandlog/broker.h"

namespace strandlog {

client::Error to_public(const Error& error);
inline client::Result<void> to_public(const Result<void>& result) {
  return result.ok() ? client::Result<void>() : to_public(result.error());
}

class __attribute__((visibility("hidden"))) Broker::Impl : private broker::NodeHost {
 public:
  enum class Stage { kOpen, kReady, kLed };
  enum class End { kNone, kOrderly, kCrash };

  /// Does not wait for the thread. The last copy of the pointer stops the broker.
  static Result<std::shared_ptr<Impl>> launch(BrokerOptions options);
  Impl();
  ~Impl() override;

  Result<void> await(Stage stage, std::chrono::milliseconds timeout);
  void begin_end(End how);
  /// On the broker's own threads, it only begins.
  Result<void> end(End how);
  const broker::Settings& settings() const { return settings_; }
  /// From Stage::kOpen on: its directory names other brokers, but its settings do not.
  bool is_seedless_member() const { return is_seedless_member_; }

 private:
  Result<OptionValues> configure(BrokerOptions options);
  void run(OptionValues values);
  int control_fd() const override { return control_; }
  Result<void> on_control(broker::Shard& shard) override;
  void on_state(const std::string& state) override;
  void on_turn(const broker::Shard& shard) override;

  const pid_t process_;
  const int control_;
  broker::ReservedPorts ports_;
  broker::Settings settings_;
  std::optional<broker::Guest> guest_;  ///< while the thread has files and ports
  std::shared_ptr<const LogSink> log_;
  std::function<void(const client::Error&)> on_failure_;
  std::atomic<End> ending_ = End::kNone;
  std::atomic<int> waiters_ = 0;
  std::atomic<bool> is_seedless_member_ = false;
  bool has_turned_ = false;  ///< of the broker's thread
  bool was_ready_ = false;   ///< of the broker's thread

  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<Stage> stage_;
  std::string obstacle_ = "opening its data directory";  ///< to the next stage
  bool has_opened_ = false;
  std::optional<Result<void>> result_;

  std::mutex joining_;
  std::thread thread_;
};

}  // namespace strandlog

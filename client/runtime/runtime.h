// Runtime: what drives the core on a thread of its own, and how other threads wait for it.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>

#include "client/rpc/port.h"
#include "client/runtime/core.h"
#include "client/runtime/gate.h"
#include "strandlog/client.h"

namespace strandlog::client {

/// Any thread may call it; commands run on its own thread, in order. Calls that wait for an answer
/// fail with kInterrupted after interrupt(), and with kInvalidArgument on its own thread, which is
/// the one that would bring the answer.
class Runtime : public Port {
 public:
  explicit Runtime(Turns* turns = nullptr) : turns_(turns), calls_(turns) {}
  /// What a program uses; the runtime lives as long as anything of it.
  static Client client_on(std::unique_ptr<Runtime> runtime, ClientConfig config);

  using Command = std::function<void(Core&, Time)>;
  virtual void post(Command command) = 0;
  /// Posts and waits until it has run.
  void run(Command command);
  /// Lets the core look at its sources soon. Cheap when it is about to anyway.
  virtual void nudge() = 0;
  virtual bool on_own_thread() const = 0;
  /// In the child of a fork() its thread is gone, and any of its locks may be held for ever.
  virtual bool is_forked() const { return false; }
  /// Of a part whose end waits for the library's thread. Where the last copy goes on that very
  /// thread, in a callback, another one ends the part.
  template <class Part>
  std::shared_ptr<Part> handle_to(std::shared_ptr<Part> part) {
    Part* shown = part.get();
    return {shown, [this, part = std::move(part)](Part*) mutable { end(std::move(part)); }};
  }

  /// From now on nobody waits in here, and all who wait at a gate check again.
  /// It is async-signal-safe.
  void interrupt();
  bool interrupted() const { return interrupted_.load(); }

  /// For the gates of whoever uses it; null where threads run by themselves.
  Turns* turns() const { return turns_; }

  void pause(int64_t ms) override;
  Reply call(const std::string& address, wire::RequestBody body, int64_t timeout_ms) override;
  std::vector<Reply> call_all(std::vector<Ask> asks, int64_t timeout_ms) override;
  AnyReply ask_any(wire::RequestBody body, int64_t timeout_ms, int64_t attempt_ms) override;
  void require_catalog(uint64_t index) override;

  /// For the work of a close(), which interrupt() does not end.
  class ClosingPort : public Port {
   public:
    explicit ClosingPort(Runtime& runtime) : runtime_(runtime) {}
    Time now() override { return runtime_.now(); }
    int64_t wall_ms() override { return runtime_.wall_ms(); }
    Random& random() override { return runtime_.random(); }
    void pause(int64_t ms) override {
      (void)runtime_.calls_.wait_ms(ms, [] { return false; });
    }
    Reply call(const std::string& address, wire::RequestBody body, int64_t timeout_ms) override {
      return call_all({{address, std::move(body)}}, timeout_ms).front();
    }
    std::vector<Reply> call_all(std::vector<Ask> asks, int64_t timeout_ms) override {
      return runtime_.send_all(std::move(asks), timeout_ms, true);
    }
    AnyReply ask_any(wire::RequestBody body, int64_t timeout_ms, int64_t attempt_ms) override {
      return runtime_.send_to_any(std::move(body), timeout_ms, attempt_ms, true);
    }
    void require_catalog(uint64_t index) override { runtime_.require_catalog(index); }

   private:
    Runtime& runtime_;
  };

  Time deadline_after(milliseconds timeout);
  /// Rounded up, and 0 after the deadline.
  int64_t left_ms(Time deadline) {
    return std::max<int64_t>(deadline.us - now().us + 999, 0) / 1000;
  }

  /// A topic's partitions as known `since`, else, or when so many are not known, asked for.
  Result<TopicRoute> lookup(const std::string& topic, size_t partitions, int64_t timeout_ms,
                            Time since = {});
  /// The same for one partition: kNotFound unless the topic has it.
  Result<TopicRoute> lookup(const TopicPartition& where, int64_t timeout_ms, Time since = {});

 private:
  template <class T>
  class Slip;
  std::optional<Error> why_not_wait() const;
  std::vector<Reply> send_all(std::vector<Ask> asks, int64_t timeout_ms, bool is_closing);
  AnyReply send_to_any(wire::RequestBody body, int64_t timeout_ms, int64_t attempt_ms,
                       bool is_closing);
  /// On its own thread alone.
  virtual Core& core() = 0;
  /// Lets go of it, on another thread if this is its own.
  virtual void end(std::shared_ptr<void> part) const = 0;

  Turns* turns_;
  Gate calls_;  ///< of everybody who waits for an answer
  std::atomic<bool> interrupted_{false};
};

Error interrupted_error(Written written);
Error forked_error();

/// For what is inside of a class that the shared library shows.
#define STRANDLOG_HIDDEN __attribute__((visibility("hidden")))

/// What a Client is made of.
class STRANDLOG_HIDDEN Client::Impl {
 public:
  Impl(ClientConfig given, std::unique_ptr<Runtime> on)
      : config(std::move(given)), owned_(std::move(on)), runtime(*owned_) {}
  ClientConfig config;
  std::atomic<bool> has_seen_floor_level = false;  ///< in its cluster

 private:
  std::unique_ptr<Runtime> owned_;

 public:
  Runtime& runtime;
};

}  // namespace strandlog::client

// ThreadRuntime: the only file of the client with a thread and the real clock.
#include "client/runtime/thread_runtime.h"

#include <algorithm>
#include <thread>

#include "base/background_thread.h"
#include "base/system_env.h"
#include "wire/zmq_transport.h"

namespace strandlog::client {
namespace {

// SystemRandom buffers; several threads may found or make producers at once.
class LockedRandom : public Random {
 public:
  uint64_t next() override {
    std::lock_guard lock(mutex_);
    return random_.next();
  }

 private:
  std::mutex mutex_;
  SystemRandom random_;
};

std::atomic<uint64_t> forks{0};  // that lie between the program's start and this process

uint64_t watch_forks() {
  [[maybe_unused]] static const int registered = pthread_atfork(nullptr, nullptr, [] { ++forks; });
  return forks;
}

std::shared_ptr<const LogSink> log_sink_of(const ClientConfig& config) {
  auto sink =
      std::make_shared<LogSink>(LogSink{static_cast<strandlog::LogLevel>(config.log_level)});
  if (config.on_log) {
    sink->write = [callback = config.on_log](strandlog::LogLevel level, std::string text) {
      callback({static_cast<LogLevel>(level), std::move(text)});
    };
  }
  return sink;
}

void log_connection(const ConnectionEvent& event) {
  const LogField address = kv("address", event.address);
  if (event.kind == ConnectionEvent::Kind::kConnected) {
    LOG(kInfo, "connected", address);
  } else {
    LOG(kInfo, event.kind == ConnectionEvent::Kind::kFailed ? "connection failed" : "disconnected",
        address, kv("why", event.reason));
  }
}

// The library wakes at least this often, whatever the core says.
constexpr int64_t kLongestWaitUs = 1'000'000;
}  // namespace

struct ThreadRuntime::Loop {
  Loop(const ClientConfig& config, KeySource source)
      : keys(std::move(source)),
        transport({.max_message_bytes = wire::kLargeFrameBytes, .curve = keys.curve_options()}),
        core(transport, {config.servers, config.client_id, config.connect_timeout.count()}) {}

  void work() {
    std::vector<Command> taken;
    std::vector<NetEvent> events;
    while (!stopping.load()) {
      Time next = core.next_deadline();
      int64_t wait_us = std::clamp<int64_t>(next.us - clock.now().us, 0, kLongestWaitUs);
      transport.wait(wait_us, {});
      // Before looking: whoever adds something after this wakes the next wait.
      nudged.store(false);
      {
        std::lock_guard lock(mutex);
        taken.swap(commands);
      }
      Time now = clock.now();
      for (Command& command : taken) command(core, now);
      taken.clear();
      if (keys.reload(now)) transport.reconnect();
      transport.poll(events);
      for (NetEvent& event : events) core.handle(now, std::move(event));
      events.clear();
      core.turn(now);
    }
  }

  const uint64_t forks_at_start = watch_forks();
  SystemClock clock;
  LockedRandom random;
  KeySource keys;
  wire::ZmqTransport transport;
  Core core;
  std::mutex mutex;
  std::vector<Command> commands;
  std::atomic<bool> nudged{false};
  std::atomic<bool> stopping{false};
  std::thread thread;
};

ThreadRuntime::ThreadRuntime(const ClientConfig& config, KeySource keys)
    : loop_(std::make_unique<Loop>(config, std::move(keys))) {
  loop_->core.requests().observe([callback = config.on_connection](const ConnectionEvent& event) {
    log_connection(event);
    if (callback) callback(event);
  });
  const LogScope inherited_by_the_thread(log_sink_of(config));
  loop_->thread = background_thread("strandlog-io", [loop = loop_.get()] { loop->work(); });
}

ThreadRuntime::~ThreadRuntime() {
  loop_->stopping.store(true);
  loop_->transport.wake();
  loop_->thread.join();
}

bool ThreadRuntime::on_own_thread() const {
  return std::this_thread::get_id() == loop_->thread.get_id();
}

bool ThreadRuntime::is_forked() const { return loop_->forks_at_start != forks; }

void ThreadRuntime::end(std::shared_ptr<void> part) const {
  if (is_forked()) {
    // Its destructor would wait for the parent's thread, and use the parent's connections.
    (void)std::make_unique<std::shared_ptr<void>>(std::move(part)).release();
    return;
  }
  if (!on_own_thread()) return;  // with `part`
  background_thread("strandlog-io", [part = std::move(part)]() mutable { part.reset(); }).detach();
}

void ThreadRuntime::nudge() {
  if (!loop_->nudged.exchange(true)) loop_->transport.wake();
}

void ThreadRuntime::post(Command command) {
  if (is_forked()) return;
  {
    std::lock_guard lock(loop_->mutex);
    loop_->commands.push_back(std::move(command));
  }
  nudge();
}

Core& ThreadRuntime::core() { return loop_->core; }
Time ThreadRuntime::now() { return loop_->clock.now(); }
int64_t ThreadRuntime::wall_ms() { return loop_->clock.wall_ms(); }
Random& ThreadRuntime::random() { return loop_->random; }

}  // namespace strandlog::client

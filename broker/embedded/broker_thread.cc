#include "broker/embedded/broker_thread.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <filesystem>

#include "base/background_thread.h"
#include "base/descriptors.h"
#include "base/printable.h"
#include "broker/daemon/runtime_settings.h"
#include "broker/embedded/data_dir.h"

namespace strandlog {
namespace {

constexpr size_t kDescriptorsToStart = 96;

Error in_forked_child() { return {Code::kClosed, "this broker belongs to the parent process"}; }

/// The daemon's flags are no settings, and the environment belongs to the application.
Result<OptionValues> parse_settings(const std::map<std::string, std::string>& settings) {
  const OptionTable table = broker::daemon_options();
  OptionSources sources;
  for (const auto& [name, value] : settings) {
    const auto option = std::ranges::find(table, name, &Option::name);
    const bool is_flag =
        option != table.end() && option->env.empty() && name != "accept-copied-directory";
    if (is_flag || name == "config")
      return Error{Code::kInvalidArgument, name + " is an option of strandlogd, and no setting"};
    if (!value.empty())
      sources.arguments.push_back(std::string("--").append(name).append("=").append(value));
  }
  return parse_options(table, sources);
}

std::vector<std::string> listen_addresses(const broker::Settings& settings) {
  std::vector addresses{settings.broker.listen, settings.broker.listen_peer, settings.listen_http};
  for (const auto& listener : settings.broker.kafka.listeners) addresses.push_back(listener.listen);
  return addresses;
}

}  // namespace

client::Error to_public(const Error& error) {
  return {static_cast<client::Code>(error.code),
          is_retriable(error.code) ? client::Retry::kSafe : client::Retry::kNever,
          client::Written::kNo, printable(error.text)};
}

Broker::Impl::Impl() : process_(::getpid()), control_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

Broker::Impl::~Impl() {
  if (thread_.joinable()) thread_.detach();  // a callback has destroyed the Broker
  if (control_ >= 0) ::close(control_);
}

Result<OptionValues> Broker::Impl::configure(BrokerOptions options) {
  auto& settings = options.settings;
  if (!options.data_dir.empty()) settings["data.dir"] = options.data_dir;
  if (settings["data.dir"].empty()) return Error{Code::kInvalidArgument, "data_dir is empty"};
  if (options.kafka) settings.emplace("listen.kafka", broker::kAnyLoopbackPort);
  settings.insert({{"broker.id", "1"},
                   {"listen", broker::kAnyLoopbackPort},
                   {"listen.peer", broker::kAnyLoopbackPort},
                   {"log.level", "warn"},
                   {"memory.budget", "1GiB"},
                   {"worker.threads", "0"},
                   {"network.threads", "0"}});
  for (const char* name : {"listen", "listen.peer", "listen.kafka", "listen.http"}) {
    ASSIGN(settings[name], ports_.fill_in(settings[name]));
  }
  ASSIGN(OptionValues values, parse_settings(settings));
  ASSIGN(settings_, broker::settings_from(values));
  settings_.owns_process = false;
  settings_.broker.found_alone = settings_.broker.seeds.empty();
  // The application may change its working directory.
  settings_.data_dir = settings_.broker.data_dir = std::filesystem::absolute(settings_.data_dir);

  LogSink sink{broker::log_level_in(values), {}, {kv("node", settings_.broker.id)}};
  if (options.on_log) {
    sink.write = [callback = std::move(options.on_log)](LogLevel level, std::string text) {
      callback({static_cast<client::LogLevel>(level), std::move(text)});
    };
  }
  log_ = std::make_shared<LogSink>(std::move(sink));
  on_failure_ = std::move(options.on_failure);
  return values;
}

Result<std::shared_ptr<Broker::Impl>> Broker::Impl::launch(BrokerOptions options) try {
  auto self = std::make_shared<Impl>();
  if (self->control_ < 0 || !has_free_descriptors(kDescriptorsToStart))
    return Error{Code::kIo, "a broker needs 96 free file descriptors to start: see ulimit -n"};
  ASSIGN(OptionValues values, self->configure(std::move(options)));
  TRY(broker::prepare_data_dir(self->settings_.data_dir));
  self->guest_.emplace(self->settings_.data_dir, listen_addresses(self->settings_),
                       [weak = std::weak_ptr(self)] {
                         if (const auto running = weak.lock()) (void)running->end(End::kOrderly);
                       });
  const LogScope inherited_by_the_thread(self->log_);
  self->thread_ = background_thread("strandlog-loop",
                                    [self, values]() mutable { self->run(std::move(values)); });
  return std::shared_ptr<Impl>(self.get(), [self](Impl*) { (void)self->end(End::kOrderly); });
} catch (const std::system_error& error) {
  return Error{Code::kIo, std::string("cannot start a broker: ") + error.what()};
}

void Broker::Impl::run(OptionValues values) {
  Result<void> result;
  try {
    auto node = broker::Node::prepare(std::move(values), settings_);
    result = node.ok() ? node->run(*this) : node.error();
  } catch (const std::exception& error) {
    result = Error{Code::kIo, std::string("the broker lacks a resource: ") + error.what()};
  }
  guest_.reset();
  if (!result.ok() && result.error().code == Code::kInterrupted) result = {};
  std::unique_lock lock(mutex_);
  result_ = result;
  const bool reports = has_opened_ && !result.ok() && on_failure_;
  lock.unlock();
  changed_.notify_all();
  if (reports) on_failure_(to_public(result.error()));
}

Result<void> Broker::Impl::on_control(broker::Shard& shard) {
  eventfd_t count = 0;
  (void)::eventfd_read(control_, &count);
  if (ending_ == End::kCrash) return Error{Code::kInterrupted, "crashed on request"};
  if (ending_ == End::kOrderly) shard.begin_stop();
  return {};
}

void Broker::Impl::on_state(const std::string& /*state*/) { was_ready_ = false; }

void Broker::Impl::on_turn(const broker::Shard& shard) {
  if (waiters_ == 0 && was_ready_) return;
  if (!std::exchange(has_turned_, true) && settings_.broker.seeds.empty() &&
      shard.knows_other_members()) {
    is_seedless_member_ = true;
    LOG(kWarn,
        "this broker belongs to a cluster of several, but has no seeds: set them, or it creates "
        "another cluster if its directory is lost");
  }
  const std::lock_guard lock(mutex_);
  has_opened_ = true;
  stage_ = Stage::kOpen;
  const BrokerStage reached = shard.stage();
  if (reached.phase != BrokerPhase::kReady) {
    obstacle_ = reached.text;
  } else {
    was_ready_ = true;
    stage_ = shard.is_led_everywhere() ? Stage::kLed : Stage::kReady;
    obstacle_ = "a partition has no leader";
  }
  changed_.notify_all();
}

Result<void> Broker::Impl::await(Stage stage, std::chrono::milliseconds timeout) {
  constexpr std::chrono::milliseconds kLongest = std::chrono::years(1);
  if (::getpid() != process_) return in_forked_child();
  std::unique_lock lock(mutex_);
  if (timeout.count() > 0) stage_.reset();  // once ready, it is only updated while somebody waits
  ++waiters_;
  (void)::eventfd_write(control_, 1);
  changed_.wait_for(lock, std::clamp(timeout, {}, kLongest),
                    [&] { return result_ || stage_ >= stage; });
  --waiters_;
  if (result_) return result_->ok() ? Error{Code::kClosed, "the broker has stopped"} : *result_;
  if (stage_ >= stage) return {};
  return Error{Code::kTimeout, "timed out waiting for broker " +
                                   std::to_string(settings_.broker.id.value) + ": " + obstacle_};
}

void Broker::Impl::begin_end(End how) {
  if (::getpid() != process_) return;
  ending_ = how;
  (void)::eventfd_write(control_, 1);
}

Result<void> Broker::Impl::end(End how) {
  if (::getpid() != process_) return in_forked_child();
  begin_end(how);
  if (LogScope::current() == log_) return {};  // its threads have inherited that
  const std::lock_guard lock(joining_);
  if (thread_.joinable()) thread_.join();
  return *result_;
}

}  // namespace strandlog

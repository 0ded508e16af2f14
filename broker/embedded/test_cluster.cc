// TestCluster: embedded brokers with reserved ports, in a temporary directory.
#include "strandlog/test_cluster.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "base/system_env.h"
#include "broker/embedded/broker_thread.h"
#include "strandlog/admin.h"

namespace strandlog {

class __attribute__((visibility("hidden"))) TestCluster::Impl {
 public:
  using Stage = Broker::Impl::Stage;
  using End = Broker::Impl::End;

  explicit Impl(TestClusterOptions options) : options_(std::move(options)) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() {
    if (::getpid() != process_) return;
    (void)end_all(End::kCrash);
    std::error_code ignored;
    if (!root_.empty()) std::filesystem::remove_all(root_, ignored);
  }

  Result<void> start();
  Result<void> end(int id, End how);
  Result<void> end_all(End how);
  Result<void> wipe(int id);
  Result<void> restart(int id);
  Result<void> await(Stage stage);
  client::Result<void> await_health();
  std::vector<std::string> addresses(const std::string& setting) const;
  std::string address_list(const std::string& setting) const;

 private:
  Result<void> check(int id) const;
  Result<void> make_root();
  Result<void> configure(int id);
  client::Result<client::Client> connect() const;
  Result<void> initialize() const;

  const pid_t process_ = ::getpid();
  TestClusterOptions options_;
  std::string root_;
  std::optional<broker::Guest> guest_;  ///< exit() destroys no local TestCluster
  broker::ReservedPorts ports_;
  std::map<int, BrokerOptions> brokers_;
  std::map<int, std::shared_ptr<Broker::Impl>> running_;
};

Result<void> TestCluster::Impl::make_root() {
  std::error_code error;
  const auto parent = options_.parent_dir.empty()
                          ? std::filesystem::temp_directory_path(error)
                          : std::filesystem::absolute(options_.parent_dir, error);
  std::string path = parent / "strandlog-test.XXXXXX";
  if (!error && ::mkdtemp(path.data()) == nullptr) error = {errno, std::generic_category()};
  if (error) return Error{Code::kIo, "cannot create " + path + ": " + error.message()};
  root_ = std::move(path);
  guest_.emplace("", std::vector<std::string>(), [root = root_] {
    std::error_code ignored;
    std::filesystem::remove_all(root, ignored);
  });
  return {};
}

Result<void> TestCluster::Impl::configure(int id) {
  BrokerOptions& one = brokers_[id];
  one.settings = {{"broker.id", std::to_string(id)},
                  {"data.dir", root_ + "/broker-" + std::to_string(id)},
                  {"seeds", ""}};
  for (const char* name : {"listen", "listen.peer", "listen.kafka"}) {
    ASSIGN(one.settings[name], ports_.fill_in(broker::kAnyLoopbackPort));
  }
  for (const auto& setting : options_.settings) {
    if (!one.settings.insert(setting).second || setting.first == "security.dir")
      return Error{Code::kInvalidArgument, "a TestCluster does not take the setting " +
                                               setting.first + ": use Broker::start()"};
  }
  one.settings.insert({{"log.level", "error"}, {"group.initial.rebalance.delay.ms", "0"}});
  one.on_log = options_.on_log;
  if (options_.on_failure) one.on_failure = std::bind_front(options_.on_failure, id);
  return {};
}

Result<void> TestCluster::Impl::start() {
  constexpr int kMaxBrokers = 9;
  if (options_.brokers < 1 || options_.brokers > kMaxBrokers)
    return Error{Code::kInvalidArgument, "a TestCluster has 1 to 9 brokers"};
  TRY(make_root());
  for (int id = 1; id <= options_.brokers; ++id) TRY(configure(id));
  for (auto& [id, one] : brokers_) {
    if (options_.brokers > 1) one.settings["seeds"] = address_list("listen.peer");
    TRY(restart(id));
  }
  if (options_.brokers > 1) TRY(initialize());
  return await(Stage::kReady);
}

client::Result<client::Client> TestCluster::Impl::connect() const {
  // The environment may name a key file for another cluster.
  return client::Client::connect(
      {.servers = addresses("listen"), .on_log = options_.on_log, .reads_environment = false});
}

Result<void> TestCluster::Impl::initialize() const {
  auto connected = connect();
  const auto done = connected.ok() ? connected->admin().initialize_if_needed(addresses("listen"))
                                   : connected.error();
  if (done.ok()) return {};
  return Error{static_cast<Code>(done.error().code), done.error().text};
}

Result<void> TestCluster::Impl::await(Stage stage) {
  if (running_.empty()) return Error{Code::kClosed, "no broker is running"};
  SystemClock clock;
  const Time began = clock.now();
  for (const auto& [id, one] : running_)
    TRY(one->await(
        stage, options_.timeout - std::chrono::milliseconds((clock.now().us - began.us) / 1000)));
  return {};
}

client::Result<void> TestCluster::Impl::await_health() {
  constexpr std::chrono::milliseconds kBetweenChecks{50};
  SystemClock clock;
  const Time began = clock.now();
  if (const auto led = await(Stage::kLed); !led.ok()) return to_public(led.error());
  auto connected = connect();
  if (!connected.ok()) return connected.error();
  for (;;) {
    const auto health = connected->admin().health(client::HealthScope::kReplication);
    if (health.ok() && health->is_healthy) return {};
    if (std::chrono::milliseconds((clock.now().us - began.us) / 1000) >= options_.timeout)
      return to_public(
          Error{Code::kTimeout, "the cluster is not healthy: " +
                                    (health.ok() ? health->reasons.front() : health.error().text)});
    std::this_thread::sleep_for(kBetweenChecks);
  }
}

Result<void> TestCluster::Impl::check(int id) const {
  if (::getpid() != process_)
    return Error{Code::kClosed, "this cluster belongs to the parent process"};
  if (!brokers_.contains(id))
    return Error{Code::kNotFound,
                 "the cluster has brokers 1 to " + std::to_string(options_.brokers)};
  return {};
}

Result<void> TestCluster::Impl::end(int id, End how) {
  TRY(check(id));
  const auto one = running_.extract(id);
  return one ? one.mapped()->end(how) : Result<void>();
}

Result<void> TestCluster::Impl::end_all(End how) {
  if (how == End::kCrash) {
    for (const auto& [id, one] : running_) one->begin_end(how);
  }
  Result<void> first;
  for (const auto& [id, one] : brokers_) {
    if (auto ended = end(id, how); first.ok()) first = std::move(ended);
  }
  return first;
}

Result<void> TestCluster::Impl::wipe(int id) {
  TRY(check(id));
  (void)end(id, End::kCrash);  // it may have failed earlier
  std::error_code error;
  std::filesystem::remove_all(brokers_.at(id).settings.at("data.dir"), error);
  if (error) return Error{Code::kIo, "cannot delete the broker's data: " + error.message()};
  return {};
}

Result<void> TestCluster::Impl::restart(int id) {
  TRY(check(id));
  (void)end(id, End::kOrderly);
  ASSIGN(auto one, Broker::Impl::launch(brokers_.at(id)));
  TRY(one->await(Stage::kOpen, options_.timeout));
  running_[id] = std::move(one);
  return {};
}

std::vector<std::string> TestCluster::Impl::addresses(const std::string& setting) const {
  std::vector<std::string> all;
  for (const auto& [id, one] : brokers_) all.push_back(one.settings.at(setting));
  return all;
}

std::string TestCluster::Impl::address_list(const std::string& setting) const {
  std::string list;
  for (const std::string& address : addresses(setting))
    list.append(list.empty() ? "" : ",").append(address);
  return list;
}

TestCluster::TestCluster(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
TestCluster::TestCluster(TestCluster&&) noexcept = default;
TestCluster& TestCluster::operator=(TestCluster&&) noexcept = default;
TestCluster::~TestCluster() = default;

client::Result<TestCluster> TestCluster::start(TestClusterOptions options) {
  auto impl = std::make_unique<Impl>(std::move(options));
  if (const auto started = impl->start(); !started.ok()) return to_public(started.error());
  return TestCluster(std::move(impl));
}

std::vector<std::string> TestCluster::servers() const { return impl_->addresses("listen"); }
std::string TestCluster::kafka_servers() const { return impl_->address_list("listen.kafka"); }
client::Result<void> TestCluster::crash(int broker) {
  return to_public(impl_->end(broker, Impl::End::kCrash));
}
client::Result<void> TestCluster::stop(int broker) {
  return to_public(impl_->end(broker, Impl::End::kOrderly));
}
client::Result<void> TestCluster::wipe(int broker) { return to_public(impl_->wipe(broker)); }
client::Result<void> TestCluster::restart(int broker) { return to_public(impl_->restart(broker)); }
client::Result<void> TestCluster::wait_until_healthy() { return impl_->await_health(); }
client::Result<void> TestCluster::wait_for_leaders() {
  return to_public(impl_->await(Impl::Stage::kLed));
}
client::Result<void> TestCluster::stop() { return to_public(impl_->end_all(Impl::End::kOrderly)); }

}  // namespace strandlog

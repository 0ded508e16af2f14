#include "broker/daemon/node.h"

#include <algorithm>

#include "base/descriptors.h"
#include "base/system_env.h"
#include "base/version.h"
#include "broker/daemon/bucket_threads.h"
#include "broker/daemon/directory_labels.h"
#include "broker/daemon/lost_space.h"
#include "broker/daemon/ports.h"
#include "broker/daemon/source_threads.h"
#include "broker/daemon/state_directory.h"
#include "broker/http/port.h"
#include "store/directory/data_directory.h"
#include "store/directory/overwrite_in_place.h"
#include "store/directory/secure_mark.h"
#include "store/disk/posix_disk.h"

namespace strandlog::broker {
namespace {

Result<void> listen_for_http(http::Port& port, const Settings& settings) {
  if (settings.listen_http.empty() || port.is_listening()) return {};
  auto listening = port.listen(settings.listen_http);
  if (listening.ok()) {
    LOG(kInfo, "listening for HTTP",
        kv("console",
           (settings.broker.security.is_on() ? "https://" : "http://") + settings.listen_http));
  } else if (settings.is_http_optional) {
    LOG(kWarn, "not listening for HTTP: set listen.http to a free address",
        kv("why", listening.error().text));
    return {};
  }
  return listening;
}

/// Whether other brokers can rebuild this one: they have said so, or its settings name some.
bool may_quarantine(const BrokerConfig& config, const Error& why) {
  const bool has_others = std::ranges::any_of(config.seeds, [&](const std::string& seed) {
    return seed != config.advertise_peer && seed != config.listen_peer;
  });
  return !config.found_alone &&
         (why.code == Code::kStale || (why.code == Code::kCorruption && has_others));
}

/// An application's AWS credentials are not the broker's, unless its settings ask for S3.
Result<store::S3Settings> s3_settings_of(const OptionValues& values, const Settings& settings) {
  if (settings.owns_process || settings.broker.archive.url.starts_with("s3://") ||
      values.has("archive.s3.endpoint") || values.has("archive.s3.region"))
    return store::S3Settings::from(values);
  return Error{
      Code::kInvalidArgument,
      "an embedded broker uses S3 only with archive.url, archive.s3.region or archive.s3.endpoint"};
}

decoding::Download download_from(const store::WebSource::Settings& registry) {
  // The wait occupies one of the few workers of the HTTP port.
  constexpr long kTimeoutMs = 5000;
  return [source = std::make_shared<store::WebSource>(registry)](const std::string& path) {
    return source->get(path, kTimeoutMs, decoding::kMaxResponseBytes, decoding::kMissingMark);
  };
}

/// A configuration that has lost a line must not open a secure broker's records to everybody.
Result<void> check_downgrade(const Settings& settings) {
  const SecurityConfig& security = settings.broker.security;
  const bool is_allowed = security.allows_downgrade;
  if (!security.admits_anonymous() || !store::has_secure_mark(settings.data_dir)) {
    if (is_allowed)
      LOG(kWarn,
          "security.allow.downgrade is not needed now, unless a restore or a link takes secured "
          "data: remove it, so that a later mistake cannot turn security off");
    return {};
  }
  const std::string cause =
      security.is_on() ? "security.mode is prepare" : "security.dir is not set";
  if (is_allowed) {
    LOG(kWarn, "this data directory was secure, and every client now gets all rights",
        kv("why", cause));
    return {};
  }
  return Error{Code::kInvalidArgument,
               settings.data_dir + " was last served with security, but " + cause +
                   ": correct that, or set security.allow.downgrade=true to give every client all "
                   "rights"};
}

wire::TlsSource tls_of(const SecurityFiles* files) {
  if (files == nullptr) return {};
  return [files] { return files->tls(); };
}

}  // namespace

/// Has what outlives a data directory that is quarantined.
class Node::Runner {
 public:
  Runner(const Node& node, NodeHost& host)
      : values_(node.values_),
        settings_(node.settings_),
        files_(node.files_.get()),
        tokens_(node.tokens_.get()),
        users_(node.users_.get()),
        host_(host),
        http_({settings_.broker.security.mode, settings_.has_open_metrics, tokens_,
               settings_.http_hosts, settings_.allows_anonymous_writes,
               settings_.schema_registry.url.empty() ? nullptr : &decoder_},
              tls_of(files_), users_) {}

  /// kCorruption or kStale if the directory cannot be trusted.
  Result<void> open_and_serve();
  /// Leaves an empty data directory, or logs why it cannot.
  bool quarantine(const Error& why);
  /// The broker has stopped by itself, to move its tables to the disk.
  bool is_reopening() const { return is_reopening_; }

 private:
  Result<void> serve(Shard& shard, Ports& ports, store::PosixDisk& disk,
                     store::DataDirectory& directory, StateDirectory& state, Clock& clock);
  void publish_counters(Shard& shard, const store::PosixDisk& disk);

  const OptionValues& values_;
  const Settings& settings_;
  const SecurityFiles* files_;
  TokenKeys* tokens_;
  wire::LocalUsers* users_;
  NodeHost& host_;
  SystemClock registry_clock_;
  decoding::RecordDecoder decoder_{download_from(settings_.schema_registry),
                                   settings_.compile_protobuf, registry_clock_};
  http::Port http_;
  Events events_{SystemRandom().next()};
  bool is_reopening_ = false;
  unsigned reopenings_ = 0;
  Result<void> journal_in_place_;
};

void Node::Runner::publish_counters(Shard& shard, const store::PosixDisk& disk) {
  shard.set_counter(counter_name("log_lines_dropped_total"), dropped_log_lines());
  shard.set_counter(counter_name("idle_files_closed_total"), disk.idle_files_closed());
  shard.set_counter(counter_name("http_connections"), http_.connections());
  if (const auto error = decoder_.recent_failure())
    shard.conditions().raise(condition_kind("schema-registry-failing"), error->text);
  if (!journal_in_place_.ok())
    shard.conditions().raise(
        condition_kind("journal-copy-on-write"),
        "could not make its journal overwrite in place: " + journal_in_place_.error().text);
  if (tokens_ == nullptr) return;
  shard.set_counter(counter_name("oauth_keys_missing"), tokens_->has_keys() ? 0 : 1);
  const auto [age_ms, failure] = tokens_->freshness();
  shard.set_counter(counter_name("oauth_keys_age_seconds"), static_cast<uint64_t>(age_ms / 1000));
  if (!failure.empty() && tokens_->has_keys())
    shard.conditions().raise(
        condition_kind("oauth-keys-stale"),
        "cannot refresh its OAuth keys, and refuses tokens with a new key: " + failure);
}

Result<void> Node::Runner::serve(Shard& shard, Ports& ports, store::PosixDisk& disk,
                                 store::DataDirectory& directory, StateDirectory& state,
                                 Clock& clock) {
  constexpr int64_t kLongestWaitUs = 1'000'000;
  constexpr int64_t kStableTablesMs = 86'400'000;  // after this, the next wait is short again
  const Time opened_at = clock.now();
  std::string reported;
  LostSpace lost(directory.path());
  DirectoryLabels labels(directory, !settings_.broker.security.admits_anonymous());
  Time publish_at;
  uint64_t busy_us = 0;
  http::Gateway& gateway = http_.gateway();
  std::vector<int> wake_fds = {disk.wake_fd(), host_.control_fd(), gateway.wake_fd()};
  for (;;) {
    const Time began = clock.now();
    shard.run_once();
    if (shard.failure()) {
      LOG(kError, "stopping immediately", kv("why", shard.failure()->text));
      return *shard.failure();
    }
    if (shard.stopped()) break;
    const Time now = clock.now();
    TRY(labels.update(shard, now));
    lost.look(shard, now);
    host_.on_turn(shard);
    if (now >= publish_at) {
      publish_at = now.plus_ms(100);
      publish_counters(shard, disk);
      shard.set_counter(counter_name("loop_busy_us_total"), busy_us);
      TRY(ports.refresh());
      if (std::string stage = shard.stage().text; stage != reported) {
        LOG(kInfo, "state", kv("now", stage));
        host_.on_state(stage);
        reported = stage;
      }
      if (!shard.is_stopping() && state.has_recovered(shard, now)) {
        LOG(kInfo, "state/ can be used again: reopening the data directory");
        is_reopening_ = true;
        reopenings_ = now < opened_at.plus_ms(kStableTablesMs) ? reopenings_ + 1 : 0;
        std::erase(wake_fds, host_.control_fd());  // the next shard gets what the host asks for
        shard.begin_stop();
      }
    }
    const auto http_wait = gateway.serve(
        {shard.inspector(), shard.internal_client(), shard.router(), shard.security()});
    const Time deadline = shard.next_deadline(), ended = clock.now();
    busy_us += static_cast<uint64_t>(ended.us - began.us);
    const int64_t until = std::min(deadline.us - ended.us, http_wait.count());
    ports.wait(std::min(until, kLongestWaitUs), wake_fds);
    if (!is_reopening_ && ports.was_readable(host_.control_fd())) TRY(host_.on_control(shard));
  }
  labels.on_stop(shard);
  LOG(kInfo, "stopped");
  return {};
}

Result<void> Node::Runner::open_and_serve() {
  is_reopening_ = false;
  SystemClock clock;
  SystemRandom random;
  ASSIGN(auto directory,
         store::DataDirectory::open_or_format(settings_.data_dir, settings_.broker.id, random));
  TRY(listen_for_http(http_, settings_));
  journal_in_place_ = store::overwrite_journal_in_place(settings_.data_dir);
  ASSIGN(auto disk, store::PosixDisk::open(settings_.data_dir));
  if (!settings_.owns_process) disk->limit_idle_files(descriptor_limit() / kGuestShare);
  BrokerConfig config = settings_.broker;
  Ports ports(config, files_, users_, clock, settings_.owns_process);
  TRY(ports.listen(config, settings_.is_kafka_optional));
  StoreId store_id = directory.identity().store;
  ASSIGN(auto opened, store::Store::open(settings_.broker.store, *disk, random, store_id));
  ASSIGN(auto state,
         StateDirectory::open(settings_.data_dir + "/state", clock, events_, reopenings_));
  // After a quarantine the directory is new, whatever its lock file says.
  const bool is_first = opened->boot_epoch() == BootEpoch{1};
  const auto past = is_first ? store::DataDirectory::Past::kFresh : directory.past();
  events_.tell(clock.wall_ms(), events::kStarted,
               {kv("version", kVersion), kv("broker", settings_.broker.id), kv("store", store_id),
                kv("directory", store::name_of(past)), kv("boot", opened->boot_epoch()),
                kv("listen", settings_.broker.listen), kv("peers", settings_.broker.listen_peer)});
  if (directory.is_copy() && settings_.accepts_copied_directory) {
    LOG(kWarn,
        "this data directory is a copy: its replicas vote without verification because of "
        "--accept-copied-directory");
  }
  config.is_unverified_copy = directory.is_copy() && !settings_.accepts_copied_directory;
  config.directory_level = directory.format_version();
  BucketThreads objects(s3_settings_of(values_, settings_), [&ports] { ports.wake(); });
  SourceThreads sources(values_.has("link.sources.dir") ? values_.text("link.sources.dir") : "",
                        config.security.may_take_secured_data(), [&ports] { ports.wake(); });
  ASSIGN(auto shard, Shard::open(config, store_id, clock, random, *opened, state.store(),
                                 ports.transport(), events_, ports.kafka_port(tokens_),
                                 &ports.worker(), ports.job_pool(), &objects, &sources));
  ports.attach(*shard);
  const ClusterId& marked = directory.identity().cluster;
  if (!marked.is_nil() && shard->cluster() != marked) {
    return Error{Code::kCorruption,
                 settings_.data_dir + " belongs to cluster " + marked.text() +
                     ", but its journal does not record that: the journal was lost or replaced. "
                     "Restore the journal, or start with an empty data directory"};
  }
  host_.on_open();
  http_.gateway().attach();
  auto served = serve(*shard, ports, *disk, directory, state, clock);
  http_.gateway().detach();
  if (!served.ok()) return served;
  if (const auto recorded = opened->record_end(); !recorded.ok())
    LOG(kWarn, "cannot record the end of the journal", kv("why", recorded.error().text));
  if (auto kept = state.store().flush(); !kept.ok()) {
    LOG(kWarn, "cannot flush state/: the next startup will take longer",
        kv("why", kept.error().text));
  }
  return {};
}

bool Node::Runner::quarantine(const Error& why) {
  SystemClock clock;
  SystemRandom random;
  auto fresh = store::DataDirectory::set_aside(settings_.data_dir, settings_.broker.id, random);
  if (!fresh.ok()) {
    LOG(kError, "cannot quarantine the data directory", kv("why", fresh.error().text));
    return false;
  }
  events_.tell(clock.wall_ms(), events::kSetAside,
               {kv("why", why.text), kv("to", settings_.data_dir + "/lost"),
                kv("store", fresh->identity().store)});
  return true;
}

Result<Node> Node::prepare(OptionValues values, Settings settings) {
  for (const std::string& warning : values.warnings()) LOG(kWarn, warning);
  TRY(check_downgrade(settings));
  Node node(std::move(values), std::move(settings));
  if (node.config().security.is_on()) {
    ASSIGN(node.files_, SecurityFiles::load(node.settings_.security_paths, node.config().id));
  }
  if (node.settings_.is_private) {
    auto users = wire::LocalUsers::open();
    if (!users.ok()) return Error{Code::kInvalidArgument, users.error().text};
    node.users_ = std::move(*users);
  }
  const OAuthSettings& oauth = node.settings_.oauth;
  if (!oauth.location.empty()) node.tokens_ = std::make_unique<TokenKeys>(oauth);
  // A broker must start while the identity provider is down.
  if (node.tokens_ && !oauth.is_url) TRY(node.tokens_->load());
  return node;
}

Result<void> Node::check() {
  if (tokens_ && settings_.oauth.is_url) {
    if (const auto loaded = tokens_->load(); !loaded.ok()) LOG(kWarn, loaded.error().text);
  }
  return store::DataDirectory::check(settings_.data_dir, config().id);
}

Result<void> Node::run(NodeHost& host) {
  if (tokens_) tokens_->start_refreshing();
  if (files_) files_->start_watching();
  if (files_ && config().security.mode != SecurityMode::kRequired)
    LOG(kWarn, "plaintext is still possible: finish the move with security.mode=required");
  Runner runner(*this, host);
  for (;;) {
    auto served = runner.open_and_serve();
    if (served.ok() && runner.is_reopening()) continue;
    if (served.ok() || !may_quarantine(config(), served.error()) ||
        !runner.quarantine(served.error()))
      return served;
  }
}

}  // namespace strandlog::broker

// strandlogd: the composition root; settings, directory, seams, one shard, signals.
#include <malloc.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <memory>

#include "base/log.h"
#include "base/option_print.h"
#include "base/printable.h"
#include "base/system_env.h"
#include "base/text_file.h"
#include "base/version.h"
#include "broker/common/counters.h"
#include "broker/daemon/bucket_threads.h"
#include "broker/daemon/crash_trace.h"
#include "broker/daemon/directory_labels.h"
#include "broker/daemon/heap_trimmer.h"
#include "broker/daemon/lost_space.h"
#include "broker/daemon/ports.h"
#include "broker/daemon/runtime_settings.h"
#include "broker/daemon/service_manager.h"
#include "broker/daemon/settings.h"
#include "broker/http/port.h"
#include "broker/shard.h"
#include "store/directory/data_directory.h"
#include "store/disk/posix_disk.h"
#include "store/state/memory_state_store.h"
#include "store/state/rocks_state_store.h"

namespace strandlog::broker {
namespace {

// Exit codes of the daemon; README lists them.
constexpr int kOther = 1, kBadConfig = 2, kForeignDirectory = 6, kDamaged = 8;

int complain(const Error& error, int code) {
  if (is_log_json()) {
    LOG(kError, error.text, kv("code", code_name(error.code)));
    return code;
  }
  write_to_log("strandlogd: error[" + std::string(code_name(error.code)) +
               "]: " + printable(error.text) + "\n");
  return code;
}

int exit_code_of_directory(Code code) {
  if (code == Code::kLocked || code == Code::kWrongIdentity || code == Code::kDenied) {
    return kForeignDirectory;
  }
  return code == Code::kCorruption ? kDamaged : kOther;
}

Result<OptionValues> read_options(const std::vector<std::string>& arguments) {
  OptionTable table = daemon_options();
  OptionSources sources{.arguments = arguments, .environment = strandlog_environment()};
  ASSIGN(OptionValues first, parse_options(table, sources));
  if (!first.has("config")) return first;
  sources.file_name = first.text("config");
  auto text = read_text_file(sources.file_name, "the configuration file");
  if (!text.ok()) return Error{Code::kInvalidArgument, text.error().text};
  sources.file_text = std::move(*text);
  return parse_options(table, sources);
}

OptionFormat format_of(const std::string& name) {
  if (name == "json") return OptionFormat::kJson;
  return name == "md" ? OptionFormat::kMarkdown : OptionFormat::kIni;
}

int print_config(const OptionValues& values) {
  OptionTable table = daemon_options();
  // What only means something on the command line is no setting.
  std::erase_if(table,
                [](const Option& option) { return option.env.empty() || option.name == "config"; });
  OptionValues shown = values;
  if (values.text("print-config") == "default") {
    auto defaults = parse_options(daemon_options(), {});
    if (!defaults.ok()) return complain(defaults.error(), kOther);
    shown = *defaults;
  }
  std::printf("%s", print_options(table, shown, format_of(values.text("output"))).c_str());
  return 0;
}

/// What outlives a data directory that is quarantined.
struct Process {
  const std::vector<std::string>& arguments;
  const OptionValues& at_startup;
  OptionValues current;  ///< as of the last reload
  Settings settings;
  int signals;
  Events events;
  http::Port& http;
  const SecurityFiles* security_files;  ///< null without security
  TokenKeys* tokens;                    ///< null without OAuth
};

void publish_process_counters(Shard& shard, const store::PosixDisk& disk, const Process& process) {
  shard.set_counter(counter_name("log_lines_dropped_total"), dropped_log_lines());
  shard.set_counter(counter_name("idle_files_closed_total"), disk.idle_files_closed());
  shard.set_counter(counter_name("http_connections"), process.http.connections());
  if (process.tokens == nullptr) return;
  shard.set_counter(counter_name("oauth_keys_missing"), process.tokens->has_keys() ? 0 : 1);
  const auto [age_ms, failure] = process.tokens->freshness();
  shard.set_counter(counter_name("oauth_keys_age_seconds"), static_cast<uint64_t>(age_ms / 1000));
  if (!failure.empty() && process.tokens->has_keys())
    shard.conditions().raise(
        condition_kind("oauth-keys-stale"),
        "cannot refresh its OAuth keys, and refuses tokens with a new key: " + failure);
}

void reload(Process& process, Shard& shard) {
  auto wanted = read_options(process.arguments);
  if (!wanted.ok()) {
    LOG(kError, "cannot reload the settings: keeping the old ones", kv("why", wanted.error().text));
    return;
  }
  reload_settings(process.at_startup, process.current, *wanted, shard.config());
  apply_runtime_settings(*wanted, process.settings.broker);
  process.current = std::move(*wanted);
}

void handle_signal(Process& process, Shard& shard) {
  signalfd_siginfo info;
  if (read(process.signals, &info, sizeof info) != sizeof info) return;
  if (info.ssi_signo == SIGHUP) return reload(process, shard);
  notify_service_manager("STOPPING=1");
  shard.begin_stop();
}

Result<int> serve(Process& process, Shard& shard, Ports& ports, store::PosixDisk& disk,
                  store::DataDirectory& directory, Clock& clock) {
  constexpr int64_t kLongestWaitUs = 1'000'000;
  std::string told;
  LostSpace lost(directory.path());
  DirectoryLabels labels(directory);
  Time publish_at;
  uint64_t busy_us = 0;
  http::Gateway& gateway = process.http.gateway();
  const std::vector<int> wake_fds = {disk.wake_fd(), process.signals, gateway.wake_fd()};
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
    if (now >= publish_at) {
      publish_at = now.plus_ms(100);
      publish_process_counters(shard, disk, process);
      shard.set_counter(counter_name("loop_busy_us_total"), busy_us);
      TRY(ports.refresh());
      if (std::string state = shard.state(); state != told) {
        LOG(kInfo, "state", kv("now", state));
        notify_service_manager("STATUS=" + printable(state));
        told = state;
      }
    }
    const auto http_wait =
        gateway.serve({shard.inspector(), shard.internal_client(), shard.security()});
    const Time deadline = shard.next_deadline(), ended = clock.now();
    busy_us += static_cast<uint64_t>(ended.us - began.us);
    const int64_t until = std::min(deadline.us - ended.us, http_wait.count());
    ports.wait(std::min(until, kLongestWaitUs), wake_fds);
    if (ports.was_readable(process.signals)) handle_signal(process, shard);
  }
  labels.on_stop(shard);
  LOG(kInfo, "stopped");
  return 0;
}

// A partition with data holds a file open, a client a socket.
void allow_many_files() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

// Each arena keeps free memory (see HeapTrimmer). So there are only about as many as busy threads,
// and not one for each of the dozens of threads that mostly wait.
void limit_malloc_arenas(const BrokerConfig& config) {
  const uint32_t arenas = std::max(4U, 2 + config.worker_threads + config.network_threads);
  mallopt(M_ARENA_MAX, static_cast<int>(arenas));
}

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

// What lies there can be computed again: whatever is wrong with it, the broker starts.
Result<std::unique_ptr<store::StateStore>> open_state(const std::string& path, Clock& clock,
                                                      Events& told) {
  auto opened = store::RocksStateStore::open(path);
  if (opened.ok()) {
    if (!opened->dropped.empty()) {
      told.tell(clock.wall_ms(), events::kStateDamaged, {kv("why", opened->dropped)});
    }
    return std::unique_ptr<store::StateStore>(std::move(opened->store));
  }
  if (opened.error().code == Code::kLocked) return opened.error();
  LOG(kWarn, "state/ cannot be used: its tables will be rebuilt at every startup",
      kv("why", opened.error().text));
  return std::unique_ptr<store::StateStore>(std::make_unique<store::MemoryStateStore>());
}

/// A life of the process on its directory. kCorruption, kStale: which is not to be trusted, and
/// nobody acts on it.
Result<int> live(Process& process) {
  const Settings& settings = process.settings;
  Events& told = process.events;
  SystemClock clock;
  SystemRandom random;
  ASSIGN(auto directory,
         store::DataDirectory::open_or_format(settings.data_dir, settings.broker.id, random));
  TRY(listen_for_http(process.http, settings));
  ASSIGN(auto disk, store::PosixDisk::open(settings.data_dir));
  BrokerConfig config = settings.broker;
  Ports ports(config, process.security_files, clock);
  TRY(ports.listen(config, settings.is_kafka_optional));
  StoreId store_id = directory.identity().store;
  ASSIGN(auto opened, store::Store::open(settings.broker.store, *disk, random, store_id));
  ASSIGN(auto state, open_state(settings.data_dir + "/state", clock, told));
  // One that was set aside left nothing, whatever is in its lock file.
  const bool is_first = opened->boot_epoch() == BootEpoch{1};
  const auto past = is_first ? store::DataDirectory::Past::kFresh : directory.past();
  told.tell(clock.wall_ms(), events::kStarted,
            {kv("version", kVersion), kv("broker", settings.broker.id), kv("store", store_id),
             kv("directory", store::name_of(past)), kv("boot", opened->boot_epoch()),
             kv("listen", settings.broker.listen), kv("peers", settings.broker.listen_peer)});
  if (directory.is_copy() && settings.accepts_copied_directory) {
    LOG(kWarn,
        "this data directory is a copy: its replicas vote without verification because of "
        "--accept-copied-directory");
  }
  config.is_unverified_copy = directory.is_copy() && !settings.accepts_copied_directory;
  BucketThreads objects(store::S3Settings::from(process.at_startup), [&ports] { ports.wake(); });
  ASSIGN(auto shard, Shard::open(config, store_id, clock, random, *opened, *state,
                                 ports.transport(), told, ports.kafka_port(process.tokens),
                                 &ports.worker(), ports.job_pool(), &objects));
  ports.attach(*shard);
  const ClusterId& marked = directory.identity().cluster;
  if (!marked.is_nil() && shard->cluster() != marked) {
    return Error{Code::kCorruption,
                 settings.data_dir + " belongs to cluster " + marked.text() +
                     ", but its journal does not record that: the journal was lost or replaced. "
                     "Restore the journal, or start with an empty data directory"};
  }
  // Not only once caught up: a new cluster is initialized after its services have started.
  notify_service_manager("READY=1");
  process.http.gateway().attach();
  const auto served = serve(process, *shard, ports, *disk, directory, clock);
  process.http.gateway().detach();
  ASSIGN(const int code, served);
  if (code == 0) {
    if (auto kept = state->flush(); !kept.ok()) {
      LOG(kWarn, "cannot flush state/: the next startup will take longer",
          kv("why", kept.error().text));
    }
  }
  return code;
}

/// Others have copies of what is here, and take this broker in again: they have said so, or its
/// settings name some.
bool may_begin_anew(const BrokerConfig& config, const Error& why) {
  auto is_another = [&](const std::string& seed) {
    return seed != config.advertise_peer && seed != config.listen_peer;
  };
  bool has_others = std::any_of(config.seeds.begin(), config.seeds.end(), is_another);
  return !config.found_alone &&
         (why.code == Code::kStale || (why.code == Code::kCorruption && has_others));
}

/// A store that cannot be trusted is no use to anybody: as one whose disk is new the broker gets
/// its replicas back. False: said why not.
bool set_aside(const Settings& settings, const Error& why, Events& told) {
  SystemClock clock;
  SystemRandom random;
  auto fresh = store::DataDirectory::set_aside(settings.data_dir, settings.broker.id, random);
  if (!fresh.ok()) {
    LOG(kError, "cannot quarantine the data directory", kv("why", fresh.error().text));
    return false;
  }
  told.tell(clock.wall_ms(), events::kSetAside,
            {kv("why", why.text), kv("to", settings.data_dir + "/lost"),
             kv("store", fresh->identity().store)});
  return true;
}

int run(const std::vector<std::string>& arguments, const OptionValues& values,
        const Settings& settings, SecurityFiles* files, TokenKeys* tokens) {
  allow_many_files();
  limit_malloc_arenas(settings.broker);
  sigset_t stop_signals;
  sigemptyset(&stop_signals);
  sigaddset(&stop_signals, SIGTERM);
  sigaddset(&stop_signals, SIGINT);
  sigaddset(&stop_signals, SIGHUP);
  sigprocmask(SIG_BLOCK, &stop_signals, nullptr);  // before any thread: all inherit it
  signal(SIGPIPE, SIG_IGN);
  log_in_background();
  const HeapTrimmer heap_trimmer;
  umask(077);  // RocksDB asks for 0644
  int signals = signalfd(-1, &stop_signals, SFD_NONBLOCK | SFD_CLOEXEC);

  if (tokens) tokens->start_refreshing();
  wire::TlsSource tls;
  if (files) {
    files->start_watching();
    tls = [files] { return files->tls(); };
  }
  if (files && settings.broker.security.mode != SecurityMode::kRequired)
    LOG(kWarn, "plaintext is still possible: finish the move with security.mode=required");
  http::Port http(
      {settings.is_http_loopback, settings.broker.security.mode, settings.has_open_metrics, tokens,
       settings.http_hosts, settings.allows_anonymous_writes},
      tls);
  Process process{arguments, values, values, settings, signals, Events(SystemRandom().next()),
                  http,      files,  tokens};
  auto code = live(process);
  while (!code.ok() && may_begin_anew(settings.broker, code.error()) &&
         set_aside(settings, code.error(), process.events)) {
    code = live(process);
  }
  close(signals);
  if (code.ok()) return *code;
  bool bad_setting = code.error().code == Code::kInvalidArgument;
  return complain(code.error(),
                  bad_setting ? kBadConfig : exit_code_of_directory(code.error().code));
}

int main_with(const std::vector<std::string>& arguments) {
  auto values = read_options(arguments);
  if (!values.ok()) return complain(values.error(), kBadConfig);
  if (values->flag("help")) {
    std::printf(
        "strandlogd: a Strandlog broker\n\nusage: strandlogd --config FILE | --dev "
        "[options]\n\n%s\nA duration without a unit is in milliseconds.\n",
        option_help(daemon_options(), terminal_width(STDOUT_FILENO)).c_str());
    return 0;
  }
  if (values->flag("version")) {
    std::printf("strandlogd %s\n", kVersion);
    return 0;
  }
  if (!values->positionals().empty()) {
    return complain({Code::kInvalidArgument, "unexpected argument \"" + values->positionals()[0] +
                                                 "\": see strandlogd --help"},
                    kBadConfig);
  }
  if (values->has("print-config") && values->text("print-config") == "default") {
    return print_config(*values);
  }
  auto settings = settings_from(*values);
  if (!settings.ok()) return complain(settings.error(), kBadConfig);
  if (values->has("print-config")) return print_config(*values);
  apply_log_settings(*values);
  for (const std::string& warning : values->warnings()) LOG(kWarn, warning);
  auto files = settings->broker.security.is_on()
                   ? SecurityFiles::load(settings->security_paths, settings->broker.id)
                   : std::unique_ptr<SecurityFiles>();
  if (!files.ok()) return complain(files.error(), kBadConfig);
  const OAuthSettings& oauth = settings->oauth;
  const auto tokens = oauth.location.empty() ? nullptr : std::make_unique<TokenKeys>(oauth);
  // A broker must start while the identity provider is down.
  if (tokens && (!oauth.is_url || values->flag("check-config"))) {
    const auto loaded = tokens->load();
    if (!loaded.ok() && !oauth.is_url) return complain(loaded.error(), kBadConfig);
    if (!loaded.ok()) LOG(kWarn, loaded.error().text);
  }
  if (values->flag("check-config")) {
    auto usable = store::DataDirectory::check(settings->data_dir, settings->broker.id);
    if (!usable.ok()) return complain(usable.error(), kBadConfig);
    std::printf("the configuration is valid\n");
    return 0;
  }
  return run(arguments, *values, *settings, files->get(), tokens.get());
}

}  // namespace
}  // namespace strandlog::broker

int main(int argc, char** argv) {
  strandlog::broker::trace_crashes();
  const int code = strandlog::broker::main_with({argv + 1, argv + argc});
  strandlog::flush_log();
  return code;
}

// strandlogd: a Node with its own process: the command line, signals, limits and exit codes.
#include <malloc.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>

#include "base/log.h"
#include "base/option_print.h"
#include "base/printable.h"
#include "base/text_file.h"
#include "base/version.h"
#include "broker/daemon/crash_trace.h"
#include "broker/daemon/heap_trimmer.h"
#include "broker/daemon/node.h"
#include "broker/daemon/runtime_settings.h"
#include "broker/daemon/service_manager.h"
#include "broker/daemon/settings.h"
#include "wire/decoding/protobuf.h"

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

class Daemon : public NodeHost {
 public:
  Daemon(const std::vector<std::string>& arguments, const OptionValues& values, Node& node,
         int signals)
      : arguments_(arguments),
        at_startup_(values),
        current_(values),
        node_(node),
        signals_(signals) {}

  int control_fd() const override { return signals_; }
  Result<void> on_control(Shard& shard) override {
    signalfd_siginfo info;
    if (read(signals_, &info, sizeof info) != sizeof info) return {};
    if (info.ssi_signo == SIGHUP) {
      reload(shard);
    } else {
      notify_service_manager("STOPPING=1");
      shard.begin_stop();
    }
    return {};
  }
  // Not only once caught up: a new cluster is initialized after its services have started.
  void on_open() override { notify_service_manager("READY=1"); }
  void on_state(const std::string& state) override {
    notify_service_manager("STATUS=" + printable(state));
  }

 private:
  void reload(Shard& shard) {
    auto wanted = read_options(arguments_);
    if (!wanted.ok()) {
      LOG(kError, "cannot reload the settings: keeping the old ones",
          kv("why", wanted.error().text));
      return;
    }
    reload_settings(at_startup_, current_, *wanted, shard.config());
    apply_runtime_settings(*wanted, node_.config());
    current_ = std::move(*wanted);
  }

  const std::vector<std::string>& arguments_;
  const OptionValues& at_startup_;
  OptionValues current_;  ///< as of the last reload
  Node& node_;
  int signals_;
};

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

int run(const std::vector<std::string>& arguments, const OptionValues& values, Node& node) {
  allow_many_files();
  limit_malloc_arenas(node.config());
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

  Daemon daemon(arguments, values, node, signals);
  const auto code = node.run(daemon);
  close(signals);
  if (code.ok()) return 0;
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
  settings->compile_protobuf = decoding::compile_protobuf;
  auto node = Node::prepare(*values, *settings);
  if (!node.ok()) return complain(node.error(), kBadConfig);
  if (values->flag("check-config")) {
    auto usable = node->check();
    if (!usable.ok()) return complain(usable.error(), kBadConfig);
    std::printf("the configuration is valid\n");
    return 0;
  }
  return run(arguments, *values, *node);
}

}  // namespace
}  // namespace strandlog::broker

int main(int argc, char** argv) {
  strandlog::broker::trace_crashes();
  const int code = strandlog::broker::main_with({argv + 1, argv + argc});
  strandlog::flush_log();
  return code;
}

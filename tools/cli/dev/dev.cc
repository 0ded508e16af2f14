// dev: a cluster of brokers on this machine, to try things on and to break.
#include <algorithm>
#include <filesystem>
#include <thread>

#include "base/broker_phase.h"
#include "strandlog/admin.h"
#include "tools/cli/backup/restoring.h"
#include "tools/cli/dev/dev_cluster.h"
#include "tools/cli/dev/dev_copies.h"
#include "tools/cli/dev/dev_profile.h"
#include "tools/cli/dev/dev_settings.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/cluster_ready.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/profile.h"

namespace strandlog::tools {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

constexpr milliseconds kReadyPatience{30000};
constexpr milliseconds kStopPatience{40000};  // a broker that rescues its journal takes up to 33 s
constexpr milliseconds kAskPatience{1000};
constexpr milliseconds kInitTimeout{10000};  // each of its requests waits for a flush
constexpr milliseconds kPause{5};
constexpr size_t kMostFounders = 5;  // the others join by their seeds

Result<client::Client> dev_client(const DevCluster& cluster, milliseconds timeout = kAskPatience) {
  client::ClientConfig config;
  config.servers = cluster.endpoints();
  config.request_timeout = timeout;
  config.connect_timeout = timeout;
  if (cluster.is_secure()) config.key_file = cluster.security_path() + "/admin.key";
  config.allow_plaintext = !cluster.is_secure();  // STRANDLOG_KEY_FILE may be for another cluster
  return lift(client::Client::connect(std::move(config)));
}

/// "all", or numbers of brokers; none named means what `by_default` says.
Result<std::vector<int>> chosen(const Invocation& invocation, const DevCluster& cluster) {
  std::vector<int> all;
  for (int broker = 1; broker <= cluster.size(); ++broker) all.push_back(broker);
  std::vector<int> brokers;
  for (const auto& text : invocation.positionals) {
    if (text == "all") return all;
    ASSIGN(const int broker, cluster.number_of(text));
    brokers.push_back(broker);
  }
  return brokers.empty() ? all : brokers;
}

/// The broker's own sentence about itself; empty while it does not answer.
std::string sentence(const DevCluster& cluster, client::Admin& admin, int broker) {
  if (!accepts_connections(cluster.endpoint(broker))) return "";
  const auto status = admin.broker_status(cluster.endpoint(broker));
  return status.ok() && status->broker == broker ? status->state : "";
}

std::string state_word(const DevCluster& cluster, client::Admin& admin, int broker) {
  switch (cluster.state(broker)) {
    case ProcessState::kGone:
      return "stopped";
    case ProcessState::kPaused:
      return "paused";
    case ProcessState::kRunning:
      return sentence(cluster, admin, broker).starts_with("ready") ? "ready" : "starting";
  }
  return "stopped";
}

Report status_report(const DevCluster& cluster, client::Admin& admin) {
  Report report{.document = Json::array()};
  Table table({"BROKER", "PID", "STATE", "ENDPOINT", "DATA"});
  for (int broker = 1; broker <= cluster.size(); ++broker) {
    const std::string state = state_word(cluster, admin, broker);
    const Json pid = state == "stopped" ? Json() : Json(cluster.process(broker).pid);
    const auto kafka = cluster.kafka_endpoint(broker);
    const auto http = cluster.http_endpoint(broker);
    report.document.push_back({{"broker", broker},
                               {"pid", pid},
                               {"state", state},
                               {"endpoint", cluster.endpoint(broker)},
                               {"data", cluster.data_path(broker)},
                               {"kafka", kafka ? Json(*kafka) : Json()},
                               {"http", http ? Json(*http) : Json()}});
    report.names.push_back(std::to_string(broker));
    table.add({std::to_string(broker), pid.is_null() ? "-" : pid.dump(), state,
               cluster.endpoint(broker), cluster.data_path(broker)});
  }
  report.table = table.text();
  return report;
}

/// After a verb that changes something: the new state, for those who asked for it.
Result<Exit> done(const Invocation& invocation, const DevCluster& cluster) {
  if (!invocation.format_given) return Exit::kDone;
  ASSIGN(auto client, dev_client(cluster));
  auto admin = client.admin();
  invocation.print(status_report(cluster, admin));
  return Exit::kDone;
}

/// Brings brokers to the point where they serve. All waits end at one deadline.
class Bringup {
 public:
  Bringup(const DevCluster& cluster, client::Admin& admin)
      : cluster_(cluster), admin_(admin), deadline_(Clock::now() + kReadyPatience) {}

  /// The first sentence of each, once it answers.
  Result<std::vector<std::string>> wait_answering(const std::vector<int>& brokers) {
    std::vector<std::string> sentences;
    for (int broker : brokers) {
      std::string last;
      while ((last = sentence(cluster_, admin_, broker)).empty())
        TRY(still_waiting(broker, "no response"));
      sentences.push_back(last);
    }
    return sentences;
  }

  Result<void> wait_ready(const std::vector<int>& brokers) {
    for (int broker : brokers) {
      std::string last = sentence(cluster_, admin_, broker);
      while (phase_of_state(last) != BrokerPhase::kReady) {
        TRY(still_waiting(broker, last.empty() ? "no response" : last));
        last = sentence(cluster_, admin_, broker);
      }
    }
    return {};
  }

  /// Until the catalog has a leader that hears all of them: then topics can be placed on them.
  Result<client::ClusterDescription> wait_registered(const std::vector<int>& brokers) {
    while (true) {
      auto cluster = lift(admin_.describe_cluster());
      if (cluster.ok() && cluster->catalog_leader != 0) {
        const bool all = std::all_of(brokers.begin(), brokers.end(), [&](int wanted) {
          return std::any_of(
              cluster->brokers.begin(), cluster->brokers.end(),
              [&](const auto& known) { return known.broker == wanted && known.alive; });
        });
        if (all && why_cluster_waits(admin_, *cluster).empty()) return cluster;
      }
      TRY(still_waiting(brokers.front(), cluster.ok() ? "not yet registered with the controller"
                                                      : cluster.error().text));
    }
  }

 private:
  /// Pauses a little, or says why waiting has become useless.
  Result<void> still_waiting(int broker, const std::string& why) const {
    const std::string who = "broker " + std::to_string(broker);
    if (interrupted()) return Error{Code::kInterrupted, "interrupted while waiting for " + who};
    if (cluster_.state(broker) == ProcessState::kGone) {
      return Error{Code::kInternal, who + " exited during startup; the last lines of " +
                                        cluster_.log_path(broker) + ":\n" +
                                        cluster_.log_tail(broker, 10)};
    }
    if (phase_of_state(why) == BrokerPhase::kRemoved)
      return Error{Code::kConflict, who + ": " + why};
    if (Clock::now() >= deadline_) {
      return Error{Code::kTimeout, who + " is not ready after 30 s: " + why +
                                       "\n  see: strandlog dev logs " + std::to_string(broker) +
                                       " --dir " + cluster_.directory()};
    }
    std::this_thread::sleep_for(kPause);
    return {};
  }

  const DevCluster& cluster_;
  client::Admin& admin_;
  Clock::time_point deadline_;
};

std::vector<int> running(const DevCluster& cluster) {
  std::vector<int> brokers;
  for (int broker = 1; broker <= cluster.size(); ++broker)
    if (cluster.state(broker) == ProcessState::kRunning) brokers.push_back(broker);
  return brokers;
}

bool all_unfounded(const std::vector<std::string>& sentences) {
  return std::all_of(sentences.begin(), sentences.end(), [](const std::string& sentence) {
    return sentence.starts_with("blank") || sentence.starts_with("prepared");
  });
}

/// None is started when one cannot be.
Result<void> start_all(DevCluster& cluster, const std::vector<int>& brokers,
                       const std::string& program) {
  for (int broker : brokers) TRY(cluster.check_ports(broker));
  for (int broker : brokers) TRY(cluster.start(broker, program));
  return {};
}

std::optional<int> given(const OptionValues& values, const char* name) {
  if (!values.has(name)) return std::nullopt;
  return static_cast<int>(values.integer(name));
}

/// `is_default`: a command without options reaches this cluster.
void suggest_first_steps(const Invocation& invocation, const DevCluster& cluster, bool is_default) {
  std::string program = "strandlog";
  if (!is_default) program += " -s " + cluster.endpoint(1);
  if (!is_default && cluster.is_secure())
    program += " --key-file " + shell_word(cluster.security_path() + "/admin.key");
  invocation.note("try:  printf 'a\\nb\\n' | " + program + " produce hello --create && " + program +
                  " cat hello");
  if (const auto kafka = cluster.kafka_endpoint(1)) {
    const std::string kcat = cluster.is_secure()
                                 ? "kcat -F " + shell_word(cluster.directory() + "/admin.kcat.conf")
                                 : "kcat -b " + *kafka;
    invocation.note("or:   printf 'a\\nb\\n' | " + kcat + " -P -t hello && " + kcat +
                    " -C -t hello -e");
  }
  if (const auto http = cluster.http_endpoint(1)) {
    invocation.note(cluster.is_secure() ? "see:  https://" + *http + "   user admin, password in " +
                                              cluster.security_path() + "/admin.password"
                                        : "see:  http://" + *http);
  }
}

/// Starts the brokers, and initializes a new cluster.
Result<client::ClusterDescription> bring_up(const Invocation& invocation, DevCluster& cluster) {
  const auto& values = invocation.values;
  ASSIGN(const auto program, program_beside("strandlogd"));
  if (cluster.is_secure()) TRY(cluster.write_client_files());
  TRY(apply_dev_settings(cluster, values.list("set"), program));
  if (values.has("set") && !values.has("from-backup") && !running(cluster).empty())
    invocation.note("brokers that are running use the new settings after their next start");
  std::vector<int> all;
  for (int broker = 1; broker <= cluster.size(); ++broker) all.push_back(broker);
  TRY(start_all(cluster, all, program));
  const auto brokers = running(cluster);
  if (brokers.empty())
    return Error{Code::kConflict,
                 "every broker is paused\n  strandlog dev resume all --dir " + cluster.directory()};
  ASSIGN(auto client, dev_client(cluster));
  auto admin = client.admin();
  Bringup bringup(cluster, admin);
  ASSIGN(const auto sentences, bringup.wait_answering(brokers));
  if (all_unfounded(sentences) && static_cast<int>(brokers.size()) == cluster.size()) {
    auto founders = cluster.endpoints();
    founders.resize(std::min(founders.size(), kMostFounders));
    ASSIGN(auto founder, dev_client(cluster, kInitTimeout));
    TRY(lift(founder.admin().found(founders)));
  }
  TRY(bringup.wait_ready(brokers));
  return bringup.wait_registered(brokers);
}

Result<DevCluster> open_for_up(const OptionValues& values, bool is_secure) {
  return DevCluster::open_or_make(values.text("dir"), given(values, "brokers"),
                                  given(values, "port-base"), is_secure);
}

// Only the brokers have the settings to read the archive. So a new cluster asks them first, and is
// deleted again if they refuse.
Result<bool> needs_secure_drill(const Invocation& invocation, const client::RestoreSpec& backup) {
  if (std::filesystem::exists(invocation.values.text("dir") + "/dev.json")) return false;
  ASSIGN(auto cluster, open_for_up(invocation.values, false));
  TRY(bring_up(invocation, cluster));
  ASSIGN(auto client, dev_client(cluster, kReadyPatience));
  const auto plan = client.admin().plan_restore(backup);
  if (plan.ok()) return false;
  for (int broker = 1; broker <= cluster.size(); ++broker) TRY(cluster.kill(broker));
  TRY(cluster.remove_all());
  if (!plan.error().text.contains("security.allow.downgrade")) return lift(plan).error();
  invocation.note("the backup is of a secure cluster, so the drill is secure too, with new keys");
  return true;
}

Result<Exit> up(Invocation& invocation) {
  const auto begun = Clock::now();
  const OnInterrupt on_interrupt({});
  const auto& values = invocation.values;
  TRY(program_beside("strandlogd"));
  ASSIGN(const auto backup, from_backup_of(invocation));
  bool is_secure = values.flag("secure");
  if (backup) TRY(check_shell_for_drill(invocation));
  if (backup && !is_secure) {
    ASSIGN(is_secure, needs_secure_drill(invocation, *backup));
  }
  ASSIGN(auto cluster, open_for_up(values, is_secure));
  ASSIGN(const auto description, bring_up(invocation, cluster));
  const auto brokers = running(cluster);
  ASSIGN(auto client, dev_client(cluster));
  auto admin = client.admin();
  const auto selected = select_profile(cluster);
  const double seconds = std::chrono::duration<double>(Clock::now() - begun).count();
  invocation.note(
      "cluster " + description.cluster.substr(0, 8) + "  " + std::to_string(brokers.size()) +
      " brokers ready in " + fixed(seconds, 1) + " s   data " + cluster.directory() +
      (selected.ok() && invocation.profile == kDefaultProfile ? "   profile selected" : ""));
  if (!selected.ok())
    invocation.note("no profile: " + selected.error().text + "\n  specify the brokers with -s " +
                    cluster.endpoint(1) + " or STRANDLOG_SERVERS");
  if (selected.ok() && invocation.profile != kDefaultProfile)
    invocation.note("commands still use the profile " + invocation.profile +
                    "; for this cluster: strandlog profile use default");
  if (values.origin("server") == Origin::kEnvironment)
    invocation.note("STRANDLOG_SERVERS is set and overrides the profile: commands will use " +
                    values.find("server")->texts.front());
  if (backup) TRY(restore_backup(invocation, admin, *backup));
  const bool is_default = selected.ok() && invocation.profile == kDefaultProfile &&
                          values.origin("server") != Origin::kEnvironment;
  if (!backup) suggest_first_steps(invocation, cluster, is_default);
  if (invocation.format_given) invocation.print(status_report(cluster, admin));
  return Exit::kDone;
}

Result<Exit> start(Invocation& invocation) {
  const OnInterrupt on_interrupt({});
  ASSIGN(const auto program, program_beside("strandlogd"));
  ASSIGN(auto cluster, DevCluster::open(invocation.values.text("dir")));
  ASSIGN(const auto brokers, chosen(invocation, cluster));
  TRY(start_all(cluster, brokers, program));
  ASSIGN(auto client, dev_client(cluster));
  auto admin = client.admin();
  Bringup bringup(cluster, admin);
  const auto awake = running(cluster);
  std::vector<int> started;
  std::set_intersection(brokers.begin(), brokers.end(), awake.begin(), awake.end(),
                        std::back_inserter(started));
  TRY(bringup.wait_answering(started));
  if (awake.size() * 2 <= static_cast<size_t>(cluster.size())) {
    invocation.note("only " + std::to_string(awake.size()) + " of " +
                    std::to_string(cluster.size()) +
                    " brokers are running: none can become ready until a majority is running");
  } else {
    TRY(bringup.wait_ready(started));
  }
  return done(invocation, cluster);
}

using Action = Result<void> (DevCluster::*)(int);

Result<Exit> each(Invocation& invocation, Action action) {
  ASSIGN(auto cluster, DevCluster::open(invocation.values.text("dir")));
  ASSIGN(const auto brokers, chosen(invocation, cluster));
  for (int broker : brokers) TRY((cluster.*action)(broker));
  return done(invocation, cluster);
}

Result<Exit> end_at_once(Invocation& invocation) { return each(invocation, &DevCluster::kill); }
Result<Exit> freeze(Invocation& invocation) { return each(invocation, &DevCluster::pause); }
Result<Exit> resume(Invocation& invocation) { return each(invocation, &DevCluster::resume); }
Result<Exit> wipe(Invocation& invocation) { return each(invocation, &DevCluster::wipe); }

Result<Exit> stop(Invocation& invocation) {
  ASSIGN(auto cluster, DevCluster::open(invocation.values.text("dir")));
  ASSIGN(const auto brokers, chosen(invocation, cluster));
  for (int broker : brokers) cluster.terminate(broker);
  for (int broker : brokers) TRY(cluster.wait_stopped(broker, kStopPatience));
  return done(invocation, cluster);
}

Result<Exit> down(Invocation& invocation) {
  ASSIGN(auto cluster, DevCluster::open(invocation.values.text("dir")));
  for (int broker = 1; broker <= cluster.size(); ++broker) cluster.terminate(broker);
  for (int broker = 1; broker <= cluster.size(); ++broker) {
    if (cluster.wait_stopped(broker, kStopPatience).ok()) continue;
    invocation.note("broker " + std::to_string(broker) + " did not stop within 40 s: killed");
    TRY(cluster.kill(broker));
  }
  if (!invocation.values.flag("wipe")) return done(invocation, cluster);
  unselect_profile(cluster);
  TRY(cluster.remove_all());
  if (invocation.format_given) invocation.print({.document = Json::array()});
  return Exit::kDone;
}

Result<Exit> show_processes(Invocation& invocation) {
  ASSIGN(auto cluster, DevCluster::open(invocation.values.text("dir")));
  ASSIGN(auto client, dev_client(cluster));
  auto admin = client.admin();
  invocation.print(status_report(cluster, admin));
  return Exit::kDone;
}

Result<Exit> logs(Invocation& invocation) {
  ASSIGN(auto cluster, DevCluster::open(invocation.values.text("dir")));
  ASSIGN(const auto brokers, chosen(invocation, cluster));
  const auto lines = static_cast<size_t>(invocation.values.integer("lines"));
  Report report{.document = Json::array()};
  for (int broker : brokers) {
    const std::string text = cluster.log_tail(broker, lines);
    if (brokers.size() > 1) report.table += "==> " + cluster.log_path(broker) + "\n";
    report.table += text;
    report.names.push_back(cluster.log_path(broker));
    report.document.push_back(
        {{"broker", broker}, {"path", cluster.log_path(broker)}, {"log", text}});
  }
  invocation.print(report);
  return Exit::kDone;
}

}  // namespace

std::vector<Command> dev_commands() {
  const Option dir{.name = "dir",
                   .flag = 'd',
                   .unit = "D",
                   .fallback = "./.strandlog-dev",
                   .help = "directory for the brokers' data, configuration and logs"};
  const Positional brokers{
      .name = "N", .help = "broker IDs, or all", .required = true, .repeated = true};
  const std::string json =
      R"([{"broker":1,"pid":4242|null,"state":"ready|stopped|paused|starting",)"
      R"("endpoint":"127.0.0.1:17400","data":"…","kafka":"127.0.0.1:17401"|null,)"
      R"("http":"127.0.0.1:17402"|null},…])";
  const ExitMeanings exits = {
      {Exit::kNotFound, "no development cluster in the directory, or no such broker"},
      {Exit::kUnreachable, "timed out"},
      {Exit::kConflict,
       "not possible in the current state, or another dev command held the lock for 30 s"},
      {Exit::kCorruption, "dev.json is corrupt"}};
  const auto verb = [&](const char* name, const char* summary, Handler handler) {
    return Command{.path = std::string("dev ") + name,
                   .summary = summary,
                   .options = {dir},
                   .positionals = {brokers},
                   .examples = {std::string("strandlog dev ") + name + " 2"},
                   .json = json,
                   .exits = exits,
                   .handler = handler};
  };
  std::vector<Command> all = {
      {.path = "dev up",
       .summary = "start a local cluster, or restart its stopped brokers, and make it the default "
                  "in the profile",
       .options = with_from_backup_options(
           {{.name = "brokers",
             .flag = 'n',
             .type = OptionType::kInteger,
             .min = 1,
             .max = 10,
             .help = "number of brokers (default 3, or that of the existing cluster)"},
            dir,
            {.name = "port-base",
             .type = OptionType::kInteger,
             .min = 1024,
             .max = 65000,
             .help = "client port of broker 1 (default 17400, or that of the existing cluster); "
                     "broker i uses this port + 10(i-1) for clients, 1 more for Kafka clients, 2 "
                     "more for HTTP, and "
                     "100 more for peers"},
            {.name = "secure",
             .type = OptionType::kBool,
             .help = "for a new cluster: turn on encryption, logins and ACLs, select the "
                     "administrator's key in the profile, and write ca.pem and admin.kcat.conf "
                     "into the directory"},
            {.name = "set",
             .type = OptionType::kRepeated,
             .unit = "KEY=VALUE",
             .help =
                 "a broker setting, saved in every broker's configuration file; may be repeated"}}),
       .examples = {"strandlog dev up -n 3"},
       .json = json,
       .exits = {{Exit::kUnreachable, "not ready within 30 s"},
                 {Exit::kConflict,
                  "a port is in use, the directory holds a cluster with another size or other "
                  "ports, or this shell would not reach the drill of --from-backup"},
                 {Exit::kCorruption, "dev.json is corrupt"}},
       .handler = up},
      {.path = "dev status",
       .summary = "show each broker's process and state",
       .options = {dir},
       .examples = {"strandlog dev status -o json"},
       .json = json,
       .exits = exits,
       .handler = show_processes},
      verb("start", "start stopped brokers and wait until they are ready", start),
      verb("stop", "stop brokers cleanly", stop),
      verb("kill", "kill brokers with SIGKILL", end_at_once),
      verb("pause", "pause brokers with SIGSTOP", freeze),
      verb("resume", "resume paused brokers", resume),
      verb("wipe", "permanently delete the data directories of stopped brokers", wipe),
      {.path = "dev logs",
       .summary = "print the last lines of the brokers' logs",
       .options = {dir,
                   {.name = "lines",
                    .flag = 'n',
                    .type = OptionType::kInteger,
                    .fallback = "50",
                    .min = 1,
                    .max = 1000000,
                    .help = "number of lines per broker"}},
       .positionals =
           {{.name = "N", .help = "broker IDs, or all", .required = false, .repeated = true}},
       .examples = {"strandlog dev logs 2"},
       .json = R"([{"broker","path","log"},…])",
       .exits = exits,
       .handler = logs},
      {.path = "dev down",
       .summary = "stop all brokers",
       .options = {dir,
                   {.name = "wipe",
                    .type = OptionType::kBool,
                    .help = "also permanently delete the brokers' data directories, configuration "
                            "and logs, and the profile that `dev up` wrote"}},
       .examples = {"strandlog dev down", "strandlog dev down --wipe"},
       .json = json,
       .exits = exits,
       .handler = down},
  };
  const auto copies = dev_copy_commands(dir, exits);
  all.insert(all.end() - 1, copies.begin(), copies.end());
  return all;
}

}  // namespace strandlog::tools

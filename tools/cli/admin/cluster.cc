// cluster, status, health: the cluster as a whole.
#include "tools/cli/admin/cluster.h"

#include <unistd.h>

#include <chrono>
#include <thread>

#include "base/printable.h"
#include "base/version.h"
#include "client/admin/health_survey.h"
#include "tools/cli/admin/broker.h"
#include "tools/cli/backup/restoring.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/cluster_ready.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/waiting.h"

namespace strandlog::tools {
namespace {

Json cluster_json(const client::ClusterDescription& cluster) {
  Json brokers = Json::array();
  for (const auto& broker : cluster.brokers) brokers.push_back(broker_json(broker));
  return {{"cluster", cluster.cluster},
          {"catalog_leader", cluster.catalog_leader == 0 ? Json() : Json(cluster.catalog_leader)},
          {"brokers", std::move(brokers)}};
}

Result<client::Initialization> initialize(const Invocation& invocation, client::Admin& admin) {
  if (invocation.values.flag("if-needed") || invocation.values.has("from-backup"))
    return lift(admin.initialize_if_needed(invocation.servers));
  ASSIGN(auto cluster, lift(admin.found(invocation.servers)));
  return client::Initialization{true, std::move(cluster)};
}

// An existing cluster may have a broker that stays down.
Step readiness_step(client::Admin& admin, const client::Initialization& result) {
  if (result.was_needed &&
      !std::ranges::all_of(result.cluster.brokers, &client::BrokerDescription::alive))
    return {false, "waiting for the brokers to reach each other"};
  const std::string why = why_cluster_waits(admin, result.cluster);
  return {why.empty(), why};
}

Result<Step> initialization_step(const Invocation& invocation, client::Admin& admin,
                                 client::Initialization& result) {
  if (!result.cluster.cluster.empty()) {
    ASSIGN(result.cluster, lift(admin.describe_cluster()));
    return readiness_step(admin, result);
  }
  auto attempt = initialize(invocation, admin);
  // Another run of this command may have been a moment earlier. The next attempt joins it.
  if (!attempt.ok() && attempt.error().code == Code::kConflict &&
      invocation.values.flag("if-needed"))
    attempt = initialize(invocation, admin);
  if (!attempt.ok()) return attempt.error();
  result = {result.was_needed || attempt->was_needed, std::move(attempt->cluster)};
  return readiness_step(admin, result);
}

OptionTable initialization_options() {
  OptionTable options = waiting_options("wait until the brokers respond and every feature works");
  options.insert(options.begin(),
                 {.name = "if-needed",
                  .type = OptionType::kBool,
                  .help = "succeed without a change if a listed broker is in a cluster already; "
                          "safe to run any number of times if -s lists all brokers"});
  options.push_back({.name = "broker-count",
                     .type = OptionType::kInteger,
                     .unit = "N",
                     .min = 1,
                     .max = 1000,
                     .help = "for an orchestrator that runs the brokers 1 to N: record that count, "
                             "and invite the removed brokers that an earlier count excluded",
                     .env = "STRANDLOG_BROKER_COUNT"});
  return with_from_backup_options(std::move(options));
}

Result<void> record_broker_count(const Invocation& invocation, client::Admin& admin) {
  if (!invocation.values.has("broker-count")) return {};
  const auto count = static_cast<uint32_t>(invocation.values.integer("broker-count"));
  return lift(admin.set_broker_count(count));
}

Result<Exit> found(Invocation& invocation) {
  if (invocation.values.origin("server") != Origin::kFlag) {
    return Error{
        Code::kInvalidArgument,
        "list every initial broker with -s: strandlog cluster init -s HOST:PORT,HOST:PORT,…"};
  }
  ASSIGN(const auto backup, from_backup_of(invocation));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  client::Initialization result;
  if (invocation.values.flag("wait")) {
    TRY(wait_until_done(
        invocation, [&] { return initialization_step(invocation, admin, result); },
        "run the command again"));
  } else {
    auto initialized = initialize(invocation, admin);
    if (!initialized.ok()) return explained(invocation, initialized.error());
    result = std::move(*initialized);
  }
  TRY(record_broker_count(invocation, admin));
  if (backup) TRY(restore_backup(invocation, admin, *backup));
  const client::ClusterDescription& cluster = result.cluster;
  Json document = cluster_json(cluster);
  document["initialized"] = result.was_needed;
  invocation.print({.document = std::move(document),
                    .table = result.was_needed
                                 ? "initialized cluster " + cluster.cluster + " on " +
                                       counted(cluster.brokers.size(), "broker") + "\n"
                                 : "cluster " + cluster.cluster + " is already initialized\n",
                    .names = {cluster.cluster}});
  return Exit::kDone;
}

Json status_json(const client::BrokerStatus& status) {
  Json histograms = Json::object();
  for (const auto& [name, h] : status.histograms) {
    histograms[name] = {{"count", h.count}, {"sum", h.sum},   {"p50", h.p50},
                        {"p99", h.p99},     {"p999", h.p999}, {"max", h.max}};
  }
  Json counters = Json::object();
  for (const auto& [name, value] : status.counters) counters[name] = value;
  return {{"broker", status.broker},         {"address", status.address},
          {"store", status.store},           {"cluster", status.cluster},
          {"version", status.version},       {"state", status.state},
          {"founding", status.founding},     {"boot_epoch", status.boot_epoch},
          {"counters", std::move(counters)}, {"histograms", std::move(histograms)}};
}

std::string status_table(const client::BrokerStatus& status) {
  std::string out = "BROKER " + std::to_string(status.broker) + "  " + status.address + "  v" +
                    printable(status.version) + "  boot " + std::to_string(status.boot_epoch) +
                    "\n  " + printable(status.state) + "\n";
  Table counters({"COUNTER", "VALUE"});
  for (const auto& [name, value] : status.counters) counters.add({name, std::to_string(value)});
  Table histograms({"HISTOGRAM", "COUNT", "P50", "P99", "P99.9", "MAX"});
  for (const auto& [name, h] : status.histograms) {
    histograms.add({name, std::to_string(h.count), std::to_string(h.p50), std::to_string(h.p99),
                    std::to_string(h.p999), std::to_string(h.max)});
  }
  return out + counters.text() + histograms.text();
}

/// The broker that was named, or the first of the servers that answers.
Result<client::BrokerStatus> status_of_one(const Invocation& invocation, client::Admin& admin) {
  const auto& named = invocation.positionals;
  Result<client::BrokerStatus> answer = Error{};
  for (const auto& address : named.empty() ? invocation.servers : named) {
    answer = lift(admin.broker_status(address));
    if (answer.ok() || exit_of(answer.error().code) != Exit::kUnreachable) break;
  }
  return answer;
}

void add_status(Report& report, const client::BrokerStatus& status) {
  report.document.push_back(status_json(status));
  report.table += status_table(status);
  report.names.push_back(std::to_string(status.broker));
}

/// Every broker of the cluster; kPartial when only some answer.
Result<Exit> status_of_all(const Invocation& invocation, client::Admin& admin) {
  const auto cluster = lift(admin.describe_cluster());
  if (!cluster.ok()) return explained(invocation, cluster.error());
  Report report{.document = Json::array()};
  Exit exit = Exit::kDone;
  for (const auto& broker : cluster->brokers) {
    const auto answer = lift(admin.broker_status(broker.address));
    if (answer.ok()) {
      add_status(report, *answer);
    } else {
      exit = Exit::kPartial;
      print_error(answer.error(), "broker " + std::to_string(broker.broker) + ": ");
    }
  }
  invocation.print(report);
  return exit;
}

Result<Exit> show_status(Invocation& invocation) {
  const bool all = invocation.values.flag("all");
  if (all && !invocation.positionals.empty())
    return Error{Code::kInvalidArgument, "status: --all cannot be used with an ADDRESS"};
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  if (all) return status_of_all(invocation, admin);
  const auto answer = status_of_one(invocation, admin);
  if (!answer.ok() && !invocation.positionals.empty()) return answer.error();
  if (!answer.ok()) return explained(invocation, answer.error());
  Report report{.document = Json::array()};
  add_status(report, *answer);
  report.document = Json(report.document[0]);
  invocation.print(report);
  invocation.out->flush();
  if (invocation.format == OutputFormat::kTable)
    invocation.note(
        "these are one broker's counters since its start; for the state of the cluster: strandlog "
        "cluster info");
  return Exit::kDone;
}

/// A broker that cannot rebuild its catalog lists no brokers. Its status says why.
void add_servers(const Invocation& invocation, client::Admin& admin, HealthFindings& findings) {
  for (const std::string& server : invocation.servers) {
    const auto status = admin.broker_status(server);
    if (status.ok() && findings.statuses.emplace(status->broker, status).second)
      findings.cluster.brokers.push_back({status->broker, server, status->store, true});
  }
}

/// `if_stop`: what it would be without this broker.
Result<Health> measure(const Invocation& invocation, client::Admin& admin,
                       const std::optional<int32_t>& if_stop) {
  if (if_stop) TRY(lift(admin.describe_broker(*if_stop)));
  client::AdminHealthSource source(
      admin, [](int64_t ms) { std::this_thread::sleep_for(std::chrono::milliseconds(ms)); });
  ASSIGN(HealthFindings findings, lift(survey_health(source, if_stop)));
  if (findings.cluster.brokers.empty()) add_servers(invocation, admin, findings);
  return judge(findings);
}

/// A broker may not have heard yet of a leader elected just now: bad news is looked at again.
Result<Health> measure_with_care(const Invocation& invocation, client::Admin& admin,
                                 const std::optional<int32_t>& if_stop) {
  constexpr int kLooks = 3;
  constexpr std::chrono::milliseconds kBetween{300};
  auto measured = measure(invocation, admin, if_stop);
  for (int looks = 1; looks < kLooks && measured.ok() && !interrupted(); ++looks) {
    if (measured->exit != Exit::kUnavailable) break;
    std::this_thread::sleep_for(kBetween);
    measured = measure(invocation, admin, if_stop);
  }
  return measured;
}

/// True when some broker answers for itself: then what failed is the cluster, not the asking.
bool any_answers(const Invocation& invocation, client::Admin& admin) {
  for (const auto& server : invocation.servers)
    if (admin.broker_status(server).ok()) return true;
  return false;
}

Result<Exit> health(Invocation& invocation) {
  constexpr std::chrono::milliseconds kBetweenLooks{500};
  std::optional<int32_t> if_stop;
  if (invocation.values.has("if-stop")) {
    if_stop = static_cast<int32_t>(invocation.values.integer("if-stop"));
  }
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto deadline =
      std::chrono::steady_clock::now() + invocation.values.duration("wait-timeout");
  auto measured = measure_health(invocation, admin, if_stop);
  for (std::string said;
       invocation.values.flag("wait") && std::chrono::steady_clock::now() < deadline;
       measured = measure_health(invocation, admin, if_stop)) {
    if (measured.ok() ? measured->exit == Exit::kDone
                      : exit_of(measured.error().code) != Exit::kUnreachable)
      break;
    const std::string why = measured.ok() ? measured->reasons.at(0) : "no broker is reachable";
    if (std::exchange(said, why) != why) invocation.note("waiting: " + why);
    std::this_thread::sleep_for(kBetweenLooks);
  }
  if (!measured.ok()) return measured.error();
  if (measured->exit == Exit::kDone)
    TRY(invocation.check_cluster_id(client));  // it may be up only now
  std::string text = measured->state() + "\n";
  for (const auto& reason : measured->reasons) text += "  " + printable(reason) + "\n";
  // Scripts compare the whole output with "healthy".
  if (!measured->margin.empty() && (invocation.verbose || ::isatty(STDOUT_FILENO) != 0))
    text += "  " + measured->margin + "\n";
  invocation.print({.document = measured->document, .table = text, .names = {measured->state()}});
  return measured->exit;
}

}  // namespace

Result<Health> measure_health(const Invocation& invocation, client::Admin& admin,
                              std::optional<int32_t> if_stop) {
  auto measured = measure_with_care(invocation, admin, if_stop);
  if (measured.ok()) return measured;
  if (exit_of(measured.error().code) != Exit::kUnreachable || !any_answers(invocation, admin))
    return explained(invocation, measured.error());
  return unavailable(measured.error().text);
}

std::vector<Command> cluster_commands() {
  return {
      {.path = "cluster init",
       .summary = "initialize a new cluster from exactly the uninitialized brokers listed with -s",
       .options = initialization_options(),
       .examples = {"strandlog cluster init -s 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400",
                    "strandlog cluster init --if-needed --wait -s a:7400,b:7400,c:7400"},
       .json = R"({"cluster","catalog_leader","brokers":[{"broker","address","store","alive",)"
               R"("wanted","leaders","replicas"}],"initialized"})",
       .exits = asking({{Exit::kUnreachable, "a listed broker is unreachable"},
                        {Exit::kConflict, "a broker belongs to another cluster"}}),
       .handler = found},
      cluster_info_command(),
      accept_time_command(),
      balance_command(),
      {.path = "status",
       .summary = "show every counter and histogram of a broker",
       .options = {{.name = "all", .type = OptionType::kBool, .help = "show every broker"}},
       .positionals = {{.name = "ADDRESS",
                        .help = "the broker's HOST:PORT (default: the first server that responds)",
                        .required = false}},
       .examples = {"strandlog status 127.0.0.1:17400 -o json", "strandlog status --all"},
       .json = R"({"broker","address","store","cluster","version","state","founding",)"
               R"("boot_epoch","counters":{…},"histograms":{NAME:{"count","sum","p50","p99",)"
               R"("p999","max"}}}, with --all an array of these)",
       .exits = asking({{Exit::kPartial, "with --all: some brokers did not respond"}}),
       .handler = show_status},
      {.path = "health",
       .summary = "report whether the cluster is healthy (exit code 0), degraded (11), unavailable "
                  "(10) or unreachable (4)",
       .options = {{.name = "if-stop",
                    .type = OptionType::kInteger,
                    .unit = "BROKER",
                    .min = 1,
                    .max = 999999999,
                    .help = "also report degraded if stopping this broker would leave partitions "
                            "without a majority, and list them"},
                   {.name = "wait",
                    .type = OptionType::kBool,
                    .help = "repeat the check until the cluster is healthy"},
                   {.name = "wait-timeout",
                    .type = OptionType::kDuration,
                    .unit = "s",
                    .fallback = "10m",
                    .min = 1,
                    .max = 86400000,
                    .help = "with --wait: report the last result after this long"}},
       .examples = {"strandlog health || echo not healthy",
                    "strandlog health --if-stop 3 && strandlog dev stop 3",
                    "strandlog health --wait --wait-timeout 2m"},
       .json =
           R"({"state":"healthy|degraded|unavailable","cluster","brokers","brokers_alive",)"
           R"("disk_full":[broker,…],"partitions","leaderless","under_replicated","catalog_leader",)"
           R"("survivable_failures","weakest_partition",)"
           R"("reasons":[…]}, with --if-stop also "without_majority":["TOPIC/PARTITION",…])",
       .exits = asking({{Exit::kDone, "healthy"},
                        {Exit::kUnreachable, "no broker is reachable"},
                        {Exit::kUnavailable,
                         "unavailable: a partition has no leader, or there is no controller"},
                        {Exit::kDegraded,
                         "degraded: every partition has a leader, but a broker, disk or replica "
                         "needs attention"}}),
       .handler = health},
  };
}

}  // namespace strandlog::tools

// cluster balance, topic set-replicas: how leaders and replicas are spread over the brokers.
#include <algorithm>
#include <span>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/waiting.h"

namespace strandlog::tools {
namespace {

using Balance = client::BalanceDescription;

constexpr size_t kMaxStepsInTable = 20;

Json steps_json(const std::vector<Balance::Step>& steps) {
  Json list = Json::array();
  for (const Balance::Step& step : steps) {
    list.push_back({{"topic", step.topic},
                    {"partition", step.partition},
                    {"from", step.from ? Json(*step.from) : Json()},
                    {"to", step.to ? Json(*step.to) : Json()},
                    {"bytes", step.bytes},
                    {"running", step.is_running}});
  }
  return list;
}

Json balance_json(const Balance& balance) {
  Json brokers = Json::array();
  for (const Balance::Broker& broker : balance.brokers) {
    brokers.push_back({{"broker", broker.broker},
                       {"rack", broker.rack},
                       {"leaders", broker.leaders},
                       {"replicas", broker.replicas},
                       {"bytes", broker.bytes}});
  }
  return {{"state", balance.state},
          {"reason", balance.reason},
          {"brokers", std::move(brokers)},
          {"moves", steps_json(balance.moves)},
          {"transfers", steps_json(balance.transfers)},
          {"held_partitions", balance.held_partitions},
          {"moves_started", balance.moves_started},
          {"bytes_started", balance.bytes_started}};
}

std::string headline(const Balance& balance) {
  std::string text = balance.state;
  if (!balance.reason.empty()) text += ": " + printable(balance.reason);
  if (balance.moves.empty() && balance.transfers.empty()) return text;
  uint64_t bytes = 0;
  for (const Balance::Step& move : balance.moves) bytes += move.bytes;
  return text + "; " + counted(balance.moves.size(), "move") + " (" + human_bytes(bytes) +
         ") and " + counted(balance.transfers.size(), "transfer") + " to go; " +
         counted(balance.moves_started, "move") + " (" + human_bytes(balance.bytes_started) +
         ") started so far";
}

std::string steps_table(const std::string& title, const std::vector<Balance::Step>& steps) {
  if (steps.empty()) return "";
  const auto broker = [](std::optional<int32_t> id) { return id ? std::to_string(*id) : "-"; };
  Table table({title, "FROM", "TO", "SIZE", "STATE"});
  const size_t shown = std::min(steps.size(), kMaxStepsInTable);
  for (const Balance::Step& step : std::span(steps).first(shown)) {
    table.add({name_of({step.topic, step.partition}), broker(step.from), broker(step.to),
               step.bytes > 0 ? human_bytes(step.bytes) : "-",
               step.is_running ? "running" : "planned"});
  }
  const size_t more = steps.size() - shown;
  return "\n" + table.text() + (more > 0 ? "and " + std::to_string(more) + " more\n" : "");
}

std::string balance_table(const Balance& balance) {
  std::string text = headline(balance) + "\n";
  if (balance.held_partitions > 0)
    text += counted(balance.held_partitions, "partition") + " held after manual changes\n";
  Table brokers({"BROKER", "RACK", "LEADERS", "REPLICAS", "SIZE"});
  for (const Balance::Broker& broker : balance.brokers) {
    brokers.add({std::to_string(broker.broker), broker.rack.empty() ? "-" : broker.rack,
                 std::to_string(broker.leaders), std::to_string(broker.replicas),
                 human_bytes(broker.bytes)});
  }
  if (!balance.brokers.empty()) text += "\n" + brokers.text();
  return text + steps_table("MOVE", balance.moves) + steps_table("TRANSFER", balance.transfers);
}

Result<Step> balance_step(client::Admin& admin) {
  ASSIGN(const Balance balance, lift(admin.describe_balance()));
  if (balance.state == "paused" || balance.state == "disabled")
    return Error{Code::kConflict, "cannot wait: balancing is " + headline(balance)};
  return Step{balance.state == "balanced", headline(balance)};
}

Result<Exit> cluster_balance(Invocation& invocation) {
  const bool pauses = invocation.values.flag("pause"), resumes = invocation.values.flag("resume");
  if (pauses && (resumes || invocation.values.flag("wait")))
    return Error{Code::kInvalidArgument, "--pause cannot be used with --resume or --wait"};
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  if (pauses || resumes) {
    const auto changed = lift(admin.pause_balancing(pauses));
    if (!changed.ok()) return explained(invocation, changed.error());
  }
  if (invocation.values.flag("wait"))
    TRY(wait_until_done(invocation, [&] { return balance_step(admin); }));
  const auto balance = lift(admin.describe_balance());
  if (!balance.ok()) return explained(invocation, balance.error());
  invocation.print({.document = balance_json(*balance),
                    .table = balance_table(*balance),
                    .names = {balance->state}});
  return Exit::kDone;
}

Result<Step> replication_step(client::Admin& admin, const std::string& name, size_t replication) {
  ASSIGN(const auto topic, lift(admin.describe_topic(name)));
  ASSIGN(const auto moves, lift(admin.list_moves()));
  size_t left = 0;
  uint64_t copied = 0;
  for (const auto& partition : topic.partitions)
    left += partition.replicas.size() == replication && partition.missing == 0 ? 0 : 1;
  bool is_moving = false;
  for (const auto& move : moves) {
    if (move.topic != name || !move.under_way) continue;
    is_moving = true;
    copied += move.bytes;
  }
  return Step{left == 0 && !is_moving,
              counted(left, "partition") + " to go; running copies are at " + human_bytes(copied)};
}

Result<Exit> set_replicas(Invocation& invocation) {
  if (!invocation.values.has("replicas"))
    return Error{Code::kInvalidArgument, "topic set-replicas: give the new number with -r N"};
  const auto replication = static_cast<uint32_t>(invocation.values.integer("replicas"));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const auto topic, find_topic(invocation, admin, invocation.positionals[0]));
  const auto changed = lift(admin.set_replication(topic.name, replication));
  if (!changed.ok()) return explained(invocation, changed.error());
  if (replication < 3)
    print_warning("with fewer than 3 replicas, a partition is unavailable while a broker is down");
  const bool waits = invocation.values.flag("wait");
  if (waits)
    TRY(wait_until_done(invocation,
                        [&] { return replication_step(admin, topic.name, replication); }));
  invocation.print({.document = {{"topic", topic.name}, {"replication", replication}},
                    .table = topic.name + (waits ? " has " : " is changing to ") +
                             counted(replication, "replica") + " per partition\n",
                    .names = {topic.name}});
  return Exit::kDone;
}

OptionTable with_waiting(OptionTable options, const std::string& help) {
  for (Option& option : waiting_options(help)) options.push_back(std::move(option));
  return options;
}

}  // namespace

Command set_replicas_command() {
  return {
      .path = "topic set-replicas",
      .summary =
          "change a topic's replication factor; replicas are added or removed in the background",
      .options = with_waiting({{.name = "replicas",
                                .flag = 'r',
                                .type = OptionType::kInteger,
                                .unit = "N",
                                .min = 1,
                                .max = 15,
                                .help = "the new number of replicas of each partition"}},
                              "wait until every partition has that many replicas"),
      .positionals = {{.name = "TOPIC", .help = "the topic's name"}},
      .examples = {"strandlog topic set-replicas orders -r 5 --wait"},
      .json = R"({"topic","replication"})",
      .exits = asking(
          {{Exit::kUsage, "the cluster has fewer brokers"}, {Exit::kNotFound, "no such topic"}}),
      .handler = set_replicas};
}

Command balance_command() {
  return {.path = "cluster balance",
          .summary = "show the balancer's plan and progress, or pause it",
          .options = with_waiting(
              {{.name = "pause",
                .type = OptionType::kBool,
                .help = "start no more moves or transfers until --resume; rebuilds continue"},
               {.name = "resume", .type = OptionType::kBool, .help = "end a pause"}},
              "wait until the cluster is balanced"),
          .examples = {"strandlog cluster balance --wait", "strandlog cluster balance --pause"},
          .json = R"({"state":"balanced|balancing|waiting|paused|disabled","reason",)"
                  R"("brokers":[{"broker","rack","leaders","replicas","bytes"}],"moves":[{"topic",)"
                  R"("partition","from","to","bytes","running"}],"transfers":[…],)"
                  R"("held_partitions","moves_started","bytes_started"})",
          .exits = asking({{Exit::kConflict, "with --wait: balancing is paused or disabled"}}),
          .handler = cluster_balance};
}

}  // namespace strandlog::tools

// broker: list and describe brokers, take them out of service and back.
#include "tools/cli/admin/broker.h"

#include <algorithm>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/waiting.h"

namespace strandlog::tools {
namespace {

Result<Exit> list_brokers(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto cluster = lift(admin.describe_cluster());
  if (!cluster.ok()) return explained(invocation, cluster.error(), "broker list");
  Report report{.document = Json::array()};
  Table table({"BROKER", "ADDRESS", "STATE", "LEADERS", "REPLICAS", "VERSION", "LEVEL",
               "CLUSTER-LEVEL", "RACK", "FREE"});
  for (const auto& broker : cluster->brokers) {
    report.document.push_back(broker_json(broker));
    report.document.back()["cluster_feature_level"] = cluster->feature_level;
    std::optional<uint64_t> free;
    if (invocation.format != OutputFormat::kNames) free = free_bytes(admin, broker);
    report.document.back()["free_bytes"] = free ? Json(*free) : Json();
    std::string level = std::to_string(broker.supported_feature_level);
    if (broker.allowed_feature_level < broker.supported_feature_level) {
      level += " (held at " + std::to_string(broker.allowed_feature_level) + ")";
    }
    report.names.push_back(std::to_string(broker.broker));
    table.add({std::to_string(broker.broker), broker.address, broker_state_text(broker),
               std::to_string(broker.leaders), std::to_string(broker.replicas), broker.version,
               level, std::to_string(cluster->feature_level),
               broker.rack.empty() ? "-" : broker.rack, free ? human_bytes(*free) : "-"});
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> describe_broker(Invocation& invocation) {
  ASSIGN(const int32_t number, broker_number(invocation.positionals[0]));
  ASSIGN(auto client, invocation.connect());
  const auto details = lift(client.admin().describe_broker(number));
  if (!details.ok()) return explained(invocation, details.error(), "broker list");
  const auto& broker = details->broker;
  Json replicas = Json::array();
  Table table({"PARTITION", "UID", "ROLE"});
  for (const auto& replica : details->replicas) {
    replicas.push_back({{"topic", replica.topic},
                        {"partition", replica.partition},
                        {"uid", replica.uid},
                        {"leads", replica.leads},
                        {"replaceable", replica.replaceable}});
    const std::string role = !replica.leads        ? "follows"
                             : replica.replaceable ? "leads"
                                                   : "leads (no other replica can)";
    table.add({replica.topic + "/" + std::to_string(replica.partition), std::to_string(replica.uid),
               role});
  }
  Json document = broker_json(broker);
  document["hosts"] = std::move(replicas);
  invocation.print({.document = std::move(document),
                    .table = "BROKER " + std::to_string(number) + "  " + broker.address + "  " +
                             broker_state_text(broker) + "  store ID " + broker.store + "\n" +
                             table.text(),
                    .names = {std::to_string(number)}});
  return Exit::kDone;
}

/// What no other replica could lead stays where it is.
Result<Step> look_at_drain(client::Admin& admin, int32_t number) {
  ASSIGN(const auto details, lift(admin.describe_broker(number)));
  const auto left = static_cast<size_t>(
      std::count_if(details.replicas.begin(), details.replicas.end(),
                    [](const auto& replica) { return replica.leads && replica.replaceable; }));
  return Step{left == 0,
              "broker " + std::to_string(number) + " still leads " + counted(left, "partition")};
}

Result<Step> look_at_removal(client::Admin& admin, int32_t number) {
  const auto details = lift(admin.describe_broker(number));
  if (!details.ok() && details.error().code == Code::kNotFound) return Step{true};
  if (!details.ok()) return details.error();
  if (details->broker.wanted != "leaving") {
    return Error{Code::kConflict,
                 "the removal of broker " + std::to_string(number) + " was cancelled"};
  }
  std::string words = "broker " + std::to_string(number) + " still has " +
                      counted(details->replicas.size(), "replica");
  ASSIGN(const auto moves, lift(admin.list_moves()));
  uint64_t bytes = 0;
  for (const auto& move : moves) {
    if (move.from == number) bytes += move.bytes;
  }
  if (bytes > 0) words += ", " + human_bytes(bytes) + " copied so far";
  return Step{false, std::move(words)};
}

using Change = client::Result<void> (client::Admin::*)(int32_t);
using Progress = Result<Step> (*)(client::Admin&, int32_t);

Result<Exit> ask_and_wait(Invocation& invocation, Change ask, Progress look,
                          const std::string& begun, const std::string& done) {
  ASSIGN(const int32_t number, broker_number(invocation.positionals[0]));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto asked = lift((admin.*ask)(number));
  if (!asked.ok()) return explained(invocation, asked.error(), "broker list");
  const bool wait = look != nullptr && invocation.values.flag("wait");
  if (wait) {
    const auto waited =
        wait_until_done(invocation, [&admin, look, number] { return look(admin, number); });
    if (!waited.ok()) return waited.error();
  }
  const std::string& state = wait ? done : begun;
  invocation.print({.document = {{"broker", number}, {"state", state}},
                    .table = "broker " + std::to_string(number) + " is " + state + "\n",
                    .names = {std::to_string(number)}});
  return Exit::kDone;
}

Result<Exit> drain(Invocation& invocation) {
  return ask_and_wait(invocation, &client::Admin::drain_broker, look_at_drain, "draining",
                      "drained");
}
Result<Exit> undrain(Invocation& invocation) {
  return ask_and_wait(invocation, &client::Admin::undrain_broker, nullptr, "active", "active");
}
Result<Exit> invite(Invocation& invocation) {
  return ask_and_wait(invocation, &client::Admin::invite_broker, nullptr, "invited", "invited");
}
Result<Exit> remove_broker(Invocation& invocation) {
  return ask_and_wait(invocation, &client::Admin::remove_broker, look_at_removal, "leaving",
                      "removed");
}

}  // namespace

std::string broker_state_text(const client::BrokerDescription& broker) {
  std::string state = broker.alive ? "alive" : "unreachable";
  if (broker.is_retired && broker.wanted == "active") state += ", retired";
  return broker.wanted == "active" ? state : state + ", " + broker.wanted;
}

std::optional<uint64_t> free_bytes(client::Admin& admin, const client::BrokerDescription& broker) {
  if (!broker.alive) return std::nullopt;
  const auto status = admin.broker_status(broker.address, std::chrono::seconds(1));
  if (!status.ok() || status->broker != broker.broker ||
      !status->counters.contains("disk_free_bytes"))
    return std::nullopt;
  return status->counters.at("disk_free_bytes");
}

Json broker_json(const client::BrokerDescription& broker) {
  return {{"broker", broker.broker},
          {"address", broker.address},
          {"store", broker.store},
          {"alive", broker.alive},
          {"wanted", broker.wanted},
          {"leaders", broker.leaders},
          {"replicas", broker.replicas},
          {"version", broker.version},
          {"feature_level", broker.supported_feature_level},
          {"feature_level_allowed", broker.allowed_feature_level},
          {"rack", broker.rack},
          {"retired", broker.is_retired}};
}

Result<int32_t> broker_number(const std::string& text) {
  const bool digits =
      !text.empty() && text.size() < 10 && text.find_first_not_of("0123456789") == text.npos;
  if (digits && text != "0") return static_cast<int32_t>(std::stol(text));
  return Error{Code::kInvalidArgument,
               "\"" + text + "\" is not a broker ID\n  see: strandlog broker list"};
}

std::vector<Command> broker_commands() {
  const Positional number{.name = "BROKER", .help = "broker ID, as shown by `broker list`"};
  const std::string unknown = "no such broker";
  return {
      {.path = "broker list",
       .summary = "list the brokers of the cluster",
       .examples = {"strandlog broker list -o json"},
       .json = R"([{"broker","address","store","alive","wanted":"active|draining|leaving",)"
               R"("leaders","replicas","rack","retired","free_bytes"|null},…])",
       .exits = asking({}),
       .handler = list_brokers},
      {.path = "broker describe",
       .summary = "show a broker and its replicas",
       .positionals = {number},
       .examples = {"strandlog broker describe 3"},
       .json = R"({"broker","address","store","alive","wanted","leaders","replicas",)"
               R"("hosts":[{"topic","partition","uid","leads","replaceable"}]})",
       .exits = asking({{Exit::kNotFound, unknown}}),
       .handler = describe_broker},
      {.path = "broker drain",
       .summary =
           "move leadership off a broker and place no new replicas on it; use before maintenance",
       .options = waiting_options(
           "wait until the broker leads no partition that another broker could lead"),
       .positionals = {number},
       .examples = {"strandlog broker drain 3 --wait"},
       .json = R"({"broker","state":"draining|drained"})",
       .exits = asking({{Exit::kNotFound, unknown}}),
       .handler = drain},
      {.path = "broker undrain",
       .summary = "cancel `broker drain` or `broker remove`",
       .positionals = {number},
       .examples = {"strandlog broker undrain 3"},
       .json = R"({"broker","state":"active"})",
       .exits = asking({{Exit::kNotFound, unknown}}),
       .handler = undrain},
      {.path = "broker remove",
       .summary = "move a broker's replicas to other brokers, then remove it from the cluster; the "
                  "broker may be running or down",
       .options = waiting_options("wait until the broker has no replicas and is removed"),
       .positionals = {number},
       .examples = {"strandlog broker remove 3 --wait"},
       .json = R"({"broker","state":"leaving|removed"})",
       .exits = asking(
           {{Exit::kNotFound, unknown},
            {Exit::kConflict,
             "too few brokers would remain, or the broker has the last replica of a partition"}}),
       .handler = remove_broker},
      {.path = "broker invite",
       .summary =
           "let a removed broker rejoin, once; it quarantines its old data directory by itself",
       .positionals = {{.name = "BROKER", .help = "the ID of the removed broker"}},
       .examples = {"strandlog broker invite 4"},
       .json = R"({"broker","state":"invited"})",
       .exits = asking({{Exit::kNotFound, "the cluster has no record of that removal"},
                        {Exit::kConflict, "the broker is in the cluster"}}),
       .handler = invite},
  };
}

}  // namespace strandlog::tools

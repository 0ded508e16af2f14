#include "tools/cli/admin/repairs.h"

#include <algorithm>
#include <map>

#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

constexpr size_t kMostRepairsShown = 20;

Result<std::string> repair_state(client::Admin& admin, const client::ClusterDescription& cluster) {
  const auto controller = std::ranges::find(cluster.brokers, cluster.catalog_leader,
                                            &client::BrokerDescription::broker);
  if (controller == cluster.brokers.end())
    return Error{Code::kNoLeader, "there is no controller, so no repair can start"};
  ASSIGN(const auto status, lift(admin.broker_status(controller->address)));
  const auto disabled = status.counters.find("repairs_disabled");
  if (disabled == status.counters.end() || disabled->second != 0) return std::string("disabled");
  const auto paused = status.counters.find("repairs_paused");
  return std::string(paused != status.counters.end() && paused->second != 0 ? "paused" : "active");
}

struct StartedRepair {
  int64_t time_ms = 0;
  std::map<std::string, std::string> fields;
};

// Any broker may have been the controller.
std::vector<StartedRepair> started_repairs(client::Admin& admin,
                                           const client::ClusterDescription& cluster) {
  std::vector<StartedRepair> repairs;
  for (const auto& broker : cluster.brokers) {
    if (!broker.alive) continue;
    auto found = admin.broker_events(broker.address);
    if (!found.ok()) continue;
    for (auto& event : found->events) {
      if (event.name == "repair-started")
        repairs.push_back({event.time_ms, std::move(event.fields)});
    }
  }
  std::ranges::stable_sort(repairs, {}, &StartedRepair::time_ms);
  return repairs;
}

Result<Exit> set_paused(Invocation& invocation, bool is_paused) {
  ASSIGN(auto client, invocation.connect());
  const auto changed = lift(client.admin().pause_repairs(is_paused));
  if (!changed.ok()) return explained(invocation, changed.error());
  invocation.print({.document = {{"paused", is_paused}},
                    .table = is_paused ? "automatic repairs are paused\n"
                                       : "automatic repairs are not paused\n"});
  return Exit::kDone;
}

}  // namespace

Result<Report> repairs_report(client::Admin& admin) {
  ASSIGN(const auto cluster, lift(admin.describe_cluster()));
  ASSIGN(const std::string state, repair_state(admin, cluster));
  std::vector<StartedRepair> repairs = started_repairs(admin, cluster);
  Report report{.document = {{"state", state}, {"repairs", Json::array()}}};
  Table table({"STARTED", "REPAIR", "SUBJECT", "EVIDENCE"});
  for (size_t i = 0; i < repairs.size(); ++i) {
    auto& [time_ms, fields] = repairs[i];
    report.document["repairs"].push_back({{"started", rfc3339(time_ms)},
                                          {"repair", fields["repair"]},
                                          {"subject", fields["subject"]},
                                          {"evidence", fields["evidence"]}});
    report.names.push_back(fields["repair"]);
    if (i + kMostRepairsShown >= repairs.size())
      table.add({rfc3339(time_ms), fields["repair"], fields["subject"], fields["evidence"]});
  }
  if (!repairs.empty()) report.table = table.text();
  if (state == "paused") report.table += "automatic repairs are paused: strandlog restore resume\n";
  if (state == "disabled") report.table += "automatic repairs are off: they need repair.enable\n";
  return report;
}

std::vector<Command> repair_commands() {
  return {{.path = "restore pause",
           .summary = "start no more automatic repairs; running ones finish, and lost replicas "
                      "with a majority are still rebuilt",
           .examples = {"strandlog restore pause"},
           .json = R"({"paused":true})",
           .exits = asking({}),
           .handler = [](Invocation& invocation) { return set_paused(invocation, true); }},
          {.path = "restore resume",
           .summary = "cancel `restore pause`",
           .examples = {"strandlog restore resume"},
           .json = R"({"paused":false})",
           .exits = asking({}),
           .handler = [](Invocation& invocation) { return set_paused(invocation, false); }}};
}

}  // namespace strandlog::tools

// cluster info: the state of a cluster on one screen.
#include <unistd.h>

#include <algorithm>
#include <span>
#include <sstream>

#include "base/option_print.h"
#include "tools/cli/admin/broker.h"
#include "tools/cli/admin/cluster.h"
#include "tools/cli/admin/expiry_wait.h"
#include "tools/cli/admin/lag_total.h"
#include "tools/cli/admin/topic_list.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

// Together with the headings, they make at most 24 lines.
constexpr size_t kShownReasons = 2, kShownBrokers = 5, kShownTopics = 3, kShownGroups = 3;

/// Never cuts a character apart.
std::string shortened(const std::string& text, size_t width) {
  if (text.size() <= width) return text;
  size_t end = width - 3;
  while (end > 0 && (text[end] & 0xc0) == 0x80) --end;
  return text.substr(0, end) + "...";
}

class ClusterOverview {
 public:
  ClusterOverview(const Invocation& invocation, client::Admin& admin)
      : invocation_(invocation),
        admin_(admin),
        width_(isatty(STDOUT_FILENO) != 0 ? terminal_width(STDOUT_FILENO) : SIZE_MAX) {}

  Result<Report> make() && {
    auto cluster = lift(admin_.describe_cluster());
    if (!cluster.ok()) return explained(invocation_, cluster.error());
    const bool has_controller = cluster->catalog_leader != 0;
    report_.names = {cluster->cluster};
    report_.document = {{"cluster", cluster->cluster},
                        {"profile", invocation_.profile},
                        {"controller", has_controller ? Json(cluster->catalog_leader) : Json()}};
    const bool names_profile = invocation_.profile != "default" && !invocation_.bypasses_profile();
    add_lines("cluster " + cluster->cluster +
              (names_profile ? ", profile " + invocation_.profile : ""));
    add_part("health", add_health(has_controller ? "controller: broker " +
                                                       std::to_string(cluster->catalog_leader)
                                                 : "no controller"));
    add_expiry_waits(cluster->brokers);
    add_brokers(cluster->brokers);
    add_part("topics", add_topics());
    add_part("groups", add_groups());
    return std::move(report_);
  }

 private:
  void add_lines(const std::string& text) {
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);)
      report_.table += shortened(line, width_) + "\n";
  }

  /// The rest is still of use without a part.
  void add_part(const std::string& name, const Result<void>& added) {
    if (added.ok()) return;
    report_.document[name] = nullptr;
    add_lines(name + " unknown: " +
              printable(added.error().text.substr(0, added.error().text.find('\n'))));
  }

  Result<void> add_health(const std::string& controller) {
    ASSIGN(const Health health, measure_health(invocation_, admin_));
    report_.document["health"] = health.document;
    const bool has_more = health.reasons.size() > kShownReasons;
    add_lines(health.state() + (has_more ? " (see: strandlog health), " : ", ") + controller);
    if (!health.margin.empty()) add_lines("  " + health.margin);
    for (size_t i = 0; i < std::min(kShownReasons, health.reasons.size()); ++i)
      add_lines("  " + printable(health.reasons[i]));
    return {};
  }

  void add_expiry_waits(const std::vector<client::BrokerDescription>& brokers) {
    Json& waits = report_.document["expiry_waits"] = Json::array();
    for (const client::BrokerDescription& broker : brokers) {
      if (!broker.alive) continue;
      const auto status = admin_.broker_status(broker.address, std::chrono::seconds(1));
      const auto wait = status.ok() ? ExpiryWait::of(*status) : std::nullopt;
      if (wait && waits.empty()) add_lines(wait->text() + " (see: strandlog cluster accept-time)");
      if (wait) waits.push_back(wait->json());
    }
  }

  // Those that need attention come first.
  void add_brokers(std::vector<client::BrokerDescription> brokers) {
    std::stable_partition(brokers.begin(), brokers.end(),
                          [](const auto& one) { return !one.alive || one.wanted != "active"; });
    Table table({"BROKER", "STATE", "LEADERS", "FREE", "ADDRESS"});
    Json& list = report_.document["brokers"] = Json::array();
    for (const client::BrokerDescription& broker : brokers) {
      const auto free = free_bytes(admin_, broker);
      list.push_back(broker_json(broker));
      list.back()["free_bytes"] = free ? Json(*free) : Json();
      if (list.size() > kShownBrokers - (brokers.size() > kShownBrokers ? 1 : 0)) continue;
      table.add({std::to_string(broker.broker), broker_state_text(broker),
                 std::to_string(broker.leaders), free ? human_bytes(*free) : "-", broker.address});
    }
    add_lines("\n" + table.text());
    if (brokers.size() > kShownBrokers)
      add_lines("and " + std::to_string(brokers.size() - kShownBrokers + 1) +
                " more: strandlog broker list");
  }

  Result<void> add_topics() {
    ASSIGN(const auto sizes, topic_sizes(admin_));
    std::vector<std::pair<std::string, uint64_t>> topics;
    uint64_t bytes = 0;
    for (const auto& [name, size] : sizes) {
      if (is_internal_topic(name)) continue;
      topics.emplace_back(name, size.bytes);
      bytes += size.bytes;
    }
    std::ranges::stable_sort(topics, std::greater(), [](const auto& one) { return one.second; });
    Json largest = Json::array();
    Table table({counted(topics.size(), "topic"), human_bytes(bytes)});
    for (const auto& [name, size] :
         std::span(topics).first(std::min(kShownTopics, topics.size()))) {
      largest.push_back({{"topic", name}, {"bytes", size}});
      table.add({"  " + shortened(name, width_ - 16), human_bytes(size)});
    }
    report_.document["topics"] = {
        {"count", topics.size()}, {"bytes", bytes}, {"largest", std::move(largest)}};
    add_lines("\n" + table.text());
    return {};
  }

  Result<void> add_groups() {
    ASSIGN(const auto lags, lift(admin_.list_group_lags()));
    std::vector<std::pair<std::string, LagTotal>> groups;
    for (const auto& [group, partitions] : lags) {
      LagTotal total;
      for (const auto& [where, lag] : partitions) total.add(lag);
      if (total.records > 0 || total.expired > 0 || !total.is_complete)
        groups.emplace_back(group.name, total);
    }
    std::ranges::stable_sort(groups, std::greater(), [](const auto& one) {
      return one.second.records + one.second.expired;
    });
    Json worst = Json::array();
    Table table({counted(lags.size(), "group"), "LAG", "OLDEST-UNREAD", "EXPIRED"});
    for (const auto& [name, total] :
         std::span(groups).first(std::min(kShownGroups, groups.size()))) {
      worst.push_back({{"group", name}});
      worst.back().update(total.json());
      table.add({"  " + shortened(printable(name), width_ - 40), total.records_text(), total.age(),
                 total.expired_text()});
    }
    report_.document["groups"] = {{"count", lags.size()}, {"most_behind", std::move(worst)}};
    add_lines("\n" + (groups.empty() ? counted(lags.size(), "group") + ", no lag" : table.text()));
    return {};
  }

  const Invocation& invocation_;
  client::Admin& admin_;
  const size_t width_;
  Report report_;
};

Result<Exit> cluster_info(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const Report report, ClusterOverview(invocation, admin).make());
  invocation.print(report);
  return Exit::kDone;
}

}  // namespace

Command cluster_info_command() {
  return {
      .path = "cluster info",
      .summary =
          "show health, brokers, the largest topics and the groups that lag most, on one screen",
      .examples = {"strandlog cluster info"},
      .json =
          R"({"cluster","profile","controller"|null,"health":{…},"brokers":[…],)"
          R"("expiry_waits":[{"broker","jump_ms","remaining_ms"}],)"
          R"("topics":{"count","bytes","largest":[{"topic","bytes"}]},)"
          R"("groups":{"count","most_behind":[{"group","lag","oldest_unread_ms","expired"}]}}; )"
          R"(a part that is unknown is null)",
      .exits = asking({{Exit::kDone, "done, whatever the cluster's health"}}),
      .handler = cluster_info};
}

}  // namespace strandlog::tools

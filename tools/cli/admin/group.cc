// group: consumers that share topics, and how far they have come.
#include "base/printable.h"
#include "tools/cli/admin/lag_total.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

using client::TopicPartition;

std::string or_dash(const std::optional<int64_t>& number) {
  return number ? std::to_string(*number) : "-";
}
Json or_null(const std::optional<int64_t>& number) { return number ? Json(*number) : Json(); }

std::string dash_if_empty(const std::string& text) { return text.empty() ? "-" : text; }

/// By group. With --topic, only the groups of that topic, with their lag in it.
Result<std::map<std::string, LagTotal>> lag_totals(const Invocation& invocation,
                                                   client::Admin& admin) {
  const bool has_topic = invocation.values.has("topic");
  if (has_topic) TRY(find_topic(invocation, admin, invocation.values.text("topic")));
  ASSIGN(const auto lags, lift(admin.list_group_lags()));
  std::map<std::string, LagTotal> totals;
  for (const auto& [group, partitions] : lags) {
    if (!has_topic) totals[group.name];
    for (const auto& [where, lag] : partitions) {
      if (!has_topic || where.topic == invocation.values.text("topic")) totals[group.name].add(lag);
    }
  }
  return totals;
}

Result<Exit> list_groups(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto groups = lift(admin.list_groups());
  if (!groups.ok()) return explained(invocation, groups.error());
  const bool has_topic = invocation.values.has("topic");
  std::map<std::string, LagTotal> totals;
  Exit exit = Exit::kDone;
  if (has_topic || invocation.format != OutputFormat::kNames) {
    auto found = lag_totals(invocation, admin);
    if (!found.ok() && has_topic) return found.error();
    if (!found.ok()) print_warning("the lag is unknown: " + found.error().text);
    if (!found.ok()) exit = Exit::kPartial;
    if (found.ok()) totals = std::move(*found);
  }
  Report report{.document = Json::array()};
  Table table({"GROUP", "MEMBERS", "GENERATION", "COORDINATOR", "LAG", "OLDEST-UNREAD", "EXPIRED"});
  for (const auto& group : *groups) {
    if (has_topic && !totals.contains(group.name)) continue;
    LagTotal& total =
        totals.try_emplace(group.name, LagTotal{0, 0, {}, false, false}).first->second;
    report.document.push_back({{"group", group.name},
                               {"members", group.members.size()},
                               {"generation", group.generation},
                               {"coordinator", or_null(group.coordinator)}});
    report.document.back().update(total.json());
    report.names.push_back(group.name);
    table.add({group.name, std::to_string(group.members.size()), std::to_string(group.generation),
               or_dash(group.coordinator), total.records_text(), total.age(),
               total.expired_text()});
  }
  report.table = table.text();
  invocation.print(report);
  return exit;
}

Json members_of(const client::GroupDescription& group) {
  Json members = Json::array();
  for (const auto& member : group.members) {
    Json partitions = Json::array();
    for (const auto& [topic, partition] : member.partitions)
      partitions.push_back({{"topic", topic}, {"partition", partition}});
    members.push_back({{"member", member.id},
                       {"instance", member.instance},
                       {"topics", member.topics},
                       {"partitions", std::move(partitions)},
                       {"client", member.client_id},
                       {"host", member.host}});
  }
  return members;
}

Result<Exit> members(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const auto group = lift(client.admin().describe_group(invocation.positionals[0]));
  if (!group.ok()) return explained(invocation, group.error(), "group list");
  Report report{.document = members_of(*group)};
  Table table({"MEMBER", "INSTANCE", "PARTITIONS"});
  for (const auto& member : group->members) {
    std::string partitions;
    for (const TopicPartition& where : member.partitions) {
      partitions += (partitions.empty() ? "" : " ") + name_of(where);
    }
    table.add({member.id, member.instance.empty() ? "-" : member.instance,
               partitions.empty() ? "-" : partitions});
    report.names.push_back(member.id);
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> describe_group(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const auto group = lift(client.admin().describe_group(invocation.positionals[0]));
  if (!group.ok()) return explained(invocation, group.error(), "group list");
  ASSIGN(const auto rows, lift(client.admin().group_lag(group->name)));
  Json partitions = Json::array();
  Report report;
  Table table({"PARTITION", "OFFSET", "END", "LAG", "MEMBER", "OLDEST-UNREAD", "EXPIRED", "CLIENT",
               "HOST"});
  LagTotal total;
  std::map<std::string, client::GroupDescription::Member> by_id;
  for (const auto& member : group->members) by_id[member.id] = member;
  for (const auto& [where, row] : rows) {
    LagTotal own;
    own.add(row);
    total.add(row);
    if (row.committed && row.end && *row.committed > *row.end)
      print_warning("the committed offset of " + name_of(where) + " is beyond the end of its log");
    partitions.push_back({{"topic", where.topic},
                          {"partition", where.partition},
                          {"offset", or_null(row.committed)},
                          {"end", or_null(row.end)},
                          {"lag", or_null(row.lag)},
                          {"member", row.member}});
    partitions.back().update(own.json());
    report.names.push_back(name_of(where));
    table.add({name_of(where), or_dash(row.committed), or_dash(row.end), or_dash(row.lag),
               row.member.empty() ? "-" : row.member, own.age(), own.expired_text(),
               dash_if_empty(by_id[row.member].client_id), dash_if_empty(by_id[row.member].host)});
  }
  report.document = {{"group", group->name},
                     {"generation", group->generation},
                     {"coordinator", or_null(group->coordinator)},
                     {"members", members_of(*group)},
                     {"partitions", std::move(partitions)}};
  report.table = "coordinator " + or_dash(group->coordinator) + ", generation " +
                 std::to_string(group->generation) + "\n" + table.text();
  report.document.update(total.json());
  report.table += "total lag " + total.records_text() + ", oldest unread " + total.age() +
                  ", expired unread " + total.expired_text() + "\n";
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> delete_group(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const std::string& name = invocation.positionals[0];
  const auto deleted = lift(client.admin().delete_group(name));
  if (!deleted.ok()) return explained(invocation, deleted.error(), "group list");
  invocation.print({.document = {{"deleted", name}},
                    .table = "deleted " + printable(name) + "\n",
                    .names = {name}});
  return Exit::kDone;
}

}  // namespace

std::vector<Command> group_commands() {
  const Positional group{.name = "GROUP", .help = "the consumer group's group.id"};
  return {
      {.path = "group list",
       .summary = "list the consumer groups with their lag, the age of their oldest unread record, "
                  "and the offsets that expired unread",
       .options = {{.name = "topic",
                    .unit = "TOPIC",
                    .help = "only the groups that read this topic, with their lag in it"}},
       .examples = {"strandlog group list", "strandlog group list --topic orders"},
       .json =
           R"([{"group","members","generation","coordinator","lag"|null,"oldest_unread_ms"|null,"expired"},…])",
       .exits = asking({{Exit::kPartial, "the groups are listed, but their lag is unknown"}}),
       .handler = list_groups},
      {.path = "group describe",
       .summary =
           "show a consumer group's committed offset, lag and assigned member for each partition",
       .positionals = {group},
       .examples = {"strandlog group describe billing"},
       .json =
           R"({"group","generation","coordinator",)"
           R"("members":[{"member","instance","topics","partitions":[{"topic","partition"}],"client","host"}],)"
           R"("partitions":[{"topic","partition","offset","end","lag","member",)"
           R"("oldest_unread_ms","expired"}],"lag","oldest_unread_ms","expired"})",
       .exits = asking({{Exit::kNotFound, "no such group"}}),
       .handler = describe_group},
      {.path = "group members",
       .summary = "show the members of a consumer group and their assigned partitions",
       .positionals = {group},
       .examples = {"strandlog group members billing"},
       .json =
           R"([{"member","instance","topics","partitions":[{"topic","partition"},…],"client","host"},…])",
       .exits = asking({{Exit::kNotFound, "no such group"}}),
       .handler = members},
      {.path = "group delete",
       .summary = "permanently delete a consumer group and its committed offsets",
       .positionals = {group},
       .examples = {"strandlog group delete billing"},
       .json = R"({"deleted"})",
       .exits = asking(
           {{Exit::kNotFound, "no such group"}, {Exit::kConflict, "the group has active members"}}),
       .handler = delete_group},
  };
}

}  // namespace strandlog::tools

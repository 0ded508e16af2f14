// group: consumers that share topics, and how far they have come.
#include "base/printable.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

using client::TopicPartition;

std::string or_dash(const std::optional<int64_t>& number) {
  return number ? std::to_string(*number) : "-";
}
Json or_null(const std::optional<int64_t>& number) { return number ? Json(*number) : Json(); }

Result<Exit> list_groups(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const auto groups = lift(client.admin().list_groups());
  if (!groups.ok()) return explained(invocation, groups.error());
  Report report{.document = Json::array()};
  Table table({"GROUP", "MEMBERS", "GENERATION", "COORDINATOR"});
  for (const auto& group : *groups) {
    report.document.push_back({{"group", group.name},
                               {"members", group.members.size()},
                               {"generation", group.generation},
                               {"coordinator", or_null(group.coordinator)}});
    report.names.push_back(group.name);
    table.add({group.name, std::to_string(group.members.size()), std::to_string(group.generation),
               or_dash(group.coordinator)});
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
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
                       {"partitions", std::move(partitions)}});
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
  Table table({"PARTITION", "OFFSET", "END", "LAG", "MEMBER"});
  for (const auto& [where, row] : rows) {
    partitions.push_back({{"topic", where.topic},
                          {"partition", where.partition},
                          {"offset", or_null(row.committed)},
                          {"end", or_null(row.end)},
                          {"lag", or_null(row.lag)},
                          {"member", row.member}});
    report.names.push_back(name_of(where));
    table.add({name_of(where), or_dash(row.committed), or_dash(row.end), or_dash(row.lag),
               row.member.empty() ? "-" : row.member});
  }
  report.document = {{"group", group->name},
                     {"generation", group->generation},
                     {"coordinator", or_null(group->coordinator)},
                     {"members", members_of(*group)},
                     {"partitions", std::move(partitions)}};
  report.table = "coordinator " + or_dash(group->coordinator) + ", generation " +
                 std::to_string(group->generation) + "\n" + table.text();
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
       .summary = "list the consumer groups",
       .examples = {"strandlog group list"},
       .json = R"([{"group","members","generation","coordinator"},…])",
       .exits = asking({}),
       .handler = list_groups},
      {.path = "group describe",
       .summary =
           "show a consumer group's committed offset, lag and assigned member for each partition",
       .positionals = {group},
       .examples = {"strandlog group describe billing"},
       .json = R"({"group","generation","coordinator",)"
               R"("members":[{"member","instance","topics","partitions":[{"topic","partition"}]}],)"
               R"("partitions":[{"topic","partition","offset","end","lag","member"}]})",
       .exits = asking({{Exit::kNotFound, "no such group"}}),
       .handler = describe_group},
      {.path = "group members",
       .summary = "show the members of a consumer group and their assigned partitions",
       .positionals = {group},
       .examples = {"strandlog group members billing"},
       .json = R"([{"member","instance","topics","partitions":[{"topic","partition"},…]},…])",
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

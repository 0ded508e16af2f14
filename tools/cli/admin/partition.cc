// partition: list and describe partitions, move their replicas and their leaderships.
#include "tools/cli/admin/partition.h"

#include <algorithm>

#include "tools/cli/admin/broker.h"
#include "tools/cli/admin/health.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/waiting.h"

namespace strandlog::tools {
namespace {

std::string name_text(const PartitionName& name) {
  return name.topic + "/" + std::to_string(name.partition);
}

void add_partition(Report& report, Table& table, const std::string& topic,
                   const client::PartitionDescription& partition) {
  const std::string name = name_text({topic, partition.partition});
  Json document = {{"topic", topic}};
  document.update(partition_json(partition));
  report.document.push_back(std::move(document));
  report.names.push_back(name);
  table.add({name, partition.leader ? std::to_string(*partition.leader) : "-",
             std::to_string(partition.term),
             figure_text(partition, std::to_string(partition.start)),
             figure_text(partition, std::to_string(partition.high_watermark)),
             figure_text(partition, std::to_string(partition.end)), replicas_text(partition),
             figure_text(partition, human_bytes(partition.bytes))});
}

Table new_table() {
  return Table({"PARTITION", "LEADER", "TERM", "START", "COMMIT", "END", "REPLICAS", "SIZE"});
}

Result<Exit> list_partitions(Invocation& invocation) {
  const bool leaderless = invocation.values.flag("leaderless");
  const bool missing = invocation.values.flag("under-replicated");
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto topics = lift(admin.describe_topics());
  if (!topics.ok()) return explained(invocation, topics.error(), "partition list");
  Report report{.document = Json::array()};
  Table table = new_table();
  for (const auto& topic : *topics) {
    for (const auto& partition : topic.partitions) {
      const bool wanted = (!leaderless && !missing) || (leaderless && !partition.leader) ||
                          (missing && is_under_replicated(partition));
      if (wanted) add_partition(report, table, topic.name, partition);
    }
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

Result<client::PartitionDescription> find(const Invocation& invocation, client::Admin& admin,
                                          const PartitionName& name) {
  const auto topic = lift(admin.describe_topic(name.topic));
  if (!topic.ok()) return explained(invocation, topic.error(), "partition list");
  for (const auto& partition : topic->partitions)
    if (partition.partition == name.partition) return partition;
  return Error{Code::kNotFound,
               "topic \"" + name.topic + "\" has " + std::to_string(topic->partitions.size()) +
                   " partitions; there is no partition " + std::to_string(name.partition)};
}

Result<Exit> describe_partition(Invocation& invocation) {
  ASSIGN(const auto name, partition_name(invocation.positionals[0]));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const auto partition, find(invocation, admin, name));
  Report report{.document = Json::array()};
  Table table = new_table();
  add_partition(report, table, name.topic, partition);
  report.document = Json(report.document[0]);
  Table replicas({"BROKER", "UID", "STATE", "MATCH"});
  for (const auto& replica : partition.replicas) {
    replicas.add({std::to_string(replica.broker), std::to_string(replica.uid), replica.state,
                  std::to_string(replica.match)});
  }
  report.table = table.text() + replicas.text();
  Table holds({"HELD-BY", "FROM"});
  report.document["holds"] = Json::array();
  for (const auto& hold : partition.holds) {
    holds.add({hold.name, std::to_string(hold.from)});
    report.document["holds"].push_back({{"name", hold.name}, {"from", hold.from}});
  }
  if (!partition.holds.empty()) report.table += holds.text();
  invocation.print(report);
  return Exit::kDone;
}

/// Over when nothing moves there any more.
Result<Step> look_at_move(client::Admin& admin, const PartitionName& name) {
  ASSIGN(const auto moves, lift(admin.list_moves()));
  for (const auto& move : moves) {
    if (!move.under_way || move.topic != name.topic || move.partition != name.partition) continue;
    return Step{false, name_text(name) + ": " + move.state + ", " + std::to_string(move.entries) +
                           " of " + std::to_string(move.entries_wanted) + " entries"};
  }
  return Step{true};
}

Result<Exit> move(Invocation& invocation) {
  ASSIGN(const auto name, partition_name(invocation.positionals[0]));
  for (const auto* option : {"from", "to"}) {
    if (!invocation.values.has(option))
      return Error{Code::kInvalidArgument, std::string("partition move needs --") + option +
                                               " BROKER\n  see: strandlog help partition move"};
  }
  const auto from = static_cast<int32_t>(invocation.values.integer("from"));
  const auto to = static_cast<int32_t>(invocation.values.integer("to"));
  const bool act = invocation.values.flag("yes");
  const bool wait = act && invocation.values.flag("wait");
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const auto partition, find(invocation, admin, name));
  const auto asked = lift(admin.move_replica(name.topic, name.partition, from, to, !act));
  if (!asked.ok()) return explained(invocation, asked.error(), "partition list");
  if (wait) {
    TRY(wait_until_done(invocation, [&admin, &name] { return look_at_move(admin, name); }));
    // It may have ended by being taken back.
    ASSIGN(const auto now, find(invocation, admin, name));
    const bool there = std::any_of(now.replicas.begin(), now.replicas.end(),
                                   [to](const auto& replica) { return replica.broker == to; });
    if (!there) return Error{Code::kConflict, "the move of " + name_text(name) + " was cancelled"};
  }
  const std::string state = wait ? "moved" : act ? "moving" : "planned";
  const std::string text = name_text(name) + "  " + std::to_string(from) + " -> " +
                           std::to_string(to) + "  " +
                           figure_text(partition, human_bytes(partition.bytes)) + "  " + state;
  invocation.print({.document = {{"topic", name.topic},
                                 {"partition", name.partition},
                                 {"from", from},
                                 {"to", to},
                                 {"bytes", partition.bytes},
                                 {"state", state}},
                    .table = text + "\n",
                    .names = {name_text(name)}});
  if (act) return Exit::kDone;
  invocation.note("dry run: nothing was moved; add --yes to move the replica");
  return Exit::kUsage;
}

void print_done(const Invocation& invocation, const PartitionName& name, const std::string& state) {
  invocation.print(
      {.document = {{"topic", name.topic}, {"partition", name.partition}, {"state", state}},
       .table = name_text(name) + "  " + state + "\n",
       .names = {name_text(name)}});
}

/// The leader may already have been promoting the learner, which then stays.
Result<void> confirm_cancel(const Invocation& invocation, client::Admin& admin,
                            const PartitionName& name, int32_t to) {
  const auto deadline = std::chrono::steady_clock::now() + invocation.values.duration("timeout");
  const auto is_pending = [&](const client::MoveDescription& one) {
    return one.topic == name.topic && one.partition == name.partition && one.under_way &&
           (one.state == "cancelled" || one.state == "no_majority");
  };
  for (; std::chrono::steady_clock::now() < deadline && !interrupted();
       sleep_or_interrupt(std::chrono::milliseconds(50))) {
    const auto moves = admin.list_moves();
    if (!moves.ok() || std::ranges::any_of(*moves, is_pending)) continue;
    ASSIGN(const Step again, look_at_move(admin, name));
    ASSIGN(const auto now, find(invocation, admin, name));
    if (!again.done ||
        std::ranges::none_of(now.replicas, [to](const auto& one) { return one.broker == to; }))
      return {};
    return Error{Code::kConflict, "too late: the replica of " + name_text(name) + " on broker " +
                                      std::to_string(to) + " has become a voter"};
  }
  return Error{
      Code::kTimeout,
      "the cancellation is stored, but the leader has not confirmed it, and the move can still "
      "complete: see `strandlog partition status`"};
}

Result<Exit> cancel(Invocation& invocation) {
  ASSIGN(const auto name, partition_name(invocation.positionals[0]));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const auto moves, lift(admin.list_moves()));
  const auto asked = lift(admin.cancel_move(name.topic, name.partition));
  if (!asked.ok()) return explained(invocation, asked.error(), "partition list");
  const auto move = std::ranges::find_if(moves, [&](const auto& one) {
    return one.under_way && one.topic == name.topic && one.partition == name.partition;
  });
  if (move != moves.end() && move->to && move->to != move->from)
    TRY(confirm_cancel(invocation, admin, name, *move->to));
  print_done(invocation, name, "cancelled");
  return Exit::kDone;
}

Result<Exit> transfer_leader(Invocation& invocation) {
  ASSIGN(const auto name, partition_name(invocation.positionals[0]));
  if (!invocation.values.has("to"))
    return Error{Code::kInvalidArgument, "partition transfer-leader needs --to BROKER"};
  const auto to = static_cast<int32_t>(invocation.values.integer("to"));
  ASSIGN(auto client, invocation.connect());
  const auto asked = lift(client.admin().transfer_leader(name.topic, name.partition, to));
  if (!asked.ok()) return explained(invocation, asked.error(), "partition list");
  print_done(invocation, name, "led by broker " + std::to_string(to));
  return Exit::kDone;
}

Option broker_option(const std::string& name, const std::string& help) {
  return {.name = name,
          .type = OptionType::kInteger,
          .unit = "BROKER",
          .min = 1,
          .max = 999999999,
          .help = help};
}

OptionTable move_options() {
  OptionTable options = {broker_option("from", "the broker to move the replica from"),
                         broker_option("to", "the broker to move the replica to"),
                         {.name = "yes",
                          .type = OptionType::kBool,
                          .help = "start the move; without this, only show the plan"}};
  const OptionTable waiting = waiting_options("with --yes: wait until the move is complete");
  options.insert(options.end(), waiting.begin(), waiting.end());
  return options;
}

}  // namespace

Json partition_json(const client::PartitionDescription& partition) {
  Json replicas = Json::array();
  for (const auto& replica : partition.replicas) {
    replicas.push_back({{"broker", replica.broker},
                        {"uid", replica.uid},
                        {"state", replica.state},
                        {"match", replica.match}});
  }
  return {{"partition", partition.partition},
          {"leader", partition.leader ? Json(*partition.leader) : Json()},
          {"term", partition.term},
          {"replicas", std::move(replicas)},
          {"start", partition.start},
          {"high_watermark", partition.high_watermark},
          {"end", partition.end},
          {"bytes", partition.bytes},
          {"remote_bytes", partition.remote_bytes},
          {"local_start", partition.local_start},
          {"indexed_to", partition.indexed_to ? Json(*partition.indexed_to) : Json()}};
}

std::string figure_text(const client::PartitionDescription& partition, std::string figure) {
  return partition.leader ? std::move(figure) : "-";
}

std::string replicas_text(const client::PartitionDescription& partition) {
  std::string out;
  for (const auto& replica : partition.replicas) {
    out += (out.empty() ? "" : " ") + std::to_string(replica.broker);
    if (partition.leader == replica.broker) {
      out += "*";
    } else if (replica.state != "in_sync") {
      out += "(" + replica.state + ")";
    }
  }
  return out;
}

Result<PartitionName> partition_name(const std::string& text) {
  const size_t slash = text.rfind('/');
  const std::string number = slash == std::string::npos ? "" : text.substr(slash + 1);
  const bool digits = !number.empty() && number.size() < 10 &&
                      number.find_first_not_of("0123456789") == std::string::npos;
  if (slash == 0 || !digits) {
    return Error{
        Code::kInvalidArgument,
        "\"" + text + "\" is not a partition name: expected TOPIC/NUMBER, such as orders/0"};
  }
  return PartitionName{text.substr(0, slash), static_cast<int32_t>(std::stol(number))};
}

Result<void> check_partitions(const Invocation& invocation, client::Admin& admin) {
  for (const auto& text : invocation.positionals) {
    ASSIGN(const auto name, partition_name(text));
    const auto topic = lift(admin.describe_topic(name.topic));
    const bool is_there = topic.ok() && name.partition < int32_t(topic->partitions.size());
    if (!is_there && (topic.ok() || topic.error().code == Code::kNotFound))
      return Error{Code::kNotFound, "there is no partition " + text};
  }
  return {};
}

std::vector<Command> partition_commands() {
  const Positional name{.name = "PARTITION", .help = "TOPIC/NUMBER, such as orders/0"};
  const std::string shape =
      R"({"topic","partition","leader"|null,"term","replicas":[{"broker","uid","state","match"}],)"
      R"("start","high_watermark","end","bytes","remote_bytes","local_start",)"
      R"("indexed_to"|null})";
  const std::string unknown = "no such partition, replica or broker";
  return {
      {.path = "partition list",
       .summary = "list the partitions of all topics",
       .options = {{.name = "leaderless",
                    .type = OptionType::kBool,
                    .help = "only partitions without a leader"},
                   {.name = "under-replicated",
                    .type = OptionType::kBool,
                    .help = "only under-replicated partitions"}},
       .examples = {"strandlog partition list --under-replicated"},
       .json = "[" + shape + ",…]",
       .exits = asking({}),
       .handler = list_partitions},
      {.path = "partition describe",
       .summary = "show a partition, the progress of each replica, and what holds its records",
       .positionals = {name},
       .examples = {"strandlog partition describe orders/0",
                    "strandlog partition describe __catalog/0"},
       .json = shape.substr(0, shape.size() - 1) + R"(,"holds":[{"name","from"}]})",
       .exits = asking({{Exit::kNotFound, unknown}}),
       .handler = describe_partition},
      {.path = "partition move",
       .summary = "move a replica to another broker; shows the plan unless --yes is given",
       .options = move_options(),
       .positionals = {name},
       .examples = {"strandlog partition move orders/0 --from 1 --to 4 --yes --wait"},
       .json = R"({"topic","partition","from","to","bytes","state":"planned|moving|moved"})",
       .exits = asking({{Exit::kNotFound, unknown},
                        {Exit::kConflict,
                         "the target broker cannot take the replica, or the partition already has "
                         "a move in progress"}}),
       .handler = move},
      {.path = "partition cancel",
       .summary = "cancel a replica move that is in progress",
       .positionals = {name},
       .examples = {"strandlog partition cancel orders/0"},
       .json = R"({"topic","partition","state":"cancelled"})",
       .exits = asking({{Exit::kNotFound, "the partition has no move in progress"}}),
       .handler = cancel},
      {.path = "partition transfer-leader",
       .summary = "transfer leadership of a partition to another replica",
       .options = {broker_option("to", "the broker that should become the leader")},
       .positionals = {name},
       .examples = {"strandlog partition transfer-leader orders/0 --to 2"},
       .json = R"({"topic","partition","state"})",
       .exits = asking(
           {{Exit::kNotFound, unknown},
            {Exit::kConflict, "that broker has no replica of the partition, or is unreachable"}}),
       .handler = transfer_leader},
  };
}

}  // namespace strandlog::tools

#include "tools/cli/admin/discard.h"

#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

Report unknown_replicas_report(const std::vector<client::UnknownReplica>& replicas) {
  Report report{.document = Json::array()};
  Table table({"PARTITION", "BROKER", "OFFSETS", "SIZE", "TOPIC ID"});
  for (const client::UnknownReplica& one : replicas) {
    report.document.push_back({{"topic", one.topic},
                               {"id", one.topic_id},
                               {"partition", one.partition},
                               {"broker", one.broker},
                               {"start", one.start},
                               {"end", one.end},
                               {"bytes", one.bytes}});
    report.names.push_back(name_of(client::TopicPartition{one.topic, one.partition}));
    table.add({report.names.back(), std::to_string(one.broker),
               one.end > one.start
                   ? std::to_string(one.start) + " to " + std::to_string(one.end - 1)
                   : "none",
               human_bytes(one.bytes), one.topic_id});
  }
  report.table = replicas.empty() ? "no reachable broker has an unknown replica\n" : table.text();
  return report;
}

Result<Exit> discard_replicas(Invocation& invocation) {
  const bool act = invocation.values.flag("yes");
  const std::string topic = invocation.positionals.empty() ? "" : invocation.positionals[0];
  ASSIGN(auto client, invocation.connect());
  const auto replicas = lift(client.admin().discard_unknown_replicas(topic, !act));
  if (!replicas.ok()) return explained(invocation, replicas.error());
  if (replicas->empty() && !topic.empty())
    return Error{Code::kNotFound,
                 "no reachable broker has an unknown replica of topic \"" + topic + "\""};
  invocation.print(unknown_replicas_report(*replicas));
  ASSIGN(const auto cluster, lift(client.admin().describe_cluster()));
  bool is_complete = true;
  for (const auto& broker : cluster.brokers) {
    if (broker.alive || broker.is_retired) continue;
    is_complete = false;
    invocation.note("broker " + std::to_string(broker.broker) +
                    " is unreachable, and was not asked: repeat the command when it is back");
  }
  const Exit finished = is_complete ? Exit::kDone : Exit::kPartial;
  if (replicas->empty()) return finished;
  invocation.note(
      act ? "discarded: their brokers delete them within delete.grace"
          : "dry run: nothing was deleted. To export a replica, stop its broker and run "
            "`strandlog log cat DATA_DIR TOPIC --id ID`. Add --yes to delete them");
  return act ? finished : Exit::kUsage;
}

}  // namespace

Command discard_command() {
  return {
      .path = "restore discard",
      .summary =
          "delete the replicas that the catalog does not know, such as after a forced recovery; "
          "only lists them unless --yes is given",
      .options = {{.name = "yes",
                   .type = OptionType::kBool,
                   .help = "delete them, although they may have the only copy of records"}},
      .positionals = {{.name = "TOPIC",
                       .help = "only the replicas of topics with this name (default: all)",
                       .required = false}},
      .examples = {"strandlog restore discard"},
      .json = R"([{"topic","id","partition","broker","start","end","bytes"},…])",
      .exits =
          asking({{Exit::kDone, "done, also when there is no such replica"},
                  {Exit::kUsage, "invalid usage, or a dry run (no --yes): nothing was deleted"},
                  {Exit::kNotFound, "TOPIC has no unknown replica"},
                  {Exit::kPartial, "a broker is unreachable, and may have further ones"}}),
      .handler = discard_replicas};
}

}  // namespace strandlog::tools

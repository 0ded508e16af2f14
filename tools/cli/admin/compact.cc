// topic compact: compacts a topic on request.
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {
namespace {

Result<Exit> compact_topic(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const OnInterrupt on_interrupt([&client] { client.interrupt(); });
  auto admin = client.admin();
  ASSIGN(const auto topic, find_topic(invocation, admin, invocation.positionals[0]));
  ASSIGN(const auto partitions, chosen_partitions(invocation, topic));
  ASSIGN(const auto before, lift(admin.describe_topic(topic.name)));
  const auto patience = invocation.values.duration("wait-timeout");
  ASSIGN(const auto compacted, lift(invocation.values.flag("accept-loss")
                                        ? admin.compact_accepting_loss(partitions, patience)
                                        : admin.compact(partitions, patience)));
  ASSIGN(const auto after, lift(admin.describe_topic(topic.name)));

  Report report{.document = {{"topic", topic.name}, {"partitions", Json::array()}}};
  Table table({"PARTITION", "COMPACTED BELOW", "END", "SIZE BEFORE", "SIZE"});
  for (const auto& [where, offset] : compacted) {
    const auto number = static_cast<size_t>(where.partition);
    const uint64_t old_bytes = before.partitions.at(number).bytes;
    const client::PartitionDescription& now = after.partitions.at(number);
    report.document["partitions"].push_back({{"partition", where.partition},
                                             {"compacted_to", offset},
                                             {"end", now.high_watermark},
                                             {"bytes_before", old_bytes},
                                             {"bytes", now.bytes}});
    for (const client::LogHold& hold : now.holds) {
      if (offset < now.high_watermark &&
          (hold.name == "message IDs" || hold.name == "lost keys" || hold.name == "key index"))
        invocation.note(name_of(where) + ": the records from offset " + std::to_string(offset) +
                        " on are held by \"" + hold.name + "\"" +
                        (hold.name == "lost keys"
                             ? "; see `strandlog health`"
                             : " until they are older than message.id.window.ms"));
    }
    report.names.push_back(name_of(where));
    table.add({std::to_string(where.partition), std::to_string(offset),
               std::to_string(now.high_watermark), human_bytes(old_bytes), human_bytes(now.bytes)});
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

}  // namespace

Command compact_command() {
  return {
      .path = "topic compact",
      .summary =
          "compact a topic now, and wait for it; records of open transactions and within "
          "min.compaction.lag.ms or the window of message IDs stay",
      .options = {{.name = "partition",
                   .flag = 'p',
                   .type = OptionType::kList,
                   .help = "only these partitions, comma-separated"},
                  {.name = "accept-loss",
                   .type = OptionType::kBool,
                   .help = "drop records that are corrupt on every replica; an older value of "
                           "their keys can become the latest"},
                  {.name = "wait-timeout",
                   .type = OptionType::kDuration,
                   .unit = "s",
                   .fallback = "1h",
                   .min = 1,
                   .max = 86400000,
                   .help = "stop waiting after this long; the brokers go on"}},
      .positionals = {{.name = "TOPIC", .help = "a topic with cleanup.policy=compact"}},
      .examples = {"strandlog topic compact prices"},
      .json =
          R"({"topic","partitions":[{"partition","compacted_to","end","bytes_before","bytes"}]})",
      .exits = asking({{Exit::kNotFound, "no such topic or partition"},
                       {Exit::kConflict,
                        "the topic's cleanup.policy lacks compact, or a pass lacks disk space or "
                        "stops at corrupt records"}}),
      .handler = compact_topic};
}

}  // namespace strandlog::tools

#include "tools/cli/admin/topic_list.h"

#include <algorithm>

#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

using TopicSizes = std::map<std::string, TopicSize>;

Report topics_report(const std::vector<client::TopicSummary>& topics, const TopicSizes& sizes) {
  Report report{.document = Json::array()};
  Table table({"TOPIC", "PARTITIONS", "REPLICAS", "LEADERLESS", "SIZE"});
  for (const auto& topic : topics) {
    const auto size = sizes.find(topic.name);
    const bool is_known = size != sizes.end() && size->second.is_complete;
    report.document.push_back(
        {{"topic", topic.name},
         {"id", topic.id},
         {"partitions", topic.partitions},
         {"replicas", topic.replication},
         {"leaderless", topic.leaderless},
         {"bytes", is_known ? Json(size->second.bytes) : Json()},
         {"remote_bytes", is_known ? Json(size->second.remote_bytes) : Json()}});
    report.names.push_back(topic.name);
    table.add({topic.name, std::to_string(topic.partitions), std::to_string(topic.replication),
               std::to_string(topic.leaderless), is_known ? human_bytes(size->second.bytes) : "-"});
  }
  report.table = table.text();
  return report;
}

Result<Exit> list_topics(Invocation& invocation) {
  ASSIGN(const Expression pattern, topic_pattern_of(invocation));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  auto topics = lift(admin.list_topics());
  if (!topics.ok()) return explained(invocation, topics.error());
  std::erase_if(*topics, [&](const client::TopicSummary& topic) {
    return !pattern.is_in(topic.name) ||
           (invocation.values.flag("no-internal") && is_internal_topic(topic.name));
  });
  const std::string& order = invocation.values.text("sort");
  TopicSizes sizes;
  Exit exit = Exit::kDone;
  if (invocation.format != OutputFormat::kNames || order == "size") {
    auto found = topic_sizes(admin);
    if (found.ok()) sizes = std::move(*found);
    if (!found.ok()) print_warning("the sizes are unknown: " + found.error().text);
    if (!found.ok()) exit = Exit::kPartial;
  }
  const auto rank = [&](const client::TopicSummary& topic) -> uint64_t {
    if (order != "size") return order == "partitions" ? topic.partitions : 0;
    return sizes.contains(topic.name) ? sizes.at(topic.name).bytes : 0;
  };
  std::ranges::stable_sort(*topics, std::greater(), rank);
  invocation.print(topics_report(*topics, sizes));
  return exit;
}

}  // namespace

Result<TopicSizes> topic_sizes(client::Admin& admin) {
  ASSIGN(const auto topics, lift(admin.describe_topics()));
  TopicSizes sizes;
  for (const client::TopicDescription& topic : topics) {
    TopicSize& size = sizes[topic.name];
    for (const client::PartitionDescription& partition : topic.partitions) {
      size.bytes += partition.bytes;
      size.remote_bytes += partition.remote_bytes;
      size.is_complete = size.is_complete && partition.leader;
    }
  }
  return sizes;
}

Positional topic_pattern_argument() {
  return {.name = "PATTERN",
          .help = "only topics whose names contain this regular expression (RE2 syntax)",
          .required = false};
}

Result<Expression> topic_pattern_of(const Invocation& invocation) {
  const std::string text = invocation.positionals.empty() ? "^" : invocation.positionals[0];
  return Expression::compile(text.starts_with('*') ? "." + text : text);
}

Command topic_list_command() {
  return {
      .path = "topic list",
      .summary = "list the topics, with the local size of one replica",
      .options = {{.name = "sort",
                   .type = OptionType::kChoice,
                   .fallback = "name",
                   .choices = {"name", "size", "partitions"},
                   .help = "the order; the largest come first"},
                  {.name = "no-internal", .type = OptionType::kBool, .help = "leave out __groups"}},
      .positionals = {topic_pattern_argument()},
      .examples = {"strandlog topic list --sort size", "strandlog topic list '^orders' -o names"},
      .json =
          R"([{"topic","id","partitions","replicas","leaderless","bytes"|null,"remote_bytes"|null},…])",
      .exits = asking({{Exit::kPartial, "the topics are listed, but their sizes are unknown"}}),
      .handler = list_topics};
}

}  // namespace strandlog::tools

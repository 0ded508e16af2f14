// queue rewind: delivers a queue's jobs again from a position on.
#include "tools/cli/queue/rewind.h"

#include <algorithm>

#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

Report rewind_report(const client::QueueDescription& queue, const Offsets& offsets) {
  Report report{.document = Json::array()};
  Table table({"PARTITION", "START", "NEW START"});
  for (const auto& [where, offset] : offsets) {
    const auto old = queue.partitions.find(where);
    const int64_t start = old == queue.partitions.end() ? 0 : old->second.start;
    report.document.push_back({{"topic", where.topic},
                               {"partition", where.partition},
                               {"start", start},
                               {"new_start", offset}});
    report.names.push_back(name_of(where));
    table.add({name_of(where), std::to_string(start), std::to_string(offset)});
  }
  report.table = table.text();
  return report;
}

Result<Exit> rewind_queue(Invocation& invocation) {
  const OptionValues& values = invocation.values;
  if (!values.has("to"))
    return Error{Code::kInvalidArgument, "--to POS is missing: the first job that shall run again"};
  if (values.has("partition") && values.list("partition").empty())
    return Error{Code::kInvalidArgument, "-p is empty; expected comma-separated partition numbers"};
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto queue = lift(admin.describe_queue(invocation.positionals[0]));
  if (!queue.ok()) return explained(invocation, queue.error(), "queue list");
  std::vector<std::string> topics = values.has("topic") ? values.list("topic") : queue->topics;
  for (const std::string& topic : topics) {
    if (std::ranges::count(queue->topics, topic) == 0)
      return Error{Code::kNotFound, "the queue does not read topic \"" + printable(topic) + "\""};
  }
  ASSIGN(const Offsets offsets,
         queue_offsets(invocation, client, topics, values.list("partition"), "to"));
  const auto rewound =
      lift(admin.rewind_queue({queue->name, offsets, values.flag("force"), !values.flag("yes")}));
  if (!rewound.ok()) {
    Error error = rewound.error();
    if (error.text.find("would skip") != std::string::npos)
      error.text += "\n  choose an earlier position, let the job finish, or drop it with --force";
    return explained(invocation, error, "queue list");
  }
  invocation.print(rewind_report(*queue, offsets));
  if (values.flag("yes")) return Exit::kDone;
  invocation.note("dry run: nothing changed; add --yes to rewind the queue");
  return Exit::kUsage;
}

}  // namespace

Result<Offsets> queue_offsets(const Invocation& invocation, client::Client& client,
                              const std::vector<std::string>& topics,
                              const std::vector<std::string>& numbers, const std::string& option) {
  ASSIGN(const client::Bound bound, bound_of(invocation, option, wall_now_ms()));
  auto admin = client.admin();
  std::vector<client::TopicPartition> partitions;
  for (const std::string& name : topics) {
    ASSIGN(const auto topic, find_topic(invocation, admin, name));
    ASSIGN(const auto chosen, numbered_partitions(topic, numbers));
    partitions.insert(partitions.end(), chosen.begin(), chosen.end());
  }
  ASSIGN(auto consumer, lift(client.consumer({})));
  return start_offsets(invocation, consumer, partitions, option, bound,
                       invocation.values.flag("skip-deleted"));
}

Command queue_rewind_command() {
  return {.path = "queue rewind",
          .summary =
              "deliver the jobs from a position on again, while the queue has no workers; a "
              "dry run unless --yes is given",
          .options = {{.name = "to",
                       .unit = "POS",
                       .help = "the first job to deliver, as for consume --from"},
                      {.name = "topic",
                       .type = OptionType::kList,
                       .unit = "TOPIC",
                       .help = "only these of the queue's topics"},
                      {.name = "partition",
                       .flag = 'p',
                       .type = OptionType::kList,
                       .help = "only these partitions, comma-separated"},
                      skip_deleted_option(),
                      {.name = "force",
                       .type = OptionType::kBool,
                       .help = "drop the unfinished jobs before the position, instead of failing"},
                      {.name = "yes",
                       .type = OptionType::kBool,
                       .help = "rewind the queue; without this, only show the change"}},
          .positionals = {{.name = "NAME", .help = "the queue"}},
          .examples = {"strandlog queue rewind mail --to @-1h --yes"},
          .json = R"([{"topic","partition","start","new_start"},…])",
          .exits = asking(
              {{Exit::kUsage, "invalid usage, or a dry run (no --yes): nothing changed"},
               {Exit::kNotFound, "no such queue, or a position out of range"},
               {Exit::kConflict, "the queue has workers, or an unfinished job would be skipped"}}),
          .handler = rewind_queue};
}

}  // namespace strandlog::tools

// queue: creates, shows, changes and deletes queues.
#include <array>
#include <set>

#include "base/option_types.h"
#include "base/shared_json.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/queue/rewind.h"

namespace strandlog::tools {
namespace {

std::string with_commas(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text += (text.empty() ? "" : ",") + item;
  return text;
}

Json with_progress(Json object, const client::QueueProgress& progress) {
  add_job_counts(object, progress, progress.oldest.count());
  return object;
}

constexpr std::array kProgressColumns{"WAITING", "IN FLIGHT", "DELAYED",
                                      "DEAD",    "OLDEST",    "REVIVABLE"};

Table progress_table(std::vector<std::string> head) {
  head.insert(head.end(), kProgressColumns.begin(), kProgressColumns.end());
  return Table(std::move(head));
}

void add_progress_row(Table& table, std::vector<std::string> row,
                      const client::QueueProgress& one) {
  const std::string dying = one.dying == 0 ? "" : " (+" + std::to_string(one.dying) + " unwritten)";
  row.insert(row.end(),
             {std::to_string(one.waiting), std::to_string(one.in_flight),
              std::to_string(one.delayed), std::to_string(one.dead) + dying,
              one.oldest.count() == 0 ? "-" : std::to_string(one.oldest.count() / 1000) + " s",
              std::to_string(one.revivable)});
  table.add(std::move(row));
}

Report report_of_queues(const std::vector<client::QueueDescription>& all,
                        const std::set<std::string>& uncounted = {}) {
  Report report{.document = Json::array()};
  Table table = progress_table({"QUEUE", "TOPICS", "WORKERS"});
  for (const auto& queue : all) {
    const auto paused = queue.configs.find("share.paused");
    const bool is_paused = paused != queue.configs.end() && lowercase(paused->second) == "true";
    report.document.push_back(with_progress({{"queue", queue.name},
                                             {"topics", queue.topics},
                                             {"members", queue.members},
                                             {"paused", is_paused},
                                             {"complete", !uncounted.contains(queue.name)}},
                                            queue.total));
    report.names.push_back(queue.name);
    std::vector<std::string> row{queue.name + (is_paused ? " (paused)" : ""),
                                 with_commas(queue.topics), std::to_string(queue.members)};
    if (uncounted.contains(queue.name)) {
      row.insert(row.end(), kProgressColumns.size(), "?");
      table.add(std::move(row));
    } else {
      add_progress_row(table, std::move(row), queue.total);
    }
  }
  report.table = table.text();
  return report;
}

Report report_of_queue(const client::QueueDescription& queue) {
  Report report = report_of_queues({queue});
  report.document = Json(report.document[0]);
  report.document["id"] = queue.id;
  report.document["configs"] = queue.configs;
  report.document["partitions"] = Json::array();
  Table table = progress_table({"PARTITION", "START"});
  for (const auto& [where, partition] : queue.partitions) {
    report.document["partitions"].push_back(with_progress(
        {{"topic", where.topic}, {"partition", where.partition}, {"start", partition.start}},
        partition));
    add_progress_row(table, {name_of(where), std::to_string(partition.start)}, partition);
  }
  for (const auto& [name, value] : queue.configs)
    report.table.append("  ").append(name).append("=").append(printable(value)).append("\n");
  report.table += "\n" + table.text();
  return report;
}

/// Of the options that `create` and `set` share.
Result<std::map<std::string, std::string>> queue_configs(const OptionValues& values) {
  std::vector<std::string> delays;
  const Option delay{.name = "retry-delays",
                     .type = OptionType::kDuration,
                     .unit = "s",
                     .min = 0,
                     .max = 604'800'000};
  for (const std::string& text : values.list("retry-delays")) {
    ASSIGN(const int64_t ms, parse_option_text(delay, text));
    delays.push_back(std::to_string(ms));
  }
  std::map<std::string, std::string> configs;
  if (values.has("max-deliveries"))
    configs["share.delivery.count.limit"] = std::to_string(values.integer("max-deliveries"));
  if (values.has("lock-timeout"))
    configs["share.record.lock.duration.ms"] =
        std::to_string(values.duration("lock-timeout").count());
  if (!delays.empty()) configs["share.retry.delays.ms"] = with_commas(delays);
  if (values.has("dead-letter-topic")) {
    configs["errors.deadletterqueue.topic.name"] = values.text("dead-letter-topic");
    configs["errors.deadletterqueue.copy.record.enable"] = "true";
  }
  return configs;
}

// A letter is larger than its record. Brokers forward none above this size.
Result<void> ensure_dead_letter_topic(const Invocation& invocation, client::Admin& admin) {
  const std::string& name = invocation.values.text("dead-letter-topic");
  if (admin.find_topic(name).ok()) {
    auto topic = admin.describe_topic(name);
    if (topic.ok() && topic->settings["cleanup.policy"].find("compact") != std::string::npos)
      return Error{
          Code::kConflict,
          "topic " + name + " is compacted, so it takes no dead letters: choose another one"};
    return {};
  }
  const auto created =
      lift(admin.create_topic({name,
                               1,
                               0,
                               {{"errors.deadletterqueue.group.enable", "true"},
                                {"max.message.bytes", std::to_string(kMostMessageBytes)}}}));
  if (created.ok()) invocation.note("created topic " + name);
  if (created.ok() || created.error().code == Code::kConflict) return {};
  return Error{created.error().code,
               "cannot create the dead-letter topic: " + created.error().text};
}

Result<Exit> create_queue(Invocation& invocation) {
  client::QueueSpec spec{invocation.positionals[0], invocation.values.list("topic")};
  if (spec.topics.empty()) return Error{Code::kInvalidArgument, "--topic is required"};
  const OptionValues& values = invocation.values;
  ASSIGN(spec.configs, queue_configs(values));
  const std::string from = values.has("from") ? lowercase(values.text("from")) : "";
  if (values.has("from"))
    spec.configs["share.auto.offset.reset"] = from == "start" ? "earliest" : "latest";
  if (values.flag("ordered")) spec.configs["share.key.order.enable"] = "true";
  if (values.flag("priorities")) spec.configs["share.priority.enable"] = "true";
  if (values.flag("replace-by-key")) spec.configs["share.key.replace.enable"] = "true";
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  for (const std::string& topic : spec.topics) TRY(find_topic(invocation, admin, topic));
  Offsets starts;
  if (values.has("from") && from != "start" && from != "end") {
    ASSIGN(starts, queue_offsets(invocation, client, spec.topics, {}, "from"));
  }
  if (values.has("dead-letter-topic") && !admin.describe_queue(spec.name).ok())
    TRY(ensure_dead_letter_topic(invocation, admin));
  auto created = lift(admin.create_queue(spec));
  if (!created.ok()) return explained(invocation, created.error());
  if (!starts.empty()) created = lift(admin.rewind_queue({spec.name, starts}));
  if (!created.ok())
    return Error{created.error().code,
                 "the queue was created at the end, and not at --from: " + created.error().text +
                     "\n  see: strandlog help queue rewind"};
  Report report = report_of_queue(*created);
  report.table = "created queue " + printable(spec.name) + " with " +
                 counted(created->total.unfinished(), "job") + "\n";
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> list_queues(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto all = lift(client.admin().list_queues());
  if (!all.ok()) return explained(invocation, all.error());
  std::set<std::string> uncounted;
  for (size_t i = 0; i < all->size() && invocation.format != OutputFormat::kNames; ++i) {
    auto described = lift(client.admin().describe_queue((*all)[i].name));
    if (described.ok()) {
      (*all)[i] = std::move(*described);
    } else {
      print_error(described.error(), "cannot count the jobs of " + (*all)[i].name + ": ");
      uncounted.insert((*all)[i].name);
    }
  }
  invocation.print(report_of_queues(*all, uncounted));
  return uncounted.empty() ? Exit::kDone : Exit::kPartial;
}

Result<Exit> describe_queue(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const auto queue = lift(client.admin().describe_queue(invocation.positionals[0]));
  if (!queue.ok()) return explained(invocation, queue.error(), "queue list");
  invocation.print(report_of_queue(*queue));
  return Exit::kDone;
}

Result<Exit> set_queue(Invocation& invocation) {
  const std::vector<std::string>& words = invocation.positionals;
  client::QueueChange change{words[0], {}, invocation.values.list("unset")};
  ASSIGN(change.set, queue_configs(invocation.values));
  for (auto word = words.begin() + 1; word != words.end(); ++word) {
    const size_t equals = word->find('=');
    if (equals == std::string::npos)
      return Error{Code::kInvalidArgument, "a config is \"" + *word + "\", expected KEY=VALUE"};
    change.set[word->substr(0, equals)] = word->substr(equals + 1);
  }
  if (change.set.empty() && change.unset.empty())
    return Error{Code::kInvalidArgument,
                 "nothing to set: give an option, KEY=VALUE or --unset KEY"};
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  if (invocation.values.has("dead-letter-topic") && admin.describe_queue(change.name).ok())
    TRY(ensure_dead_letter_topic(invocation, admin));
  const auto queue = lift(admin.alter_queue(change));
  if (!queue.ok()) return explained(invocation, queue.error(), "queue list");
  invocation.print(report_of_queue(*queue));
  return Exit::kDone;
}

template <bool pauses>
Result<Exit> pause_queue(Invocation& invocation) {
  const std::string& name = invocation.positionals[0];
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto queue = lift(pauses ? admin.pause_queue(name) : admin.resume_queue(name));
  if (!queue.ok()) return explained(invocation, queue.error(), "queue list");
  Report report = report_of_queue(*queue);
  report.table = (pauses ? "paused queue " : "resumed queue ") + printable(name) + " with " +
                 counted(queue->total.in_flight, "job") + " in flight\n";
  invocation.print(report);
  return Exit::kDone;
}

Result<client::QueueDescription> count_jobs(const Invocation& invocation, client::Admin& admin,
                                            const std::string& name) {
  auto queue = lift(admin.describe_queue(name));
  if (!queue.ok() && queue.error().code == Code::kNotFound)
    return explained(invocation, queue.error(), "queue list");
  if (!queue.ok())
    return Error{queue.error().code,
                 "cannot count the queue's jobs, so this needs --yes: " + queue.error().text};
  return queue;
}

Result<Exit> delete_queue(Invocation& invocation) {
  const std::string& name = invocation.positionals[0];
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  if (!invocation.values.flag("yes")) {
    ASSIGN(const auto jobs, count_jobs(invocation, admin, name));
    const std::string loss = "this discards " + counted(jobs.total.unfinished(), "unfinished job") +
                             " and " + counted(jobs.total.revivable, "dead job");
    if (invocation.asks_for_dry_run()) {
      invocation.print({{{"dry_run", true},
                         {"queue", name},
                         {"unfinished", jobs.total.unfinished()},
                         {"dead", jobs.total.revivable}},
                        "dry run: nothing changed\n" + loss + "\n",
                        {name}});
      return Exit::kDone;
    }
    if (jobs.total.unfinished() + jobs.total.revivable > 0)
      return Error{Code::kInvalidArgument,
                   loss + "; nothing changed: add --yes to delete the queue"};
  }
  if (const auto done = lift(admin.delete_queue(name)); !done.ok())
    return explained(invocation, done.error(), "queue list");
  invocation.print({{{"deleted", name}}, "deleted queue " + printable(name) + "\n", {name}});
  return Exit::kDone;
}

OptionTable queue_options() {
  return {{.name = "topic",
           .type = OptionType::kList,
           .unit = "TOPIC",
           .help = "the topic with the jobs; required, and may be a list"},
          {.name = "from",
           .unit = "POS",
           .help = "the first job: start, end, or another position as for consume --from; "
                   "required if a topic has records"},
          skip_deleted_option(),
          {.name = "max-deliveries",
           .type = OptionType::kInteger,
           .fallback = "5",
           .min = 1,
           .max = 1000,
           .help = "a job is dead after this many failures"},
          {.name = "retry-delays",
           .type = OptionType::kList,
           .unit = "LIST",
           .help = "the delay after each failure, or 0; the last one repeats. A new queue has "
                   "1s,15s,2m,10m"},
          {.name = "dead-letter-topic",
           .unit = "TOPIC",
           .help = "copy dead jobs to this topic, which is created if needed"},
          {.name = "ordered",
           .type = OptionType::kBool,
           .help = "deliver the jobs of each key one at a time, in order"},
          {.name = "replace-by-key",
           .type = OptionType::kBool,
           .help = "a record replaces the waiting job of its key, and a tombstone cancels it; sets "
                   "key.index=true on the topics"},
          {.name = "priorities",
           .type = OptionType::kBool,
           .help = "deliver urgent jobs first; see produce --priority"},
          {.name = "lock-timeout",
           .type = OptionType::kDuration,
           .unit = "s",
           .fallback = "30s",
           .min = 1000,
           .max = 43'200'000,
           .help = "a job goes to another worker if its own is silent for this long"}};
}

OptionTable queue_set_options() {
  OptionTable options;
  for (Option option : queue_options()) {
    if (option.name == "topic" || option.name == "from" || option.name == "skip-deleted" ||
        option.type == OptionType::kBool)
      continue;
    option.fallback = {};
    options.push_back(std::move(option));
  }
  options.push_back({.name = "unset",
                     .type = OptionType::kList,
                     .unit = "KEY",
                     .help = "remove this group config, so that Kafka's default applies"});
  return options;
}

}  // namespace

std::vector<Command> queue_commands() {
  const Positional name{.name = "NAME",
                        .help = "the queue, which Kafka clients see as a share group"};
  const std::string progress =
      R"("waiting","in_flight","delayed","dying","dead","oldest_ms","revivable")";
  const std::string summary = R"({"queue","topics","members","paused","complete",)" + progress;
  const std::string details =
      summary + R"(,"id","configs","partitions":[{"topic","partition","start",)" + progress + "}]}";
  return {
      {.path = "queue create",
       .summary = "create a queue that hands a topic's records to workers",
       .options = queue_options(),
       .positionals = {name},
       .examples = {"strandlog queue create mail --topic orders --from start",
                    "strandlog queue create billing --topic orders --from end --ordered"},
       .json = details,
       .exits = asking({{Exit::kNotFound, "no such topic"},
                        {Exit::kConflict, "a queue or a consumer group has this name"}}),
       .handler = create_queue},
      {.path = "queue list",
       .summary = "list the queues and count their jobs",
       .examples = {"strandlog queue list"},
       .json = "[" + summary + "},…]",
       .exits = asking({{Exit::kPartial, "the jobs of a queue could not be counted"}}),
       .handler = list_queues},
      {.path = "queue describe",
       .summary = "show a queue's configs, and its jobs in each partition",
       .positionals = {name},
       .examples = {"strandlog queue describe mail"},
       .json = details,
       .exits = asking({{Exit::kNotFound, "no such queue"}}),
       .handler = describe_queue},
      {.path = "queue set",
       .summary = "change a queue's retries, locks or other group configs while it runs",
       .options = queue_set_options(),
       .positionals =
           {name,
            {.name = "KEY=VALUE", .help = "group configs", .required = false, .repeated = true}},
       .examples = {"strandlog queue set mail --max-deliveries 10 --retry-delays 1s,1m"},
       .json = details,
       .exits = asking({{Exit::kNotFound, "no such queue"}}),
       .handler = set_queue},
      {.path = "queue pause",
       .summary = "stop delivering a queue's jobs; those in flight can finish",
       .positionals = {name},
       .examples = {"strandlog queue pause mail"},
       .json = details,
       .exits = asking({{Exit::kNotFound, "no such queue"}}),
       .handler = pause_queue<true>},
      {.path = "queue resume",
       .summary = "deliver a paused queue's jobs again",
       .positionals = {name},
       .examples = {"strandlog queue resume mail"},
       .json = details,
       .exits = asking({{Exit::kNotFound, "no such queue"}}),
       .handler = pause_queue<false>},
      queue_jobs_command(),
      queue_work_command(),
      queue_cancel_command(),
      queue_make_due_command(),
      queue_redrive_command(),
      queue_rewind_command(),
      queue_purge_command(),
      {.path = "queue delete",
       .summary = "permanently delete a queue's progress and configs, but no records",
       .options = {{.name = "yes",
                    .type = OptionType::kBool,
                    .help = "also if it has unfinished or dead jobs, or they cannot be counted"}},
       .positionals = {name},
       .examples = {"strandlog queue delete mail"},
       .json = R"({"deleted"}; with --dry-run: {"dry_run", "queue", "unfinished", "dead"})",
       .exits = asking({{Exit::kUsage, "invalid usage, or jobs would be lost without --yes"},
                        {Exit::kNotFound, "no such queue"},
                        {Exit::kConflict, "the queue has workers"}}),
       .handler = delete_queue}};
}

}  // namespace strandlog::tools

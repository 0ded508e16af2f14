// topic: create, list, describe, change, trim and delete topics.
#include <algorithm>
#include <set>

#include "base/option_types.h"
#include "tools/cli/admin/partition.h"
#include "tools/cli/admin/settings_text.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

Json topic_json(const client::TopicDescription& topic) {
  Json partitions = Json::array();
  for (const auto& partition : topic.partitions) partitions.push_back(partition_json(partition));
  Json settings = Json::object();
  for (const auto& [key, value] : topic.settings) settings[key] = value;
  return {{"topic", topic.name},
          {"settings", std::move(settings)},
          {"partitions", std::move(partitions)}};
}

std::string partitions_text(const client::TopicDescription& topic) {
  constexpr size_t kMaxListed = 100;
  const size_t count = topic.partitions.size();
  if (count > kMaxListed) return "  " + std::to_string(count) + " partitions";
  std::string out;
  for (const auto& partition : topic.partitions)
    out += "  p" + std::to_string(partition.partition) + " " + replicas_text(partition);
  return out;
}

std::string settings_text(const client::TopicDescription& topic) {
  std::string out;
  for (const auto& [key, value] : topic.settings) out += "  " + key + " = " + value + "\n";
  return out;
}

Report topic_report(const client::TopicDescription& topic) {
  Report report{.document = topic_json(topic)};
  report.names = {topic.name};
  const bool is_tiered =
      std::ranges::any_of(topic.partitions, [](const auto& one) { return one.remote_bytes > 0; });
  std::vector<std::string> titles{"PARTITION", "LEADER", "TERM",     "START",
                                  "COMMITTED", "END",    "REPLICAS", "SIZE"};
  if (is_tiered) titles.insert(titles.end(), {"LOCAL-START", "REMOTE-SIZE"});
  Table table(titles);
  for (const auto& partition : topic.partitions) {
    std::vector<std::string> row(
        {std::to_string(partition.partition),
         partition.leader ? std::to_string(*partition.leader) : "none",
         std::to_string(partition.term), figure_text(partition, std::to_string(partition.start)),
         figure_text(partition, std::to_string(partition.high_watermark)),
         figure_text(partition, std::to_string(partition.end)), replicas_text(partition),
         figure_text(partition, human_bytes(partition.bytes))});
    if (is_tiered)
      row.insert(row.end(), {figure_text(partition, std::to_string(partition.local_start)),
                             figure_text(partition, human_bytes(partition.remote_bytes))});
    table.add(row);
  }
  report.table = "TOPIC " + topic.name + "\n" + settings_text(topic) + table.text();
  for (const auto& partition : topic.partitions) {
    if (partition.indexed_to)
      report.table += "partition " + std::to_string(partition.partition) +
                      " has indexed its keys up to offset " +
                      std::to_string(*partition.indexed_to) + " of " +
                      std::to_string(partition.end) + "\n";
  }
  return report;
}

Result<client::TopicSpec> spec_of(const Invocation& invocation) {
  client::TopicSpec spec;
  spec.partitions = static_cast<uint32_t>(invocation.values.integer("partitions"));
  if (invocation.values.has("replicas"))
    spec.replication = static_cast<uint32_t>(invocation.values.integer("replicas"));
  ASSIGN(spec.settings, settings_of(invocation.values.list("config"), "--config"));
  return spec;
}

Result<Report> create_one(const Invocation& invocation, client::Admin& admin,
                          const client::TopicSpec& spec) {
  auto topic = lift(admin.create_topic(spec));
  const bool exists = !topic.ok() && topic.error().code == Code::kConflict &&
                      invocation.values.flag("if-not-exists");
  if (exists) {
    auto found = lift(admin.describe_topic(spec.name));
    if (found.ok() || found.error().code != Code::kNotFound) topic = std::move(found);
  }
  if (!topic.ok()) return explained(invocation, topic.error());
  auto report = topic_report(*topic);
  report.document["created"] = !exists;
  report.table = exists ? topic->name + " exists already\n"
                        : "created " + topic->name + partitions_text(*topic) + "\n";
  return report;
}

Result<Exit> create(Invocation& invocation) {
  ASSIGN(auto spec, spec_of(invocation));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const std::vector<std::string>& names = invocation.positionals;
  Report all{.document = Json::array()};
  std::optional<Error> failure;
  for (const std::string& name : names) {
    spec.name = name;
    auto report = create_one(invocation, admin, spec);
    if (!report.ok() && names.size() == 1) return report.error();
    if (!report.ok()) {
      print_error(failure.emplace(report.error()), printable(name) + ": ");
      if (exit_of(report.error().code) == Exit::kUnreachable) break;
      continue;
    }
    all.document.push_back(std::move(report->document));
    all.table += report->table;
    all.names.push_back(name);
  }
  if (names.size() == 1) all.document = Json(all.document[0]);
  invocation.print(all);
  if (invocation.format == OutputFormat::kTable && all.table.find("  p0 ") != std::string::npos) {
    invocation.out->flush();
    invocation.note("each pN is a partition, followed by its brokers; * marks the leader");
  }
  if (!failure) return Exit::kDone;
  return all.names.empty() ? exit_of(failure->code) : Exit::kPartial;
}

Result<client::TopicDescription> alter(const Invocation& invocation, client::Admin& admin,
                                       const client::TopicChange& change) {
  auto topic = lift(admin.alter_topic(change));
  if (!topic.ok() && topic.error().code == Code::kNotFound)
    TRY(find_topic(invocation, admin, change.name));
  if (!topic.ok()) return explained(invocation, topic.error());
  return topic;
}

Result<client::SettingsPlan> plan_change(const Invocation& invocation, client::Admin& admin,
                                         const client::TopicChange& change) {
  auto plans = lift(admin.plan_topic_changes({change}));
  if (!plans.ok()) return explained(invocation, plans.error());
  client::SettingsPlan& plan = plans->front();
  if (!plan.refusal) return std::move(plan);
  if (plan.refusal->code == client::Code::kNotFound)
    TRY(find_topic(invocation, admin, change.name));
  return lifted(*plan.refusal);
}

Result<Exit> show_change(const Invocation& invocation, const client::SettingsPlan& plan) {
  Json document = {{"topic", plan.topic}, {"dry_run", true}};
  document.update(plan_json(plan));
  const std::string loss =
      plan.loss.is_none() ? "this deletes no record now\n" : loss_text(plan.loss);
  invocation.print({std::move(document), changes_text(plan) + loss, {plan.topic}});
  if (invocation.values.flag("dry-run")) {
    invocation.note("dry run: nothing changed");
    return Exit::kDone;
  }
  invocation.note("nothing changed; add --yes to accept the loss");
  return Exit::kUsage;
}

// On stderr, because scripts read the settings.
void note_change(const Invocation& invocation, const client::SettingsPlan& plan) {
  for (const auto& change : plan.changes)
    invocation.note(changes_text({.topic = plan.topic, .changes = {change}}));
  if (!plan.loss.is_none()) invocation.note(loss_text(plan.loss));
}

bool stops_conditions(const SettingMap& settings, const client::SettingsPlan& plan) {
  const auto has = [&](const char* name, const char* value) {
    const auto found = settings.find(name);
    return found != settings.end() && found->second == value;
  };
  const auto begins_expiry = [](const client::SettingsPlan::Change& change) {
    return change.before.value != change.after.value &&
           (change.after.name == "cleanup.policy"
                ? change.before.value == "compact"
                : change.after.name.starts_with("retention.") && change.before.value == "-1");
  };
  return has("key.index", "true") && !has("key.expiry.allowed", "true") &&
         !has("cleanup.policy", "compact") && std::ranges::any_of(plan.changes, begins_expiry);
}

bool may_delete(const client::TopicChange& change) {
  const auto deletes = [](const std::string& name) {
    return name.find("retention") != std::string::npos || name == "cleanup.policy" ||
           name == "min.compaction.lag.ms" || name == "remote.storage.enable";
  };
  return std::ranges::any_of(change.unset, deletes) ||
         std::ranges::any_of(change.set, deletes, &SettingMap::value_type::first);
}

/// A refusal of the change itself stays as it is.
Error without_estimate(Error error) {
  const Exit exit = exit_of(error.code);
  if (exit != Exit::kUsage && exit != Exit::kNotFound && exit != Exit::kConflict)
    error.text = "cannot estimate what this deletes, so it needs --yes: " + error.text;
  return error;
}

Result<Exit> set_settings(Invocation& invocation) {
  client::TopicChange change{.name = invocation.positionals[0]};
  ASSIGN(change.set, settings_of({invocation.positionals.begin() + 1, invocation.positionals.end()},
                                 "a setting"));
  change.unset = invocation.values.list("unset");
  if (change.set.empty() && change.unset.empty())
    return Error{Code::kInvalidArgument, "nothing to set: give KEY=VALUE… or --unset KEY"};
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto plan = plan_change(invocation, admin, change);
  if (invocation.values.flag("dry-run"))
    return plan.ok() ? show_change(invocation, *plan) : plan.error();
  if (!invocation.values.flag("yes")) {
    if (plan.ok() && !plan->loss.is_none()) return show_change(invocation, *plan);
    if (!plan.ok() && may_delete(change)) return without_estimate(plan.error());
  }
  ASSIGN(const auto topic, alter(invocation, admin, change));
  if (plan.ok()) note_change(invocation, *plan);
  if (plan.ok() && stops_conditions(topic.settings, *plan))
    print_warning(
        "while retention can delete its records, the topic refuses conditional appends, unless you "
        "set key.expiry.allowed=true");
  Report report{.document = {{"topic", topic.name}, {"settings", topic.settings}}};
  report.table = "TOPIC " + topic.name + "\n" + settings_text(topic);
  report.names = {topic.name};
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> add_partitions(Invocation& invocation) {
  client::TopicChange change{.name = invocation.positionals[0]};
  if (!invocation.values.has("partitions"))
    return Error{Code::kInvalidArgument, "-p TOTAL is missing: the new total number of partitions"};
  change.partitions = static_cast<uint32_t>(invocation.values.integer("partitions"));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const auto topic, alter(invocation, admin, change));
  auto report = topic_report(topic);
  report.table = topic.name + " has " + std::to_string(topic.partitions.size()) + " partitions" +
                 partitions_text(topic) + "\n";
  invocation.print(report);
  return Exit::kDone;
}

Result<Offsets> offsets_to_trim(const Invocation& invocation, client::Client& client,
                                const client::TopicSummary& topic) {
  ASSIGN(const auto position, bound_of(invocation, "before", wall_now_ms()));
  ASSIGN(const auto partitions, chosen_partitions(invocation, topic));
  ASSIGN(auto consumer, lift(client.consumer({})));
  ASSIGN(const auto ends, lift(consumer.ends(partitions)));
  auto offsets = lift(consumer.find(partitions, position));
  if (!offsets.ok()) return explained_range(invocation, offsets.error());
  for (auto& [where, offset] : *offsets) {
    if (position.is_time()) offset = std::min(offset, ends.at(where).end);
  }
  return offsets;
}

Report trim_report(const std::string& name, bool dry_run, const Offsets& before,
                   const std::map<client::TopicPartition, client::TrimmedLog>& logs) {
  Json partitions = Json::array();
  Report report;
  Table table({"PARTITION", "START", "BEFORE", "NEW START", "RECORDS"});
  for (const auto& [where, log] : logs) {
    partitions.push_back({{"partition", where.partition},
                          {"start", log.start},
                          {"before", before.at(where)},
                          {"new_start", log.next_start}});
    report.names.push_back(where.topic + "/" + std::to_string(where.partition));
    table.add({std::to_string(where.partition), std::to_string(log.start),
               std::to_string(before.at(where)), std::to_string(log.next_start),
               std::to_string(log.next_start - log.start)});
  }
  report.document = {{"topic", name}, {"dry_run", dry_run}, {"partitions", std::move(partitions)}};
  report.table = table.text();
  return report;
}

Result<Exit> trim(Invocation& invocation) {
  if (!invocation.values.has("before"))
    return Error{Code::kInvalidArgument,
                 "--before POS is missing: records before that position are deleted"};
  const bool dry_run = !invocation.values.flag("yes");
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const auto topic, find_topic(invocation, admin, invocation.positionals[0]));
  auto before = offsets_to_trim(invocation, client, topic);
  if (!before.ok()) return explained(invocation, before.error());
  auto logs = lift(dry_run ? admin.plan_trim(*before) : admin.trim(*before));
  if (!logs.ok()) return explained(invocation, logs.error());
  invocation.print(trim_report(topic.name, dry_run, *before, *logs));
  const bool shared = std::any_of(logs->begin(), logs->end(), [&](const auto& log) {
    return log.second.next_start < before->at(log.first);
  });
  if (shared) invocation.note("some records before --before stay: their leader runs version 0.5.0");
  if (!dry_run) return shared ? Exit::kPartial : Exit::kDone;
  invocation.note("dry run: nothing was deleted; add --yes to delete");
  return Exit::kUsage;
}

bool is_rarely_needed(const client::TopicSetting& setting) {
  static const std::set<std::string> kCommon = {"cleanup.policy", "max.message.bytes",
                                                "min.insync.replicas", "retention.bytes",
                                                "retention.ms"};
  return setting.origin == "default" && !kCommon.contains(setting.name);
}

Result<Exit> describe_topic(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const std::string& name = invocation.positionals[0];
  auto topic = lift(admin.describe_topic(name));
  if (!topic.ok() && topic.error().code == Code::kNotFound)
    TRY(find_topic(invocation, admin, name));
  if (!topic.ok()) return explained(invocation, topic.error());
  Report report = topic_report(*topic);
  // A user may lack the permission.
  if (auto settings = admin.describe_settings(name); settings.ok()) {
    report.document["effective_settings"] = settings_json(*settings);
    if (!invocation.values.flag("all-settings")) std::erase_if(*settings, is_rarely_needed);
    report.table += "\n" + settings_table(*settings);
  } else if (invocation.values.flag("all-settings")) {
    return explained(invocation, lifted(settings.error()));
  }
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> delete_topic(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const std::string& name = invocation.positionals[0];
  const auto deleted = lift(admin.delete_topic(name));
  if (!deleted.ok() && deleted.error().code == Code::kNotFound)
    TRY(find_topic(invocation, admin, name));
  if (!deleted.ok()) return explained(invocation, deleted.error());
  invocation.print(
      {.document = {{"deleted", name}}, .table = "deleted " + name + "\n", .names = {name}});
  return Exit::kDone;
}

Result<Exit> undelete_topic(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const std::string& name = invocation.positionals[0];
  const std::string id = invocation.values.has("id") ? invocation.values.text("id") : "";
  const auto undeleted = lift(client.admin().undelete_topic(name, id));
  if (!undeleted.ok()) return explained(invocation, undeleted.error(), "events");
  invocation.print(
      {.document = {{"undeleted", name}}, .table = "undeleted " + name + "\n", .names = {name}});
  return Exit::kDone;
}

}  // namespace

std::vector<Command> topic_commands() {
  const Positional name{.name = "TOPIC", .help = "letters, digits, '.', '_' and '-'"};
  const std::string described =
      R"({"topic":…,"settings":{KEY:VALUE},"partitions":[{"partition","leader"|null,"term",)"
      R"("replicas":[{"broker","uid",)"
      R"("state":"in_sync|behind|lost|faulty|offline","match"}],"start","high_watermark","end",)"
      R"("bytes","remote_bytes","local_start","indexed_to"|null}]})";
  return {
      {.path = "topic create",
       .summary = "create topics and wait until every partition has a leader",
       .options = {{.name = "partitions",
                    .flag = 'p',
                    .type = OptionType::kInteger,
                    .fallback = "1",
                    .min = 1,
                    .max = 100000,
                    .help = "number of partitions"},
                   {.name = "replicas",
                    .flag = 'r',
                    .type = OptionType::kInteger,
                    .min = 1,
                    .max = 15,
                    .help = "replicas of each partition (default: 3, or all brokers if fewer)"},
                   {.name = "config",
                    .flag = 'c',
                    .type = OptionType::kRepeated,
                    .unit = "KEY=VALUE",
                    .help = "a setting of the topic; may be repeated"},
                   {.name = "if-not-exists",
                    .type = OptionType::kBool,
                    .help = "leave an existing topic as it is, and succeed"}},
       .positionals = {{.name = name.name, .help = name.help, .repeated = true}},
       .examples = {"strandlog topic create orders -p 6 -r 3",
                    "strandlog topic create orders refunds -c retention.ms=30d --if-not-exists"},
       .json = described + R"(, and "created"; an array of these for several topics)",
       .exits = asking({{Exit::kConflict, "the topic exists already"},
                        {Exit::kPartial, "only some of the topics were created"}}),
       .handler = create},
      topic_list_command(),
      {.path = "topic describe",
       .summary = "show leader, replicas and offsets of every partition, and the settings in "
                  "effect with their origins",
       .options = {{.name = "all-settings",
                    .type = OptionType::kBool,
                    .help = "also show the rarely needed settings that have their defaults"}},
       .positionals = {name},
       .examples = {"strandlog topic describe orders -o json"},
       .json = described + R"(, and "effective_settings":[{"name","value",)"
                           R"("origin":"topic|broker|cluster|file|default","has_effect"}])",
       .exits = asking({{Exit::kNotFound, "no such topic"}}),
       .handler = describe_topic},
      {.path = "topic set",
       .summary = "change a topic's settings; they take effect without a restart",
       .options = {{.name = "unset",
                    .type = OptionType::kRepeated,
                    .unit = "KEY",
                    .help =
                        "revert this setting to the brokers' configured value; may be repeated"},
                   {.name = "dry-run",
                    .type = OptionType::kBool,
                    .help = "change nothing: show the old and new values, and estimate what would "
                            "be deleted"},
                   {.name = "yes",
                    .type = OptionType::kBool,
                    .help =
                        "make a change that deletes records, or whose loss cannot be estimated"}},
       .positionals = {name,
                       {.name = "KEY=VALUE",
                        .help =
                            "retention.ms, retention.bytes (-1: no limit), max.message.bytes, "
                            "cleanup.policy (delete, compact or compact,delete) and the other "
                            "settings of compaction, which docs/reference/topic-configs.md lists",
                        .required = false,
                        .repeated = true}},
       .examples = {"strandlog topic set orders retention.ms=1d --dry-run",
                    "strandlog topic set orders retention.ms=1d --yes",
                    "strandlog topic set orders --unset retention.ms"},
       .json =
           R"({"topic":"orders","settings":{"retention.ms":"86400000",…}}, with --dry-run )"
           R"({"topic","dry_run","changes":[{"name","value","origin","new_value","new_origin"}],)"
           R"("loss":{"records","bytes","unknown_partitions","starts_compaction","ends_tiering",)"
           R"("waits_for_jobs","may_delete_jobs","may_hide_topics"}})",
       .exits = asking({{Exit::kUsage, "invalid usage, or a loss without --yes: nothing changed"},
                        {Exit::kNotFound, "no such topic"}}),
       .handler = set_settings},
      {.path = "topic add-partitions",
       .summary = "add partitions to a topic; keys may then map to different partitions",
       .options = {{.name = "partitions",
                    .flag = 'p',
                    .type = OptionType::kInteger,
                    .unit = "TOTAL",
                    .min = 1,
                    .max = 100000,
                    .help = "the new total number of partitions"}},
       .positionals = {name},
       .examples = {"strandlog topic add-partitions orders -p 12"},
       .json = described,
       .exits = asking({{Exit::kNotFound, "no such topic"},
                        {Exit::kConflict,
                         "the topic already has more partitions; the count cannot be reduced"}}),
       .handler = add_partitions},
      topic_export_command(),
      topic_apply_command(),
      set_replicas_command(),
      compact_command(),
      {.path = "topic trim",
       .summary = "permanently delete the records before a position, and print the new start "
                  "offsets; a dry run unless --yes is given",
       .options =
           {{.name = "before",
             .unit = "POS",
             .help =
                 "delete records before this position: end, N (an offset), +N (after the start), "
                 "-N (before the end), @TIME, record-time:TIME, group:NAME (that group's committed "
                 "offset)"},
            {.name = "partition",
             .flag = 'p',
             .type = OptionType::kList,
             .help = "only these partitions, comma-separated"},
            {.name = "yes",
             .type = OptionType::kBool,
             .help = "delete the records; without this, only show what would be deleted"}},
       .positionals = {name},
       .examples = {"strandlog topic trim orders --before @-7d",
                    "strandlog topic trim orders --before 120000 -p 3 --yes"},
       .json = R"({"topic":"orders","dry_run":true,"partitions":[{"partition","start","before",)"
               R"("new_start"}]})",
       .exits = asking(
           {{Exit::kUsage, "invalid usage, or a dry run (no --yes): nothing was deleted"},
            {Exit::kNotFound, "no such topic or partition, or an offset above its end"},
            {Exit::kPartial, "a broker that is not upgraded yet has kept some of the records"}}),
       .handler = trim},
      {.path = "topic delete",
       .summary = "delete a topic and all its records, without asking for confirmation",
       .positionals = {name},
       .examples = {"strandlog topic delete orders"},
       .json = R"({"deleted":"orders"})",
       .exits = asking({{Exit::kNotFound, "no such topic"},
                        {Exit::kConflict, "the topic is protected, or deletion is disabled"}}),
       .handler = delete_topic},
      {.path = "topic undelete",
       .summary = "bring back a topic that was deleted within delete.grace",
       .options = {{.name = "id",
                    .unit = "ID",
                    .help = "the topic's ID from its topic-deleted event (default: the topic of "
                            "this name that was deleted last)"}},
       .positionals = {name},
       .examples = {"strandlog topic undelete orders"},
       .json = R"({"undeleted":"orders"})",
       .exits = asking({{Exit::kNotFound, "no such deleted topic is kept"},
                        {Exit::kConflict, "a topic of this name exists"}}),
       .handler = undelete_topic},
  };
}

}  // namespace strandlog::tools

// topic export, topic apply: topics in a file.
#include <atomic>
#include <thread>

#include "base/text_file.h"
#include "tools/cli/admin/settings_text.h"
#include "tools/cli/admin/topic_list.h"
#include "tools/cli/admin/topic_plan.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

/// As `apply` stores them, so that a cluster that it has filled exports the same file.
Result<void> use_usual_spellings(client::Admin& admin,
                                 std::vector<client::TopicDefinition>& topics) {
  std::vector<client::TopicChange> same;
  std::vector<SettingMap*> settings;
  for (client::TopicDefinition& topic : topics) {
    std::erase_if(topic.settings, [](const auto& one) { return is_broker_owned(one.first); });
    if (topic.settings.empty()) continue;
    same.push_back({topic.name, topic.settings});
    settings.push_back(&topic.settings);
  }
  ASSIGN(const auto plans, lift(admin.plan_topic_changes(same)));
  for (size_t i = 0; i < plans.size(); ++i) {
    for (const auto& [before, after] : plans[i].changes) (*settings[i])[after.name] = after.value;
  }
  return {};
}

Result<Exit> export_topics(Invocation& invocation) {
  ASSIGN(const Expression pattern, topic_pattern_of(invocation));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  auto definitions = lift(admin.list_topic_definitions());
  if (!definitions.ok()) return explained(invocation, definitions.error());
  std::erase_if(*definitions, [&](const auto& one) {
    return is_internal_topic(one.name) || !pattern.is_in(one.name);
  });
  for (const client::TopicDefinition& one : *definitions) TRY(require_settings(one));
  if (const auto spelled = use_usual_spellings(admin, *definitions); !spelled.ok())
    return explained(invocation, spelled.error());
  std::vector<FileTopic> topics;
  Report report{{{"topics", Json::array()}}};
  for (const client::TopicDefinition& one : *definitions) {
    FileTopic& topic = topics.emplace_back(FileTopic{one.name, 0, one.partitions, one.replication});
    Json settings = Json::object();
    for (const auto& [name, value] : one.settings)
      settings[name] = topic.settings[name].text = value_with_unit(name, value);
    report.document["topics"].push_back({{"name", one.name},
                                         {"partitions", one.partitions},
                                         {"replicas", one.replication},
                                         {"settings", std::move(settings)}});
    report.names.push_back(one.name);
  }
  report.table = topic_file_text(topics);
  invocation.print(report);
  return Exit::kDone;
}

Result<void> change_topic(client::Admin& admin, const TopicPlan::Change& one) {
  const client::TopicChange& change = one.change;
  if (!change.set.empty() || !change.unset.empty() || change.partitions != 0)
    TRY(lift(admin.alter_topic(change)));
  return one.replicas == 0 ? Result<void>()
                           : lift(admin.set_replication(change.name, one.replicas));
}

/// Several at a time, because each waits for its leaders. Returns how many topics were not done.
size_t carry_out(client::Admin& admin, const TopicPlan& plan) {
  constexpr size_t kWorkers = 16;
  const size_t created = plan.creations.size(), total = created + plan.changes.size();
  std::atomic<size_t> next = 0, done = 0;
  const auto work = [&] {
    for (size_t i = next++; i < total; i = next++) {
      const Result<void> result = [&]() -> Result<void> {
        if (i >= created) return change_topic(admin, plan.changes[i - created]);
        TRY(lift(admin.create_topic(plan.creations[i])));
        return {};
      }();
      if (result.ok()) {
        ++done;
        continue;
      }
      print_error(
          result.error(),
          (i < created ? plan.creations[i].name : plan.changes[i - created].change.name) + ": ");
      if (exit_of(result.error().code) == Exit::kUnreachable) next = total;
    }
  };
  std::vector<std::jthread> workers;
  while (workers.size() < std::min(kWorkers, total)) workers.emplace_back(work);
  workers.clear();
  return total - done;
}

Result<Exit> apply_topics(Invocation& invocation) {
  const bool acts = invocation.values.flag("yes"), checks = invocation.values.flag("check");
  if (acts && checks) return Error{Code::kInvalidArgument, "--check cannot be used with --yes"};
  const std::string& name = invocation.positionals[0];
  const auto in_file = [&](const Error& error) {
    if (!error.text.starts_with("line ")) return explained(invocation, error);
    return Error{error.code, name + ", " + error.text + "\n  nothing changed"};
  };
  ASSIGN(const std::string text,
         read_text_file(name == "-" ? "/dev/stdin" : name, "the file", kMaxTopicFileMebibytes));
  const auto topics = parse_topic_file(text);
  if (!topics.ok()) return in_file(topics.error());
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto plan = plan_topics(admin, *topics);
  if (!plan.ok()) return in_file(plan.error());
  for (const FileTopic& topic : *topics) {
    for (const auto& [setting, value] : topic.settings) {
      if (const std::string warning = missing_unit_warning(setting, value.text); !warning.empty())
        print_warning(std::string(name)
                          .append(", line ")
                          .append(std::to_string(value.line))
                          .append(": ")
                          .append(warning));
    }
  }
  invocation.print(plan_report(*plan, !acts));
  invocation.out->flush();
  if (plan->is_empty()) return Exit::kDone;
  if (checks) return Error{Code::kConflict, "the cluster differs from " + name};
  if (!acts) {
    invocation.note("dry run: nothing changed; add --yes to apply the plan");
    return Exit::kUsage;
  }
  const size_t failed = carry_out(admin, *plan);
  invocation.note(failed == 0 ? "applied"
                              : "not applied: " + counted(failed, "topic") +
                                    "; the command can be repeated");
  return failed == 0 ? Exit::kDone : Exit::kPartial;
}

}  // namespace

Command topic_export_command() {
  return {.path = "topic export",
          .summary = "print the topics and their own settings as YAML, for `topic apply`",
          .positionals = {topic_pattern_argument()},
          .examples = {"strandlog topic export > topics.yaml"},
          .json = R"({"topics":[{"name","partitions","replicas","settings":{KEY:VALUE}}]})",
          .exits = asking({}),
          .handler = export_topics};
}

Command topic_apply_command() {
  return {
      .path = "topic apply",
      .summary =
          "create and change topics until they are as a YAML file says; it never deletes a topic, "
          "and is a dry run unless --yes is given",
      .options =
          {{.name = "yes",
            .type = OptionType::kBool,
            .help = "apply the plan; without this, only show it and estimate what it would delete"},
           {.name = "check",
            .type = OptionType::kBool,
            .help = "change nothing, and fail if a topic of the file is missing or differs"}},
      .positionals = {{.name = "FILE", .help = "as `topic export` prints it, or - for stdin"}},
      .examples = {"strandlog topic apply topics.yaml --yes",
                   "strandlog topic apply topics.yaml --check"},
      .json =
          R"({"dry_run","create":[{"topic","partitions","replicas","settings"}],)"
          R"("change":[{"topic","partitions":{"from","to"}|null,"replicas":{"from","to"}|null,"changes","loss"}],)"
          R"("unchanged","not_in_file":[…]})",
      .exits = asking(
          {{Exit::kUsage, "an invalid file, or a dry run (no --yes) with changes: nothing changed"},
           {Exit::kNotFound, "no such file"},
           {Exit::kConflict, "with --check: the cluster differs; or the file has fewer partitions"},
           {Exit::kPartial, "some topics were not created or changed"}}),
      .handler = apply_topics};
}

}  // namespace strandlog::tools

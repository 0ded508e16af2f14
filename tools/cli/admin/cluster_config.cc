// cluster config: the defaults for the settings that a topic does not set.
#include <algorithm>

#include "base/option_types.h"
#include "tools/cli/admin/settings_text.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

Result<Exit> list_defaults(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto defaults = lift(client.admin().describe_defaults());
  if (!defaults.ok()) return explained(invocation, defaults.error());
  if (!invocation.values.flag("all"))
    std::erase_if(*defaults,
                  [](const auto& one) { return !one.has_effect && one.origin == "default"; });
  Report report{settings_json(*defaults), settings_table(*defaults)};
  for (const client::TopicSetting& one : *defaults) report.names.push_back(one.name);
  invocation.print(report);
  return Exit::kDone;
}

Report defaults_report(std::vector<client::SettingsPlan> plans, bool is_dry_run) {
  constexpr size_t kMaxListedTopics = 10;
  const client::SettingsPlan defaults = plans.front();
  plans.erase(plans.begin());
  std::ranges::stable_sort(plans, std::greater(),
                           [](const auto& plan) { return plan.loss.records; });
  Report report{{{"dry_run", is_dry_run}}, changes_text(defaults)};
  report.document.update(plan_json(defaults));
  report.document["topics"] = Json::array();
  report.table +=
      defaults.loss.is_none() ? "this deletes no record now\n" : loss_text(defaults.loss);
  for (const client::SettingsPlan& plan : plans) {
    report.document["topics"].push_back({{"topic", plan.topic}, {"loss", plan_json(plan)["loss"]}});
    report.names.push_back(plan.topic);
    if (report.names.size() <= kMaxListedTopics)
      report.table += loss_text(plan.loss, "  " + plan.topic + ": ");
  }
  if (plans.size() > kMaxListedTopics)
    report.table += "  and " + counted(plans.size() - kMaxListedTopics, "more topic") +
                    "; -o names lists all\n";
  return report;
}

Result<Exit> change_defaults(const Invocation& invocation, const client::DefaultsChange& change) {
  const bool is_dry_run = !invocation.values.flag("yes");
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto plans = lift(admin.plan_defaults(change));
  if (!plans.ok()) return explained(invocation, plans.error());
  if (!is_dry_run) {
    if (const auto done = lift(admin.alter_defaults(change)); !done.ok())
      return explained(invocation, done.error());
  }
  invocation.print(defaults_report(*plans, is_dry_run));
  if (!is_dry_run) return Exit::kDone;
  invocation.note("dry run: nothing changed; add --yes to change the defaults");
  return Exit::kUsage;
}

Result<Exit> set_defaults(Invocation& invocation) {
  ASSIGN(const SettingMap settings, settings_of(invocation.positionals, "a setting"));
  return change_defaults(invocation, {settings});
}

Result<Exit> unset_defaults(Invocation& invocation) {
  client::DefaultsChange change;
  for (const std::string& name : invocation.positionals) change.unset.push_back(lowercase(name));
  return change_defaults(invocation, change);
}

}  // namespace

std::vector<Command> cluster_config_commands() {
  const Option yes{.name = "yes",
                   .type = OptionType::kBool,
                   .help = "make the change; without this, only estimate what it would delete"};
  const std::string json =
      R"({"dry_run","changes":[{"name","value","origin","new_value","new_origin"}],)"
      R"("loss":{"records","bytes","unknown_partitions","starts_compaction","ends_tiering",)"
      R"("waits_for_jobs","may_delete_jobs","may_hide_topics"},)"
      R"("topics":[{"topic","loss"}]})";
  const ExitMeanings exits =
      asking({{Exit::kUsage, "invalid usage, or a dry run (no --yes): nothing changed"}});
  return {
      {.path = "cluster config list",
       .summary = "show the defaults for the settings of topics, and where each comes from",
       .options = {{.name = "all",
                    .type = OptionType::kBool,
                    .help = "also show those that are only stored for Kafka's tools"}},
       .examples = {"strandlog cluster config list"},
       .json = R"([{"name","value","origin":"cluster|file|default","has_effect"},…])",
       .exits = asking({}),
       .handler = list_defaults},
      {.path = "cluster config set",
       .summary = "change defaults for all topics that do not set them, also existing ones; a dry "
                  "run unless --yes is given",
       .options = {yes},
       .positionals = {{.name = "KEY=VALUE",
                        .help = "a setting from `cluster config list`",
                        .repeated = true}},
       .examples = {"strandlog cluster config set retention.ms=30d --yes"},
       .json = json,
       .exits = exits,
       .handler = set_defaults},
      {.path = "cluster config unset",
       .summary =
           "return defaults to the values of the brokers' files; a dry run unless --yes is given",
       .options = {yes},
       .positionals = {{.name = "KEY",
                        .help = "a setting from `cluster config list`",
                        .repeated = true}},
       .examples = {"strandlog cluster config unset retention.ms --yes"},
       .json = json,
       .exits = exits,
       .handler = unset_defaults}};
}

}  // namespace strandlog::tools

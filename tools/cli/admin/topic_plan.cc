#include "tools/cli/admin/topic_plan.h"

#include <algorithm>

#include "tools/cli/admin/settings_text.h"
#include "tools/cli/admin/topic_list.h"

namespace strandlog::tools {
namespace {

Error at_line(size_t line, Error error) {
  error.text = "line " + std::to_string(line) + ": " + error.text;
  return error;
}

Result<void> check_accepted(const FileTopic& topic, const client::SettingsPlan& plan) {
  if (!plan.refusal) return {};
  const auto setting = topic.settings.find(plan.refused_setting);
  return at_line(setting != topic.settings.end() ? setting->second.line : topic.line,
                 lifted(*plan.refusal));
}

SettingMap stored_settings(const FileTopic& topic) {
  SettingMap settings;
  for (const auto& [name, value] : topic.settings) settings[name] = stored_value(name, value.text);
  return settings;
}

Result<TopicPlan::Change> difference(const FileTopic& wanted,
                                     const client::TopicDefinition& present) {
  TRY(require_settings(present));
  TopicPlan::Change found{present, {wanted.name, stored_settings(wanted)}};
  const uint32_t partitions = wanted.partitions.value_or(present.partitions);
  if (partitions < present.partitions)
    return at_line(wanted.line, {Code::kConflict, "topic " + wanted.name + " has " +
                                                      counted(present.partitions, "partition") +
                                                      ", and their number cannot be reduced"});
  if (partitions > present.partitions) found.change.partitions = partitions;
  if (wanted.replicas != present.replication) found.replicas = wanted.replicas.value_or(0);
  // Except in a read-only copy, an equal value is a change if a link has given the present one.
  const bool is_copy = present.settings.contains("link.id");
  for (const auto& [name, value] : present.settings) {
    if (is_broker_owned(name)) continue;
    const auto own = found.change.set.find(name);
    if (own == found.change.set.end()) {
      found.change.unset.push_back(name);
    } else if (is_copy && own->second == stored_value(name, value)) {
      found.change.set.erase(own);
    }
  }
  return found;
}

bool changes_settings(const TopicPlan::Change& one) {
  return !one.change.set.empty() || !one.change.unset.empty();
}

bool changes_nothing(const TopicPlan::Change& one) {
  return !changes_settings(one) && one.change.partitions == 0 && one.replicas == 0;
}

/// A default of a link's source is no setting of the topic, so a file without it is no change.
Result<void> keep_inherited_settings(client::Admin& admin, TopicPlan& plan) {
  std::vector<client::TopicChange> asked;
  for (const TopicPlan::Change& one : plan.changes) {
    if (!one.change.unset.empty()) asked.push_back({one.change.name});
  }
  ASSIGN(const auto described, lift(admin.plan_topic_changes(asked)));
  auto next = described.begin();
  for (TopicPlan::Change& one : plan.changes) {
    if (one.change.unset.empty()) continue;
    for (const auto& [setting, after] : (next++)->changes) {
      if (setting.origin == "link") std::erase(one.change.unset, setting.name);
    }
  }
  return {};
}

/// The brokers check each value, and return their spelling of it: "True" is no change from "true".
Result<void> check_with_brokers(client::Admin& admin,
                                const std::map<std::string, const FileTopic*>& wanted,
                                TopicPlan& plan) {
  ASSIGN(const auto checked, lift(admin.plan_new_topics(plan.creations)));
  for (size_t i = 0; i < checked.size(); ++i) {
    TRY(check_accepted(*wanted.at(checked[i].topic), checked[i]));
    for (const auto& [before, after] : checked[i].changes)
      plan.creations[i].settings[after.name] = after.value;
  }
  std::vector<client::TopicChange> asked;
  for (const TopicPlan::Change& one : plan.changes) {
    if (changes_settings(one)) asked.push_back(one.change);
  }
  ASSIGN(auto planned, lift(admin.plan_topic_changes(asked)));
  auto next = planned.begin();
  for (TopicPlan::Change& one : plan.changes) {
    if (!changes_settings(one)) continue;
    one.settings = std::move(*next++);
    TRY(check_accepted(*wanted.at(one.change.name), one.settings));
    std::erase_if(one.settings.changes, [](const auto& change) {
      return change.before.value == change.after.value &&
             change.before.origin == change.after.origin;
    });
    one.change.set.clear();
    for (const auto& [before, after] : one.settings.changes) {
      if (after.origin == "topic") one.change.set[after.name] = after.value;
    }
  }
  std::erase_if(plan.changes, changes_nothing);
  return {};
}

void add_creation(Report& report, const client::TopicSpec& spec) {
  report.document["create"].push_back(
      {{"topic", spec.name},
       {"partitions", spec.partitions},
       {"replicas", spec.replication > 0 ? Json(spec.replication) : Json()},
       {"settings", spec.settings}});
  report.names.push_back(spec.name);
  report.table += "create " + spec.name + ": " + counted(spec.partitions, "partition") +
                  (spec.replication > 0 ? ", " + counted(spec.replication, "replica") : "") + "\n";
  for (const auto& [name, value] : spec.settings)
    report.table += "  " + name + ": " + value_with_unit(name, value) + "\n";
}

void add_change(Report& report, const TopicPlan::Change& one) {
  Json document = {{"topic", one.change.name}};
  report.names.push_back(one.change.name);
  report.table += "change " + one.change.name + "\n";
  const auto add_count = [&](const std::string& name, uint32_t before, uint32_t after,
                             const char* effect) {
    document[name] = after > 0 ? Json{{"from", before}, {"to", after}} : Json();
    if (after > 0)
      report.table += "  " + name + ": " + std::to_string(before) + " -> " + std::to_string(after) +
                      effect + "\n";
  };
  add_count("partitions", one.before.partitions, one.change.partitions,
            " (keys may then map to other partitions)");
  add_count(
      "replicas", one.before.replication, one.replicas,
      one.replicas < one.before.replication ? " (the topic then survives fewer failures)" : "");
  document.update(plan_json(one.settings));
  report.document["change"].push_back(std::move(document));
  report.table += changes_text(one.settings, "  ") + loss_text(one.settings.loss, "  ");
}

}  // namespace

Result<void> require_settings(const client::TopicDefinition& topic) {
  if (!topic.hides_settings) return {};
  return Error{Code::kDenied,
               "this user has no describe-configs permission on topic " + topic.name};
}

Result<TopicPlan> plan_topics(client::Admin& admin, const std::vector<FileTopic>& wanted) {
  ASSIGN(const auto definitions, lift(admin.list_topic_definitions()));
  ASSIGN(const auto cluster, lift(admin.describe_cluster()));
  const auto brokers = static_cast<size_t>(std::ranges::count_if(
      cluster.brokers, [](const auto& one) { return one.wanted != "leaving"; }));
  std::map<std::string, const FileTopic*> by_name;
  TopicPlan plan;
  for (const FileTopic& topic : wanted) {
    by_name[topic.name] = &topic;
    for (const auto& [name, value] : topic.settings) {
      if (const auto unit = check_retention_unit(name, value.text); !unit.ok())
        return at_line(value.line, unit.error());
    }
    if (is_internal_topic(topic.name))
      return at_line(topic.line, {Code::kInvalidArgument, topic.name + " belongs to the brokers"});
    const auto present =
        std::ranges::lower_bound(definitions, topic.name, {}, &client::TopicDefinition::name);
    uint32_t replicas = topic.replicas.value_or(0);
    if (present == definitions.end() || present->name != topic.name) {
      plan.creations.push_back(
          {topic.name, topic.partitions.value_or(1), replicas, stored_settings(topic)});
    } else {
      ASSIGN(TopicPlan::Change change, difference(topic, *present));
      replicas = change.replicas;
      if (!changes_nothing(change)) plan.changes.push_back(std::move(change));
    }
    if (replicas > brokers)
      return at_line(topic.line,
                     {Code::kInvalidArgument,
                      "topic " + printable(topic.name) + " wants " + counted(replicas, "replica") +
                          ", but the cluster has " + counted(brokers, "broker")});
  }
  for (const client::TopicDefinition& topic : definitions) {
    if (!by_name.contains(topic.name) && !is_internal_topic(topic.name))
      plan.unmanaged.push_back(topic.name);
  }
  TRY(keep_inherited_settings(admin, plan));
  TRY(check_with_brokers(admin, by_name, plan));
  plan.unchanged = wanted.size() - plan.creations.size() - plan.changes.size();
  return plan;
}

Report plan_report(const TopicPlan& plan, bool is_dry_run) {
  constexpr size_t kMaxUnmanagedShown = 3;  // more would bury the changes
  Report report{{{"dry_run", is_dry_run},
                 {"create", Json::array()},
                 {"change", Json::array()},
                 {"unchanged", plan.unchanged},
                 {"not_in_file", plan.unmanaged}}};
  for (const client::TopicSpec& spec : plan.creations) add_creation(report, spec);
  for (const TopicPlan::Change& change : plan.changes) add_change(report, change);
  for (size_t i = 0; i < std::min(plan.unmanaged.size(), kMaxUnmanagedShown); ++i)
    report.table += "keep " + plan.unmanaged[i] + ", which is not in the file\n";
  report.table += std::to_string(plan.creations.size()) + " to create, " +
                  std::to_string(plan.changes.size()) + " to change, " +
                  std::to_string(plan.unchanged) + " unchanged, " +
                  std::to_string(plan.unmanaged.size()) + " not in the file\n";
  return report;
}

}  // namespace strandlog::tools

// The endpoints that change the settings of a topic, and the cluster's defaults for them.
#include "base/setting_units.h"
#include "base/system_env.h"
#include "broker/api/topic_configs.h"
#include "broker/http/api.h"
#include "broker/operations/settings_operations.h"

namespace strandlog::http {
namespace {

/// The changes of the first item, and the losses of all.
Result<Json> plan_json(ClusterReader& cluster, const wire::DescribeSettingsRequest& request,
                       uint64_t unknown_partitions = 0) {
  const int64_t now_ms = SystemClock().wall_ms();
  ASSIGN(const auto plans,
         cluster.run<std::vector<broker::PlannedSettings>>(
             [request, now_ms](const broker::Router& router, const broker::RouteLimits& limits) {
               return plan_settings(router, request, now_ms, limits);
             }));
  Json changes = Json::array();
  for (const auto& one : plans.front().described.settings)
    changes.push_back({{"name", one.name},
                       {"value", one.value},
                       {"source", one.origin},
                       {"new_value", one.new_value},
                       {"new_source", one.new_origin}});
  uint64_t records = 0, bytes = 0;
  bool starts_compaction = false, ends_tiering = false, waits_for_jobs = false,
       may_delete_jobs = false;
  for (const broker::PlannedSettings& plan : plans) {
    if (plan.topic.empty()) continue;
    records += plan.loss.records;
    bytes += plan.loss.bytes;
    unknown_partitions += plan.unknown_partitions;
    starts_compaction |= plan.loss.starts_compaction();
    ends_tiering |= plan.loss.ends_tiering();
    waits_for_jobs |= plan.loss.waits_for_jobs();
    may_delete_jobs |= plan.loss.may_delete_jobs();
  }
  return Json{{"dry_run", true},
              {"changes", std::move(changes)},
              {"loss",
               {{"records", records},
                {"bytes", bytes},
                {"unknown_partitions", unknown_partitions},
                {"starts_compaction", starts_compaction},
                {"ends_tiering", ends_tiering},
                {"waits_for_jobs", waits_for_jobs},
                {"may_delete_jobs", may_delete_jobs},
                {"may_hide_topics", false}}}};
}

}  // namespace

Result<wire::AlterTopicRequest> settings_in(const Body& body, const std::string& topic) {
  wire::AlterTopicRequest change{topic, {}, {}};
  ASSIGN(const Body::Pairs settings, body.pairs("settings"));
  for (const auto& [name, value] : settings) {
    if (value) {
      TRY(check_retention_unit(name, *value));
      TRY(broker::add_topic_config(name, stored_value(name, *value), change.set));
    } else {
      change.unset.push_back(name);
    }
  }
  return change;
}

Result<Json> post_settings(ClusterReader& cluster, const std::string& topic,
                           const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"settings", "dry_run"}));
  ASSIGN(const auto change, settings_in(body, topic));
  ASSIGN(const bool is_dry_run, body.flag("dry_run"));
  if (is_dry_run) {
    TRY(cluster.topic(topic));
    return plan_json(cluster, {{{topic, change.set, change.unset}}});
  }
  TRY(cluster.change_catalog(change));
  return Json{{"topic", topic}};
}

Result<Json> get_defaults(ClusterReader& cluster) {
  ASSIGN(
      const auto defaults,
      only_item(cluster.call<wire::DescribeSettingsAnswer>(wire::DescribeSettingsRequest{{{""}}})));
  Json list = Json::array();
  for (const auto& one : defaults.settings)
    list.push_back({{"name", one.name},
                    {"value", one.value},
                    {"source", one.origin},
                    {"has_effect", one.has_effect}});
  return Json{{"settings", std::move(list)}};
}

Result<Json> post_defaults(ClusterReader& cluster, const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"settings", "dry_run"}));
  ASSIGN(const auto change, settings_in(body, ""));
  ASSIGN(const bool is_dry_run, body.flag("dry_run"));
  if (change.set.empty() && change.unset.empty())
    return Error{Code::kInvalidArgument, "settings is empty"};
  wire::DescribeSettingsRequest request{{{""}}, change.set, change.unset};
  ASSIGN(const auto defaults, only_item(cluster.call<wire::DescribeSettingsAnswer>(request)));
  if (!is_dry_run) {
    TRY(cluster.change_catalog(wire::change_of_defaults(defaults)));
    return Json{{"dry_run", false}};
  }
  ASSIGN(const Metadata metadata, cluster.everything());
  uint64_t hidden = 0;
  for (const Metadata::Topic& topic : metadata.topics) {
    if (broker::is_internal_topic(topic.name)) continue;
    if (topic.hides_settings) {
      hidden += topic.partitions.size();
    } else {
      request.items.push_back({topic.name});
    }
  }
  ASSIGN(Json plan, plan_json(cluster, request, hidden));
  plan["loss"]["may_hide_topics"] = metadata.may_hide_topics;
  return plan;
}

}  // namespace strandlog::http

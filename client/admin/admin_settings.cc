// AdminCore: the settings of topics, their defaults, and what a change would delete.
#include <algorithm>

#include "client/admin/admin_access.h"
#include "client/admin/admin_core.h"
#include "client/lookup/offset_lookup.h"
#include "client/lookup/record_counts.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

using DescribedSettings = std::vector<wire::DescribeSettingsAnswer::Item>;
using OffsetsByPartition = std::map<TopicPartition, int64_t>;

wire::DescribeSettingsRequest request_for(const DefaultsChange& change) {
  return {{{""}}, change.set, change.unset};
}

SettingsPlan plan_of(const std::string& topic, const wire::DescribeSettingsAnswer::Item& item) {
  SettingsPlan plan{topic};
  if (item.error) plan.refusal = public_error(item.error->code, item.error->text);
  plan.refused_setting = item.refused;
  for (const auto& one : item.settings)
    plan.changes.push_back({{one.name, one.value, one.origin, one.has_effect},
                            {one.name, one.new_value, one.new_origin, one.has_effect}});
  return plan;
}

/// In pages, because a broker runs only so many lookups by time at once.
Result<OffsetsByPartition> offsets_at(Port& port, const OffsetsByPartition& times,
                                      int64_t timeout_ms) {
  constexpr size_t kLookupsPerPage = 128;
  OffsetsByPartition offsets;
  for (auto next = times.begin(); next != times.end();) {
    OffsetsByPartition page;
    while (next != times.end() && page.size() < kLookupsPerPage) page.insert(*next++);
    auto found = look_up_times(port, page, timeout_ms);
    if (!found.ok()) return found.error();
    offsets.merge(*found);
  }
  return offsets;
}

}  // namespace

// Only the controller, after asking a majority, says that a topic has fewer partitions than this.
Result<void> AdminCore::catch_up_with_controller() {
  const auto current =
      metadata({.topics = {wire::kGroupsTopic}, .complete = true, .partitions = UINT32_MAX});
  if (!current.ok()) return current.error();
  port_.require_catalog(current->catalog_index);
  return {};
}

Result<std::vector<TopicDefinition>> AdminCore::list_topic_definitions() {
  if (const auto current = catch_up_with_controller(); !current.ok()) return current.error();
  const auto known = metadata({.topics = {}, .all = true, .complete = true});
  if (!known.ok()) return known.error();
  std::vector<TopicDefinition> topics;
  for (const auto& topic : known->topics) {
    if (topic.partitions.empty()) continue;
    const auto& first = topic.partitions.front();
    const auto replicas = first.copies > 0 ? first.copies : first.replicas.size();
    topics.push_back({{topic.name, static_cast<uint32_t>(topic.partitions.size()),
                       static_cast<uint32_t>(replicas), topic.settings},
                      topic.hides_settings});
  }
  std::ranges::sort(topics, {}, &TopicDefinition::name);
  return topics;
}

Result<DescribedSettings> AdminCore::ask_settings(const wire::DescribeSettingsRequest& request) {
  DescribedSettings all;
  wire::DescribeSettingsRequest page{{}, request.set_defaults, request.unset_defaults};
  for (auto next = request.items.begin(); next != request.items.end();) {
    page.items.clear();
    while (next != request.items.end() && page.items.size() < wire::kMaxSettingsItems)
      page.items.push_back(*next++);
    auto answer =
        body_of<wire::DescribeSettingsAnswer>(port_.ask_any(page, timeouts_.request_ms, 0));
    if (!answer.ok()) return answer.error();
    if (answer->items.size() != page.items.size())
      return public_error(strandlog::Code::kInternal, "a response does not fit its request");
    std::ranges::move(answer->items, std::back_inserter(all));
  }
  return all;
}

Result<std::vector<TopicSetting>> AdminCore::describe_settings(const std::string& topic) {
  if (!topic.empty()) {
    const auto known = metadata({.topics = {topic}, .complete = true});
    if (!known.ok()) return known.error();
    // A denied request would be audited, although the caller may only have tried.
    if (known->topics.empty() || known->topics.front().error) return no_topic(topic, *known);
    if (known->topics.front().hides_settings)
      return public_error(strandlog::Code::kDenied,
                          "this user has no describe-configs permission on topic " + topic);
    port_.require_catalog(known->catalog_index);
  }
  const auto items = ask_settings({{{topic}}});
  if (!items.ok()) return items.error();
  const SettingsPlan plan = plan_of(topic, items->front());
  if (plan.refusal) return *plan.refusal;
  std::vector<TopicSetting> settings(plan.changes.size());
  std::ranges::transform(plan.changes, settings.begin(), &SettingsPlan::Change::before);
  return settings;
}

Result<std::vector<SettingsPlan>> AdminCore::plan_settings(
    const wire::DescribeSettingsRequest& request) {
  std::vector<SettingsPlan> plans;
  if (request.items.empty()) return plans;
  if (const auto current = catch_up_with_controller(); !current.ok()) return current.error();
  const auto items = ask_settings(request);
  if (!items.ok()) return items.error();
  std::map<std::string, wire::ExpectedLoss> losses;
  for (const auto& item : *items) {
    const std::string& topic = request.items[plans.size()].topic;
    plans.push_back(plan_of(topic, item));
    if (topic.empty() || item.error) continue;
    if (!losses.emplace(topic, wire::ExpectedLoss{item.before, item.after, item.now_ms}).second)
      return public_error(strandlog::Code::kInvalidArgument, "topic " + topic + " is named twice");
  }
  auto unknown = estimate(losses);
  if (!unknown.ok()) return unknown.error();
  for (SettingsPlan& plan : plans) {
    if (!losses.contains(plan.topic)) continue;
    const wire::ExpectedLoss& loss = losses.at(plan.topic);
    plan.loss = {loss.records,        loss.bytes, (*unknown)[plan.topic], loss.starts_compaction(),
                 loss.ends_tiering(), false,      loss.waits_for_jobs(),  loss.may_delete_jobs()};
  }
  return plans;
}

Result<std::map<std::string, uint32_t>> AdminCore::estimate(
    std::map<std::string, wire::ExpectedLoss>& losses) {
  std::map<std::string, uint32_t> unknown;
  wire::MetadataRequest request{.topics = {}, .complete = true};
  for (const auto& [topic, loss] : losses) {
    if (loss.shortens()) request.topics.push_back(topic);
  }
  if (request.topics.empty()) return unknown;
  if (request.topics.size() > 1) request = {.topics = {}, .all = true, .complete = true};
  const auto topics = describe_topics(request);
  if (!topics.ok()) return topics.error();

  OffsetsByPartition cutoffs;
  std::map<TopicPartition, uint64_t> sizes;
  for (const TopicDescription& topic : *topics) {
    const auto loss = losses.find(topic.name);
    if (loss == losses.end() || !loss->second.shortens()) continue;
    for (const PartitionDescription& log : topic.partitions) {
      if (!log.leader) ++unknown[topic.name];
      if (log.start >= log.high_watermark) continue;
      cutoffs[{topic.name, log.partition}] = loss->second.cutoff_ms(port_.wall_ms());
      sizes[{topic.name, log.partition}] = log.bytes + log.remote_bytes;
    }
  }
  const auto kept_from = offsets_at(port_, cutoffs, timeouts_.request_ms);
  if (!kept_from.ok()) return kept_from.error();
  RecordCounts counts;
  for (const auto& [where, offset] : *kept_from)
    counts.insert({{{where, 0}, {}}, {{where, offset}, {}}});
  if (const auto counted = count_records(port_, counts, false, timeouts_.request_ms); !counted.ok())
    return counted.error();
  const auto records = [&](const TopicPartition& where, int64_t from) {
    return counts.at({where, from}).value_or(wire::CountRecordsAnswer::Item{}).records;
  };
  for (const auto& [where, offset] : *kept_from)
    losses.at(where.topic).add({records(where, 0), sizes.at(where), records(where, offset)});
  return unknown;
}

Result<std::vector<SettingsPlan>> AdminCore::plan_defaults(const DefaultsChange& change) {
  if (change.set.empty() && change.unset.empty())
    return public_error(strandlog::Code::kInvalidArgument, "the change names no setting");
  const auto topics = list_topic_definitions();
  if (!topics.ok()) return topics.error();
  wire::DescribeSettingsRequest request = request_for(change);
  const auto cluster = metadata({});
  if (!cluster.ok()) return cluster.error();
  ExpectedLoss sum{.may_hide_topics = cluster->may_hide_topics};
  for (const TopicDefinition& topic : *topics) {
    if (topic.name == wire::kGroupsTopic) continue;
    if (topic.hides_settings) {
      sum.unknown_partitions += topic.partitions;
    } else {
      request.items.push_back({topic.name});
    }
  }
  auto plans = plan_settings(request);
  if (!plans.ok()) return plans;
  std::erase_if(*plans,
                [](const auto& plan) { return !plan.topic.empty() && plan.loss.is_none(); });
  for (const SettingsPlan& plan : *plans) {
    sum.records += plan.loss.records;
    sum.bytes += plan.loss.bytes;
    sum.unknown_partitions += plan.loss.unknown_partitions;
    sum.starts_compaction |= plan.loss.starts_compaction;
    sum.ends_tiering |= plan.loss.ends_tiering;
    sum.waits_for_jobs |= plan.loss.waits_for_jobs;
    sum.may_delete_jobs |= plan.loss.may_delete_jobs;
  }
  plans->front().loss = sum;
  return plans;
}

Result<void> AdminCore::alter_defaults(const DefaultsChange& change) {
  if (change.set.empty() && change.unset.empty()) return {};
  const auto items = ask_settings(request_for(change));
  if (!items.ok()) return items.error();
  const auto done = body_of<wire::DoneAnswer>(port_.ask_any(
      wire::change_of_defaults(items->front()), timeouts_.request_ms, timeouts_.request_ms));
  if (!done.ok()) return done.error();
  port_.require_catalog(done->catalog_index);
  wait_for_brokers(port_, done->catalog_index, timeouts_.request_ms);
  return {};
}

}  // namespace strandlog::client

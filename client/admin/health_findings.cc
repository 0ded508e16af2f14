#include "client/admin/health_findings.h"

#include <algorithm>

namespace strandlog::client {
namespace {

bool is_in_step(const ReplicaDescription& replica) { return replica.state == "in_sync"; }

bool has_full_disk(const Statuses& statuses, int32_t broker) {
  const auto status = statuses.find(broker);
  if (status == statuses.end() || !status->second.ok()) return false;
  const auto is_full = status->second->counters.find("disk_full");
  return is_full != status->second->counters.end() && is_full->second > 0;
}

size_t min_in_sync_of(const TopicDescription& topic, const Statuses& statuses) {
  std::vector<HealthFacts::Broker> brokers;
  for (const auto& [broker, status] : statuses) {
    if (status.ok()) brokers.emplace_back().status = HealthFacts::Status{{}, status->counters};
  }
  return strandlog::min_in_sync_of(topic.name, topic.settings, brokers);
}

}  // namespace

HealthFacts facts_of(const HealthFindings& findings, HealthScope scope) {
  const bool is_narrow = findings.in_danger.broker || scope == HealthScope::kReplication;
  HealthFacts facts;
  for (const auto& broker : findings.cluster.brokers) {
    if (findings.in_danger.broker && broker.is_retired) continue;  // no stop has to wait for it
    facts.brokers.push_back({broker.broker, broker.address, broker.alive, std::nullopt});
    const auto asked = findings.statuses.find(broker.broker);
    if (asked == findings.statuses.end()) continue;
    const auto& status = asked->second;
    if (status.ok()) {
      HealthFacts::Status reported{status->state, status->counters};
      for (const auto& [name, cause, runbook] : status->conditions) {
        // A limit makes no stop less safe, and raising it may take a restart.
        if (is_narrow && runbook.ends_with("#a-limit-is-reached")) continue;
        // Nor does the placement in racks, or a late expiry.
        if (is_narrow && (name.ends_with("-in-one-rack") || name == "append-time-ahead")) continue;
        // Nor do replicas that no partition uses.
        if (is_narrow && name == "replicas-unknown") continue;
        // Nor does a disagreement about retention, which a rolling restart may be about to end.
        if (is_narrow && (name == "retention-differs" || name == "retention-unknown")) continue;
        // Neither do an application's failing jobs, or another cluster.
        if (is_narrow && (name.starts_with("queue-") || name.starts_with("link-"))) continue;
        reported.conditions.push_back({name, cause, runbook});
      }
      facts.brokers.back().status = std::move(reported);
    } else {
      facts.brokers.back().status =
          strandlog::Error{strandlog::Code::kUnreachable, status.error().text};
    }
  }
  facts.has_controller = findings.cluster.catalog_leader != 0;
  facts.partitions = findings.partitions;
  facts.catalog = findings.catalog;
  facts.unlisted = findings.unlisted;
  facts.without_majority = findings.in_danger.partitions;
  facts.broker_to_stop = findings.in_danger.broker.value_or(0);
  return facts;
}

bool is_under_replicated(const PartitionDescription& partition) {
  const auto& all = partition.replicas;
  const auto in_service = static_cast<size_t>(std::ranges::count_if(all, is_in_step));
  return strandlog::is_under_replicated(in_service, all.size(), all.size() + partition.missing);
}

void PartitionCounts::add(const TopicDescription& topic, const Statuses& statuses) {
  const size_t min_in_sync = min_in_sync_of(topic, statuses);
  for (const auto& partition : topic.partitions) {
    ++total;
    if (topic.name == "__groups") ++internal;
    if (!partition.leader) ++leaderless;
    if (is_under_replicated(partition)) ++under_replicated;
    const auto& all = partition.replicas;
    note_replicas(topic.name, static_cast<uint32_t>(partition.partition),
                  static_cast<size_t>(std::ranges::count_if(all, is_in_step)), all.size(),
                  min_in_sync);
  }
}

void InDanger::add(const TopicDescription& topic, int32_t without, const Statuses& statuses) {
  const size_t min_in_sync = min_in_sync_of(topic, statuses);
  for (const auto& partition : topic.partitions) {
    const auto& all = partition.replicas;
    const auto left = std::count_if(all.begin(), all.end(), [&](const auto& replica) {
      return replica.broker != without && is_in_step(replica) &&
             !has_full_disk(statuses, replica.broker);
    });
    const auto own = std::ranges::find(all, without, &ReplicaDescription::broker);
    if (own == all.end()) continue;
    const bool keeps_majority = static_cast<size_t>(left) > all.size() / 2;
    const bool loses_minimum =
        is_in_step(*own) && static_cast<size_t>(left) < std::min(min_in_sync, all.size());
    if (keeps_majority && !loses_minimum) continue;
    partitions.push_back(topic.name + "/" + std::to_string(partition.partition));
    counts_min_in_sync |= keeps_majority;
  }
}

}  // namespace strandlog::client

#include "client/admin/health_survey.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "base/mutant.h"
#include "base/version.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

using DescribedTopics = std::vector<TopicDescription>;

constexpr int kMostSilentAsked = 3;
constexpr int kCatchUpChecks = 10;
constexpr int64_t kCatchUpPauseMs = 300;

Statuses statuses_of_brokers(HealthSource& source, const ClusterDescription& cluster) {
  Statuses statuses;
  int silent = 0;
  for (const auto& broker : cluster.brokers) {
    if (broker.alive || ++silent <= kMostSilentAsked)
      statuses.emplace(broker.broker, source.broker_status(broker));
  }
  return statuses;
}

template <class Visit>
void for_each_replica(DescribedTopics& topics, const Visit& visit) {
  for (auto& topic : topics) {
    for (auto& partition : topic.partitions) {
      for (auto& replica : partition.replicas) visit(partition, replica);
    }
  }
}

/// With the catalog.
Result<DescribedTopics> describe_everything(HealthSource& source) {
  auto described = source.describe_topics();
  if (!described.ok()) return described;
  DescribedTopics topics = std::move(*described);
  if (auto catalog = source.describe_catalog(); catalog.ok()) topics.push_back(std::move(*catalog));
  return topics;
}

uint64_t commit_index_of(const PartitionDescription& partition) {
  std::vector<uint64_t> matches(partition.replicas.size());
  std::ranges::transform(partition.replicas, matches.begin(), &ReplicaDescription::match);
  std::ranges::sort(matches, std::greater());
  return matches.at(matches.size() / 2);
}

// A replica that is in sync may have fallen behind a moment ago, by more than it can soon make up.
// Writes would wait for it. So it counts only once it has what was committed at the first check.
Result<InDanger> check_stop(HealthSource& source, const HealthFindings& findings,
                            DescribedTopics topics, int32_t broker) {
  const auto in_danger = [&] {
    InDanger found{broker, {}};
    for (const auto& topic : topics) found.add(topic, broker, findings.statuses);
    return found;
  };
  std::map<uint64_t, uint64_t> targets;  // by replica
  for (int checks = 1;; ++checks) {
    InDanger found = in_danger();
    if (!found.partitions.empty() || is_mutant(Mutant::kHeardMeansInSync)) return found;
    for_each_replica(topics, [&](const auto& partition, auto& replica) {
      if (replica.broker != broker &&
          replica.match <
              targets.try_emplace(replica.uid, commit_index_of(partition)).first->second)
        replica.state = "behind";
    });
    found = in_danger();
    if (found.partitions.empty() || checks == kCatchUpChecks) return found;
    source.pause(kCatchUpPauseMs);
    auto again = describe_everything(source);
    if (!again.ok()) return again.error();
    topics = std::move(*again);
  }
}

}  // namespace

Result<HealthFindings> survey_health(HealthSource& source, std::optional<int32_t> if_stop) {
  HealthFindings findings;
  auto cluster = source.describe_cluster();
  if (!cluster.ok()) return cluster.error();
  if (cluster->may_hide_topics)
    return public_error(strandlog::Code::kDenied,
                        "a health check must see all topics, and this user has no describe "
                        "permission on topic \"*\"");
  findings.cluster = std::move(*cluster);
  findings.statuses = statuses_of_brokers(source, findings.cluster);
  for (const auto& [broker, status] : findings.statuses) {
    if (!status.ok() && status.error().code == Code::kDenied) return status.error();
  }
  findings.in_danger.broker = if_stop;
  if (findings.cluster.catalog_leader == 0) {
    findings.unlisted = "listing all topics requires a controller";
    return findings;
  }
  auto topics = describe_everything(source);
  if (!topics.ok()) {
    findings.unlisted = topics.error().text;
    return findings;
  }
  for (const auto& topic : *topics)
    (topic.name == "__catalog" ? findings.catalog : findings.partitions)
        .add(topic, findings.statuses);
  if (if_stop) {
    auto in_danger = check_stop(source, findings, std::move(*topics), *if_stop);
    if (!in_danger.ok()) return in_danger.error();
    findings.in_danger = std::move(*in_danger);
  }
  return findings;
}

Result<ClusterHealth> Admin::health(HealthScope scope) {
  AdminHealthSource source(*this, nullptr);  // only the check of a stop pauses
  const auto findings = survey_health(source, std::nullopt);
  if (!findings.ok()) return findings.error();
  const HealthVerdict verdict = judge_health(facts_of(*findings, scope));
  return ClusterHealth{verdict.state == HealthState::kHealthy,
                       verdict.state != HealthState::kUnavailable, verdict.reasons,
                       verdict.survivable_failures};
}

}  // namespace strandlog::client

// Health: from what a cluster says about itself to a verdict with reasons.
#include "tools/cli/admin/health.h"

#include <algorithm>

namespace strandlog::tools {
namespace {

/// Less than a broker keeps free for itself unless told otherwise: it takes no records any more, or
/// soon will not.
constexpr uint64_t kLittleSpace = 64u << 20;

bool is_in_step(const client::ReplicaDescription& replica) {
  return replica.state == "in_sync" || replica.state == "behind";
}

void worsen(Health& health, Exit to, std::string reason) {
  if (health.exit != Exit::kUnavailable) health.exit = to;
  health.reasons.push_back(std::move(reason));
}

std::string broker_text(const client::BrokerDescription& broker) {
  return "broker " + std::to_string(broker.broker) + " at " + broker.address;
}

uint64_t counter(const client::BrokerStatus& status, const std::string& name, uint64_t otherwise) {
  const auto found = status.counters.find(name);
  return found == status.counters.end() ? otherwise : found->second;
}

bool judge_disk(Health& health, const std::string& who, const client::BrokerStatus& status) {
  const uint64_t free = counter(status, "disk_free_bytes", UINT64_MAX);
  const std::string left = free == UINT64_MAX ? "" : " (" + human_bytes(free) + " free)";
  if (counter(status, "disk_full", 0) > 0) {
    worsen(health, Exit::kDegraded, who + " rejects writes: its disk is full" + left);
    return true;
  }
  if (free < kLittleSpace)
    worsen(health, Exit::kDegraded, who + " is almost out of disk space" + left);
  return free < kLittleSpace;
}

/// Adds what one living broker says; true when its disk is full.
bool judge_broker(Health& health, const client::BrokerDescription& broker,
                  const client::Result<client::BrokerStatus>& status) {
  const std::string who = broker_text(broker);
  if (!status.ok()) {
    worsen(health, Exit::kDegraded, who + " does not respond: " + status.error().text);
    return false;
  }
  if (const uint64_t faulty = counter(*status, "replicas_faulty", 0); faulty > 0)
    worsen(health, Exit::kDegraded,
           who + " has " + std::to_string(faulty) + " replicas out of service: corrupt data");
  if (const uint64_t damaged = counter(*status, "replicas_damaged", 0); damaged > 0)
    worsen(health, Exit::kDegraded,
           who + " has " + std::to_string(damaged) +
               " replicas with corrupt entries: the broker repairs them if another replica has "
               "those entries; see docs/OPERATIONS.md");
  if (const uint64_t skew_ms = counter(*status, "clock_skew_ms", 0); skew_ms > 0)
    worsen(health, Exit::kDegraded,
           who + " has clock skew: its clock differs from the other brokers' by " +
               std::to_string(skew_ms / 1000) + " s");
  if (counter(*status, "replicas_held_as_copies", 0) > 0 ||
      counter(*status, "stopped_at_unsupported_entry", 0) > 0)
    worsen(health, Exit::kDegraded, who + " is not ready: " + status->state);
  return judge_disk(health, who, *status);
}

void judge_partitions(Health& health, const PartitionCounts& counts) {
  const std::string of = " of " + std::to_string(counts.total) + " partitions ";
  if (counts.under_replicated > 0)
    worsen(health, Exit::kDegraded,
           std::to_string(counts.under_replicated) + of + "are under-replicated");
  if (counts.leaderless > 0)
    worsen(health, Exit::kUnavailable, std::to_string(counts.leaderless) + of + "have no leader");
}

void judge_danger(Health& health, const InDanger& danger) {
  constexpr size_t kMostNamed = 10;
  if (danger.partitions.empty()) return;
  std::string named;
  for (size_t i = 0; i < danger.partitions.size() && i < kMostNamed; ++i)
    named += " " + danger.partitions[i];
  if (danger.partitions.size() > kMostNamed) named += " …";
  worsen(health, Exit::kDegraded,
         "without broker " + std::to_string(*danger.broker) + ", " +
             counted(danger.partitions.size(), "partition") + " would have no majority:" + named);
}

}  // namespace

void PartitionCounts::add(const client::TopicDescription& topic) {
  for (const auto& partition : topic.partitions) {
    ++total;
    if (!partition.leader) ++leaderless;
    const auto& all = partition.replicas;
    if (partition.missing > 0 || !std::all_of(all.begin(), all.end(), is_in_step))
      ++under_replicated;
  }
}

void InDanger::add(const client::TopicDescription& topic, int32_t without) {
  for (const auto& partition : topic.partitions) {
    const auto& all = partition.replicas;
    const auto left = std::count_if(all.begin(), all.end(), [&](const auto& replica) {
      return replica.broker != without && is_in_step(replica);
    });
    const bool has_one = std::any_of(
        all.begin(), all.end(), [&](const auto& replica) { return replica.broker == without; });
    if (has_one && static_cast<size_t>(left) < all.size() / 2 + 1)
      partitions.push_back(topic.name + "/" + std::to_string(partition.partition));
  }
}

std::string Health::state() const {
  return exit == Exit::kDone ? "healthy" : exit == Exit::kDegraded ? "degraded" : "unavailable";
}

Health judge(const HealthFindings& findings) {
  Health health;
  uint64_t alive = 0;
  Json full = Json::array();
  for (const auto& broker : findings.cluster.brokers) {
    alive += broker.alive ? 1 : 0;
    const auto status = findings.statuses.find(broker.broker);
    const bool is_asked = status != findings.statuses.end();
    if (!broker.alive) {
      const bool runs = is_asked && status->second.ok();
      worsen(health, Exit::kDegraded,
             broker_text(broker) + " is unreachable" +
                 (runs ? ", but its process is running: " + status->second->state : ""));
    }
    if (!broker.alive || !is_asked) continue;
    if (judge_broker(health, broker, status->second)) full.push_back(broker.broker);
  }
  judge_partitions(health, findings.partitions);
  if (findings.catalog.under_replicated > 0)
    worsen(health, Exit::kDegraded, "the catalog is under-replicated");
  judge_danger(health, findings.in_danger);
  if (!findings.unlisted.empty())
    worsen(health, Exit::kUnavailable, "cannot list the topics: " + findings.unlisted);
  if (findings.cluster.catalog_leader == 0)
    worsen(
        health, Exit::kUnavailable,
        "there is no controller (the catalog has no leader): topics cannot be changed; "
        "start the unreachable brokers, or see `strandlog restore plan` if their disks are lost");
  health.document = {{"state", health.state()},
                     {"cluster", findings.cluster.cluster},
                     {"brokers", findings.cluster.brokers.size()},
                     {"brokers_alive", alive},
                     {"disk_full", std::move(full)},
                     {"partitions", findings.partitions.total},
                     {"leaderless", findings.partitions.leaderless},
                     {"under_replicated", findings.partitions.under_replicated},
                     {"catalog_leader", findings.cluster.catalog_leader},
                     {"reasons", health.reasons}};
  if (findings.in_danger.broker)
    health.document["without_majority"] = findings.in_danger.partitions;
  return health;
}

Health unavailable(const std::string& reason) {
  Health health;
  worsen(health, Exit::kUnavailable, reason);
  health.document = {{"state", health.state()}, {"reasons", health.reasons}};
  return health;
}

}  // namespace strandlog::tools

// The table of conditions: lasting faults of a broker. Each row gives a fault its events, a reason
// in `health`, a metric and a runbook. The names are a contract.
#pragma once

#include "base/conditions/condition.h"

namespace strandlog {

inline constexpr ConditionKind kConditionKinds[] = {
    {"transaction-limit", "HEALTH.md#a-limit-is-reached",
     "A partition refuses transactions, because it holds too many open or aborted ones", 60'000},
    {"archive-failing", "reference/backups.md#alerts", "Uploads to the archive fail"},
    {"archive-not-found", "ARCHIVES.md#the-archive-is-not-found",
     "The broker does not find the cluster's archive at its archive.url", 1000},
    {"backup-failing", "reference/backups.md#alerts", "Restore points fail or are overdue"},
    {"broker-id-conflict", "TROUBLESHOOTING.md#two-brokers-have-the-same-id",
     "Two processes run with one broker ID", 3000},
    {"budget-deleting", "TROUBLESHOOTING.md#a-broker-exceeds-its-disk-budget",
     "The disk budget has deleted records in the last 5 minutes"},
    {"budget-exceeded", "TROUBLESHOOTING.md#a-broker-exceeds-its-disk-budget",
     "The broker is above its disk budget, and waits for the balancer"},
    {"catalog-row-malformed", "HEALTH.md#a-row-of-the-catalog-is-malformed",
     "The catalog has state of a backup, queue or link that the broker cannot decode"},
    {"certificate-expiring", "HEALTH.md#a-certificate-expires",
     "A certificate expires soon, or has expired"},
    {"clock-skew", "TROUBLESHOOTING.md#a-clock-is-wrong",
     "The clock differs from the other brokers' clocks"},
    {"compaction-failing", "TROUBLESHOOTING.md#compaction-fails",
     "Compaction of a partition has failed three times in a row"},
    {"compaction-without-room", "TROUBLESHOOTING.md#compaction-fails",
     "Compaction lacks disk space"},
    {"connections-refused", "HEALTH.md#a-limit-is-reached",
     "The broker refuses connections because of a limit", 30'000},
    {"dead-letters-failing", "QUEUES.md#alerts", "A queue cannot write to its dead-letter topic",
     10'000, 10'000},
    {"directory-copied", "TROUBLESHOOTING.md#a-data-directory-was-copied",
     "Replicas of a copied data directory do not vote yet"},
    {"disk-almost-full", "TROUBLESHOOTING.md#a-disk-is-full", "The disk has less than 64 MiB free"},
    {"disk-full", "TROUBLESHOOTING.md#a-disk-is-full", "The broker rejects writes"},
    {"disk-slow", "TROUBLESHOOTING.md#a-disk-stalls",
     "The disk has stalled in the last 20 seconds"},
    {"group-limit", "HEALTH.md#a-limit-is-reached",
     "A consumer group is refused because of its size", 60'000},
    {"internal-replicas-missing", "HEALTH.md#a-replica-is-out-of-sync",
     "The cluster has grown, and its internal logs do not have three replicas yet"},
    {"kafka-address-unusable", "HEALTH.md#a-broker-has-no-usable-kafka-address",
     "Kafka clients cannot reach a broker, because its address is missing or is another broker's",
     30'000},
    {"link-failing", "reference/links.md#a-link-fails",
     "A link has not been able to read its source or store its copy for 15 seconds", 3000},
    {"link-needs-verification", "reference/links.md#a-copy-needs-verification",
     "A copy may have missed tombstones, or has failed a verification", 3000},
    {"link-records-missed", "reference/links.md#records-were-missed",
     "In the last 5 minutes, a source has deleted records before they were copied", 300'000},
    {"link-source-written", "reference/links.md#the-source-got-late-writes",
     "A source has taken records after its link was promoted", 3000},
    {"link-stopped", "reference/links.md#a-topic-has-stopped",
     "A linked topic was deleted, recreated or truncated at its source, or cannot be stored", 3000},
    {"oauth-keys-missing", "HEALTH.md#oauth-keys-are-missing-or-stale",
     "The broker has no OAuth key, and refuses every token"},
    {"oauth-keys-stale", "HEALTH.md#oauth-keys-are-missing-or-stale",
     "The OAuth keys could not be read for 30 seconds", 2000, 30'000},
    {"partition-limit", "HEALTH.md#a-limit-is-reached",
     "New partitions have been refused for a minute", 300'000, 60'000},
    {"peer-link-broken", "HEALTH.md#a-link-between-brokers-is-broken",
     "The broker cannot reach a broker that others reach", 500},
    {"queue-holds-retention", "QUEUES.md#alerts",
     "Unfinished jobs keep records for more than twice their retention", 300'000},
    {"queue-jobs-dropped", "QUEUES.md#alerts", "Unfinished jobs were deleted in the last 5 minutes",
     300'000},
    {"queue-jobs-dying", "QUEUES.md#alerts",
     "Jobs that no worker rejected have died in the last minute, in large numbers or without a "
     "dead-letter topic; or a job was too large for its letter",
     60'000},
    {"queue-stalled", "QUEUES.md#alerts", "A queue has not reached its later jobs for 30 seconds",
     5000, 30'000},
    {"recovery-unfinished", "HEALTH.md#a-forced-recovery-does-not-finish",
     "A forced recovery has not brought back the catalog's or the groups' state for 5 seconds",
     1000, 5000},
    {"remote-objects-corrupt", "reference/tiered-storage.md#monitoring",
     "Objects of a tiered partition are missing or corrupt"},
    {"remote-reads-failing", "reference/tiered-storage.md#monitoring",
     "Downloads from the archive have failed for 30 seconds", 30'000, 30'000},
    {"replicas-corrupt", "TROUBLESHOOTING.md#a-file-is-corrupt", "Replicas have corrupt entries"},
    {"replicas-faulty", "TROUBLESHOOTING.md#a-file-is-corrupt", "Replicas are out of service"},
    {"replicas-without-room", "TROUBLESHOOTING.md#a-new-replica-does-not-fit",
     "No broker has room for a new replica"},
    {"restore-incomplete", "HEALTH.md#a-restore-was-cancelled",
     "A cancelled restore has left a topic that nobody can read", 1000},
    {"restore-running", "BACKUPS.md", "A restore from a backup is running"},
    {"retention-held", "HEALTH.md#retention-is-held",
     "A topic keeps its records, because a forced recovery may have brought back an old config",
     1000},
    {"schema-registry-failing", "HEALTH.md#the-schema-registry-cannot-be-read",
     "Downloads of schemas have failed for 30 seconds", 1000, 30'000},
    {"security-files-refused", "HEALTH.md#a-certificate-expires",
     "The broker cannot use its changed key or certificate files"},
    {"snapshot-failing", "HEALTH.md#an-internal-log-keeps-growing",
     "An internal log could not take a snapshot for a minute", 30'000, 60'000},
    {"tiering-failing", "reference/tiered-storage.md#monitoring",
     "Partitions cannot move their records to the archive"},
    {"transactional-ids-full", "HEALTH.md#a-limit-is-reached",
     "New transactional IDs are refused, because all stored ones are in use", 60'000},
    {"unsupported-entry", "UPGRADING.md#a-broker-is-too-old",
     "The broker is too old for a committed entry"},
};

/// Declared only: the call stops the compiler.
const ConditionKind& condition_is_not_in_the_table();

consteval const ConditionKind& condition_kind(std::string_view name) {
  for (const ConditionKind& kind : kConditionKinds) {
    if (kind.name == name) return kind;
  }
  return condition_is_not_in_the_table();
}

}  // namespace strandlog

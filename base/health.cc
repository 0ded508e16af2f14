#include "base/health.h"

#include <algorithm>

#include "base/broker_phase.h"
#include "base/decimal.h"
#include "base/mutant.h"
#include "base/quantity_text.h"

namespace strandlog {
namespace {

/// Less than a broker keeps free for itself unless told otherwise: it takes no records any more, or
/// soon will not.
constexpr uint64_t kLittleSpace = 64u << 20;

void worsen(HealthVerdict& health, HealthState to, std::string reason) {
  if (health.state != HealthState::kUnavailable) health.state = to;
  health.reasons.push_back(std::move(reason));
}

std::string broker_text(const HealthFacts::Broker& broker) {
  return "broker " + std::to_string(broker.id) + " at " + broker.address;
}

uint64_t counter(const HealthFacts::Status& status, const std::string& name, uint64_t otherwise) {
  const auto found = status.counters.find(name);
  return found == status.counters.end() ? otherwise : found->second;
}

/// Collects the conditions whose counters are above 0.
class CounterRules {
 public:
  explicit CounterRules(const HealthFacts::Status& status) : status_(status) {}

  std::vector<Condition> apply() && {
    check_replicas();
    check_security();
    check_archive();
    check_disk();
    return std::move(found_);
  }

 private:
  uint64_t count(const char* name) const { return counter(status_, name, 0); }
  void add(const ConditionKind& kind, const std::string& cause) {
    found_.push_back(Condition::of(kind, cause));
  }

  void check_replicas() {
    if (const uint64_t faulty = count("replicas_faulty"))
      add(condition_kind("replicas-faulty"),
          "has " + std::to_string(faulty) + " replicas out of service: corrupt data");
    if (const uint64_t damaged = count("replicas_damaged"))
      add(condition_kind("replicas-corrupt"),
          "has " + std::to_string(damaged) +
              " replicas with corrupt entries: the broker repairs them if another replica has "
              "those entries");
    if (const uint64_t skew_ms = count("clock_skew_ms"))
      add(condition_kind("clock-skew"),
          "has clock skew: its clock differs from the other brokers' by " +
              std::to_string(skew_ms / 1000) + " s");
    if (const uint64_t waiting = count("partitions_without_room"))
      add(condition_kind("replicas-without-room"),
          "reports that no broker has room for a new replica of " + counted(waiting, "partition") +
              ": see the move-without-room events");
    if (const uint64_t logs = count("internal_logs_to_grow"))
      add(condition_kind("internal-replicas-missing"),
          "is adding replicas to " + counted(logs, "internal log"));
    if (count("replicas_held_as_copies") > 0)
      add(condition_kind("directory-copied"), "is not ready: " + status_.state);
    if (count("stopped_at_unsupported_entry") > 0)
      add(condition_kind("unsupported-entry"), "is not ready: " + status_.state);
  }

  void check_security() {
    if (const uint64_t stage = count("tls_certificate_expiring"))
      add(condition_kind("certificate-expiring"),
          std::string("has a certificate in its chain that ") +
              (stage > 1 ? "expired" : "expires") + " on " +
              utc_text(static_cast<int64_t>(count("tls_certificate_expiry_seconds"))));
    if (count("security_files_refused") > 0)
      add(condition_kind("security-files-refused"),
          "cannot use its changed security files, and would not restart: see its log");
    if (count("oauth_keys_missing") > 0)
      add(condition_kind("oauth-keys-missing"),
          "has no OAuth keys, and refuses every token: see its log");
  }

  void check_archive() {
    if (const uint64_t failing = count("archive_failing_partitions"))
      add(condition_kind("archive-failing"),
          "cannot archive " + counted(failing, "partition") + ": see the archive-failed events");
    if (const uint64_t failing = count("tiered_failing_partitions"))
      add(condition_kind("tiering-failing"),
          "cannot tier " + counted(failing, "partition") + ": see the tiering-failed events");
    if (const uint64_t damaged = count("tiered_corrupt_partitions"))
      add(condition_kind("remote-objects-corrupt"), "has found missing or corrupt objects of " +
                                                        counted(damaged, "partition") +
                                                        ": see the remote-object-corrupt events");
    if (count("backup_failing") > 0)
      add(condition_kind("backup-failing"),
          "reports that backups fail or are overdue: see `strandlog backup status`");
    if (count("backup_restore_running") > 0)
      add(condition_kind("restore-running"),
          "reports that a restore is running: see `strandlog backup status`");
  }

  void check_disk() {
    if (const uint64_t stalls = count("disk_stalls_recent"))
      add(condition_kind("disk-slow"),
          "has a slow disk: " + counted(stalls, "stall") + " exceeded disk.stall");
    if (count("budget_deletions_recent") > 0)
      add(condition_kind("budget-deleting"),
          "has deleted records for disk.budget in the last 5 minutes: see the budget-deleted "
          "events");
    if (const uint64_t over = count("disk_over_budget_bytes"))
      add(condition_kind("budget-exceeded"), "exceeds its disk.budget by " + human_bytes(over) +
                                                 ", and waits for the balancer to move replicas");
    if (const uint64_t waiting = count("compactions_without_room"))
      add(condition_kind("compaction-without-room"),
          "cannot compact " + counted(waiting, "partition") +
              " for lack of disk space: see the compaction-failed events");
    if (const uint64_t failing = count("compactions_failing"))
      add(condition_kind("compaction-failing"),
          "cannot compact " + counted(failing, "partition") + ": see the compaction-failed events");
    const uint64_t free = counter(status_, "disk_free_bytes", UINT64_MAX);
    const std::string left = free == UINT64_MAX ? "" : " (" + human_bytes(free) + " free)";
    if (count("disk_full") > 0) {
      add(condition_kind("disk-full"), "rejects writes: its disk is full" + left);
    } else if (free < kLittleSpace) {
      add(condition_kind("disk-almost-full"), "is almost out of disk space" + left);
    }
  }

  const HealthFacts::Status& status_;
  std::vector<Condition> found_;
};

/// Adds what one living broker says; true when its disk is full.
bool judge_broker(HealthVerdict& health, const HealthFacts::Broker& broker,
                  const Result<HealthFacts::Status>& status) {
  const std::string who = broker_text(broker);
  if (!status.ok()) {
    worsen(health, HealthState::kDegraded, who + " does not respond: " + status.error().text);
    return false;
  }
  if (phase_of_state(status->state) == BrokerPhase::kStarting &&
      !is_mutant(Mutant::kHeardMeansInSync))
    worsen(health, HealthState::kDegraded, who + " is not ready: " + status->state);
  bool is_full = false;
  for (const Condition& condition : conditions_in(*status)) {
    std::string reason = who;
    reason.append(" ").append(condition.cause).append(" [").append(condition.runbook).append("]");
    worsen(health, HealthState::kDegraded, std::move(reason));
    is_full |= condition.name == "disk-full" || condition.name == "disk-almost-full";
  }
  return is_full;
}

void judge_partitions(HealthVerdict& health, const HealthFacts::Partitions& counts) {
  const std::string of = " of " + std::to_string(counts.total) + " partitions ";
  const std::string internal = counts.internal == 0
                                   ? ""
                                   : " (the total includes " + std::to_string(counts.internal) +
                                         " of the internal topic __groups)";
  if (counts.under_replicated > 0)
    worsen(health, HealthState::kDegraded,
           std::to_string(counts.under_replicated) + of + "are under-replicated" + internal);
  if (counts.leaderless > 0)
    worsen(health, HealthState::kUnavailable,
           std::to_string(counts.leaderless) + of + "have no leader" + internal);
}

std::string what_runs_at(const HealthFacts& facts, const HealthFacts::Broker& unreachable) {
  for (const HealthFacts::Broker& other : facts.brokers) {
    if (other.is_alive && other.address == unreachable.address)
      return ", and broker " + std::to_string(other.id) + " has its address now";
  }
  const auto& status = unreachable.status;
  return status && status->ok() ? ", but its process is running: " + (*status)->state : "";
}

void judge_danger(HealthVerdict& health, const HealthFacts& facts) {
  constexpr size_t kMostNamed = 10;
  if (facts.without_majority.empty()) return;
  std::string named;
  for (size_t i = 0; i < facts.without_majority.size() && i < kMostNamed; ++i)
    named += " " + facts.without_majority[i];
  if (facts.without_majority.size() > kMostNamed) named += " …";
  worsen(health, HealthState::kDegraded,
         "without broker " + std::to_string(facts.broker_to_stop) + ", " +
             counted(facts.without_majority.size(), "partition") +
             " would have no majority:" + named);
}

}  // namespace

std::vector<Condition> conditions_in(const HealthFacts::Status& status) {
  std::vector<Condition> all = CounterRules(status).apply();
  for (const Condition& reported : status.conditions) {
    if (std::ranges::count(all, reported.name, &Condition::name) == 0) all.push_back(reported);
  }
  return all;
}

void HealthFacts::Partitions::note_replicas(const std::string& topic, uint32_t partition,
                                            size_t in_sync, size_t listed, size_t min_in_sync) {
  const size_t needed = std::max(listed / 2 + 1, std::min(min_in_sync, listed));
  const uint64_t spare = in_sync - std::min(in_sync, needed);
  if (survivable_failures && *survivable_failures <= spare) return;
  survivable_failures = spare;
  weakest = topic + "/" + std::to_string(partition);
}

size_t min_in_sync_of(const std::string& topic, const std::map<std::string, std::string>& settings,
                      const std::vector<HealthFacts::Broker>& brokers) {
  if (const auto own = settings.find("min.insync.replicas"); own != settings.end())
    return parse_decimal<size_t>(own->second).value_or(0);
  if (topic == "__catalog" || topic == "__groups") return 0;
  size_t highest = 0;
  for (const HealthFacts::Broker& broker : brokers) {
    if (broker.status && broker.status->ok())
      highest =
          std::max<size_t>(highest, counter(**broker.status, "default_min_insync_replicas", 0));
  }
  return highest;
}

HealthVerdict judge_health(const HealthFacts& facts) {
  HealthVerdict health;
  if (facts.has_controller && facts.unlisted.empty()) {
    const HealthFacts::Partitions& weaker =
        facts.partitions.survivable_failures.value_or(UINT64_MAX) <
                facts.catalog.survivable_failures.value_or(UINT64_MAX)
            ? facts.partitions
            : facts.catalog;
    health.survivable_failures = weaker.survivable_failures.value_or(0);
    health.weakest_partition = weaker.weakest;
  }
  for (const HealthFacts::Broker& broker : facts.brokers) {
    if (broker.is_alive) {
      ++health.brokers_alive;
      if (broker.status && judge_broker(health, broker, *broker.status))
        health.disk_full.push_back(broker.id);
      continue;
    }
    worsen(health, HealthState::kDegraded,
           broker_text(broker) + " is unreachable" + what_runs_at(facts, broker));
  }
  judge_partitions(health, facts.partitions);
  if (facts.catalog.under_replicated > 0) {
    worsen(health, HealthState::kDegraded, "the catalog is under-replicated");
  }
  judge_danger(health, facts);
  if (!facts.unlisted.empty()) {
    worsen(health, HealthState::kUnavailable, "cannot list the topics: " + facts.unlisted);
  }
  if (!facts.has_controller) {
    worsen(health, HealthState::kUnavailable,
           "there is no controller (the catalog has no leader): topics cannot be changed; "
           "start the unreachable brokers, or see `strandlog restore plan` if their disks are lost "
           "(docs/runbooks/recovery.md)");
  }
  return health;
}

}  // namespace strandlog

// The metric families, and where their values come from.
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "base/printable.h"
#include "base/version.h"
#include "broker/http/cluster_reader.h"
#include "broker/http/metric_writer.h"
#include "broker/http/monitoring.h"

namespace strandlog::http {
namespace {

constexpr std::chrono::milliseconds kOwnStatusTimeout{3000};
// A scrape does not wait longer for another broker.
constexpr std::chrono::milliseconds kLagTimeout{400};
// Series with a topic or a group in their labels. The smaller ones are summed under kOther.
constexpr size_t kMaxTopicSeries = 100;
constexpr size_t kMaxLagSeries = 200;
constexpr const char* kOther = "__other";

struct StatusMetric {
  const char* counter;  ///< in `strandlog status`
  const char* name;
  const char* help;
};

constexpr StatusMetric kStatusMetrics[] = {
    {"produce_bytes_total", "produce_bytes_total",
     "Bytes of record batches that producers have appended on this broker."},
    {"produce_records_total", "produce_records_total",
     "Records that producers have appended on this broker."},
    {"produce_batches_total", "produce_batches_total",
     "Record batches that producers have appended on this broker."},
    {"produce_batches_repeated_total", "produce_duplicate_batches_total",
     "Batches that idempotent producers sent again, and that were not appended twice."},
    {"fetch_bytes_total", "fetch_bytes_total",
     "Bytes of records that this broker has sent to consumers."},
    {"pending_fetches", "pending_fetches", "Fetch requests that wait for records."},
    {"fetch_held_bytes", "fetch_held_bytes",
     "Bytes held for fetch responses that wait for a disk read."},
    {"requests_malformed_total", "requests_malformed_total",
     "Native requests that could not be decoded."},
    {"answers_dropped_total", "responses_dropped_total",
     "Native responses that were dropped because the client did not read."},
    {"uncommitted_bytes", "uncommitted_bytes",
     "Bytes appended by leaders on this broker that wait for a majority."},
    {"deferred_bytes", "deferred_bytes",
     "Bytes of appends that wait for room in the group commit."},
    {"appends_dropped_total", "appends_dropped_total",
     "Appends from leaders that were dropped because too many were waiting."},
    {"appends_refused_total", "appends_refused_total",
     "Appends from leaders that were refused for lack of disk space."},
    {"peer_messages_dropped_total", "peer_messages_dropped_total",
     "Messages to other brokers that were dropped because the link was full."},
    {"peer_messages_refused_total", "peer_messages_refused_total",
     "Messages from other brokers that were refused."},
    {"peer_messages_malformed_total", "peer_messages_malformed_total",
     "Messages on the peer port that could not be decoded."},
    {"elections_won_total", "elections_won_total",
     "Raft elections that replicas on this broker have won."},
    {"replicas", "replicas", "Replicas on this broker, including that of the catalog."},
    {"replicas_leading", "leaders", "Partitions that this broker leads, including the catalog."},
    {"replicas_faulty", "replicas_offline", "Replicas on this broker that are out of service."},
    {"replicas_damaged", "replicas_corrupt",
     "Replicas on this broker that are in service and have corrupt entries."},
    {"replica_moves", "replica_moves", "Replica moves and rebuilds in progress in the cluster."},
    {"restore_sent_bytes_total", "rebuild_sent_bytes_total",
     "Bytes that this broker has sent for rebuilds and moves."},
    {"mends_total", "repairs_total", "Corrupt entries that were repaired from another replica."},
    {"disk_logs_bytes", "disk_logs_bytes", "Bytes of all logs on this broker."},
    {"disk_capacity_bytes", "disk_capacity_bytes",
     "Bytes that the logs on this broker can have: the smaller of its disk and its disk.budget."},
    {"disk_reserved_bytes", "disk_reserved_bytes",
     "Bytes reserved on this broker for moves, rebuilds and compaction."},
    {"partitions_without_room", "partitions_without_room",
     "Partitions that need a new replica for which no broker has room. Only the controller "
     "counts."},
    {"disk_over_budget_bytes", "disk_over_budget_bytes",
     "Bytes above disk.budget that wait for the balancer, instead of being deleted."},
    {"trims_total", "trims_total",
     "Times that retention or a request has moved the start of a log."},
    {"compaction_steps_total", "compaction_steps_total",
     "Steps of compaction that this broker has finished."},
    {"compactions_without_room", "compactions_without_room",
     "Partitions led here whose compaction waits for disk space."},
    {"compactions_total", "compactions_total", "Compaction passes that this broker has finished."},
    {"compaction_failures_total", "compaction_failures_total", "Compaction passes that failed."},
    {"compaction_read_bytes_total", "compaction_read_bytes_total",
     "Bytes that compaction has read."},
    {"compaction_written_bytes_total", "compaction_written_bytes_total",
     "Bytes of live records that compaction has copied."},
    {"compaction_removed_records_total", "compaction_removed_records_total",
     "Superseded records and expired tombstones that compaction has removed."},
    {"transactions_committed_total", "transactions_committed_total",
     "Transactions that this coordinator has committed."},
    {"transactions_aborted_total", "transactions_aborted_total",
     "Transactions that this coordinator has aborted."},
    {"transactions_open", "transactions_open",
     "Transactions of this coordinator that are open or wait for their markers."},
    {"transaction_oldest_age_seconds", "transaction_oldest_age_seconds",
     "Age of the oldest of those transactions."},
    {"journal_rounds_total", "group_commits_total",
     "Group commits. Each is one write to the journal and one flush."},
    {"journal_round_bytes_total", "journal_written_bytes_total", "Bytes written to the journal."},
    {"journal_bytes", "journal_bytes", "Size of the journal files."},
    {"unsegmented_bytes", "unsegmented_bytes",
     "Bytes in the journal that are not in segments yet."},
    {"segment_bytes_written_total", "segment_written_bytes_total", "Bytes written to segments."},
    {"direct_bytes_written_total", "direct_written_bytes_total",
     "Bytes of large appends that bypassed the journal."},
    {"checkpoints_total", "checkpoints_total", "Checkpoints of the journal."},
    {"tail_cache_bytes", "tail_cache_bytes", "Size of the cache of recent entries."},
    {"disk_reads_total", "disk_reads_total", "Reads from segments."},
    {"disk_free_bytes", "disk_free_bytes", "Free space on the data directory's file system."},
    {"disk_full", "disk_full", "1 while the broker rejects writes because its disk is full."},
    {"disk_stalls_total", "disk_stalls_total", "Times that the disk took longer than disk.stall."},
    {"native_connections", "native_connections", "Open connections on the client port."},
    {"kafka_connections", "kafka_connections", "Open connections on the Kafka port."},
    {"http_connections", "http_connections", "Open connections on the HTTP port."},
    {"connections_closed_at_limit_total", "connections_closed_at_limit_total",
     "Connections on the client and peer ports that were closed at a limit."},
    {"kafka_connections_refused_total", "kafka_connections_refused_total",
     "Kafka connections that were refused because of max.connections."},
    {"kafka_connections_dropped_total", "kafka_connections_dropped_total",
     "Kafka connections that were closed after an error or a timeout."},
    {"kafka_buffered_bytes", "kafka_buffered_bytes",
     "Bytes of Kafka requests and responses in memory."},
    {"logins_failed_total", "logins_failed_total",
     "Failed attempts to authenticate, on all ports."},
    {"requests_denied_total", "requests_denied_total", "Operations that ACLs did not permit."},
    {"requests_throttled_total", "requests_throttled_total",
     "Requests that took their user over a byte rate quota."},
    {"connections_over_quota_total", "connections_over_quota_total",
     "Refusals because of a user's connection quota."},
    {"kafka_anonymous_logins_total", "kafka_anonymous_logins_total",
     "Kafka connections without a login, with security.mode=prepare."},
    {"tls_handshakes_failed_total", "tls_handshakes_failed_total",
     "Failed TLS handshakes on the Kafka port."},
    {"tls_certificate_expiry_seconds", "tls_certificate_expiry_seconds",
     "When the broker's certificate expires, in seconds since 1970; 0 without security."},
    {"log_lines_dropped_total", "log_lines_dropped_total",
     "Log lines that were dropped because stderr was too slow."},
    {"feature_level", "feature_level", "The cluster's feature level."},
};

void add_status(MetricWriter& out, std::map<std::string, uint64_t> counters) {
  for (const auto& [counter, name, help] : kStatusMetrics) out.add(name, help, counters[counter]);
  out.add("clock_skew_seconds",
          "How far this broker's clock is from the cluster's, if that exceeds clock.max.skew.",
          static_cast<double>(counters["clock_skew_ms"]) / 1000);
  constexpr std::string_view kPrefix = "events_", kSuffix = "_total";
  for (const auto& [name, count] : counters) {
    if (!name.starts_with(kPrefix)) continue;
    std::string event = name.substr(kPrefix.size(), name.size() - kPrefix.size() - kSuffix.size());
    std::ranges::replace(event, '_', '-');
    out.add("events_total", "Events since the broker started, by name.", count, {{"event", event}});
  }
}

void add_durations(MetricWriter& out, Metrics& metrics) {
  for (const auto& [key, requests] : metrics.requests) {
    const MetricWriter::Labels labels = {{"protocol", std::string(key.first)},
                                         {"request", std::string(key.second)}};
    out.add("requests_total", "Requests that have ended, by protocol and type.",
            requests.duration_us.count(), labels);
    out.add("request_duration_seconds",
            "Time from a request to its response. A fetch includes its wait for records.",
            requests.duration_us, labels);
    if (key.first != "native") continue;
    out.add("request_failures_total", "Native requests that failed as a whole, by type.",
            requests.failures, labels);
  }
  out.add("flush_duration_seconds", "Time to write and flush one group commit.",
          metrics.histograms["journal_write_us"]);
}

void add_cluster(MetricWriter& out, const BrokerSurvey& survey, std::atomic<bool>& was_ready) {
  const auto& [facts, found] = survey;
  out.add("info", "Always 1. The labels describe the broker.", 1.0,
          {{"broker", std::to_string(facts.broker.value)},
           {"rack", facts.rack},
           {"version", kVersion}});
  out.add("ready", "1 while /health/ready succeeds.",
          why_not_ready(survey, was_ready).empty() ? 1.0 : 0.0);
  out.add("controller", "1 on the broker that is the controller.", facts.is_controller ? 1.0 : 0.0);
  out.add("balancing_paused", "1 while balancing is paused.",
          facts.is_balancing_paused ? 1.0 : 0.0);
  out.add("brokers", "Brokers in the cluster.", facts.brokers);
  out.add("brokers_reachable", "Brokers that this broker can reach, including itself.",
          facts.reachable_brokers);
  out.add("topics", "Topics in the cluster.", facts.topics);
  out.add("partitions", "Partitions in the cluster.", facts.partitions);
  out.add("offline_partitions", "Partitions of the cluster whose leader this broker cannot reach.",
          found.offline);
  out.add("under_replicated_partitions",
          "Partitions led by this broker with a replica that is missing, lost or unreachable.",
          found.under_replicated);
  out.add("replicas_lagging", "Replicas on this broker that are catching up.", found.lagging);
  out.add("replicas_rebuilding", "Replicas that this broker has lost and is rebuilding.",
          found.rebuilding);
  out.add("rebuild_size_bytes", "Size of the partitions that this broker is copying to others.",
          found.move_bytes);
  out.add("rebuild_remaining_bytes", "Bytes that this broker still has to copy to others.",
          found.move_bytes_left);
  out.add("log_bytes", "Size of all replicas on this broker.", found.log_bytes);
}

/// Keeps the `limit` largest values, and adds the others to the key `other`.
template <class Key>
std::map<Key, uint64_t> limited(const std::map<Key, uint64_t>& values, size_t limit,
                                const Key& other) {
  std::vector<std::pair<Key, uint64_t>> ranked(values.begin(), values.end());
  std::ranges::stable_sort(ranked, std::greater(), &std::pair<Key, uint64_t>::second);
  std::map<Key, uint64_t> kept;
  for (size_t i = 0; i < ranked.size(); ++i)
    kept[i < limit ? ranked[i].first : other] += ranked[i].second;
  return kept;
}

void add_topic_sizes(MetricWriter& out, const broker::PartitionSurvey& found) {
  for (const auto& [topic, bytes] :
       limited<std::string>(found.topic_bytes, kMaxTopicSeries, kOther)) {
    out.add("topic_bytes", "Size of the topic's partitions that this broker leads.", bytes,
            {{"topic", topic}});
  }
}

void add_lag(MetricWriter& out, Gateway& gateway, const BrokerSurvey& survey) {
  std::map<uint32_t, BrokerId> coordinated;
  for (const uint32_t partition : survey.partitions.coordinated)
    coordinated[partition] = survey.facts.broker;
  bool is_complete = true;
  auto read = ClusterReader(gateway, kLagTimeout).groups(coordinated, is_complete);
  is_complete = is_complete && read.ok();
  const auto groups = read.ok() ? std::move(*read) : std::vector<GroupDetails>();
  using GroupTopic = std::pair<std::string, std::string>;
  std::map<GroupTopic, uint64_t> lags;
  uint64_t members = 0;
  for (const GroupDetails& group : groups) {
    members += group.state.members.size();
    const std::string name = printable(group.state.name);  // two names must not become one series
    for (const auto& position : group.positions) {
      lags[{name, position.topic}] += position.lag;
      is_complete = is_complete && position.end;
    }
  }
  out.add("groups", "Consumer groups that this broker coordinates.", uint64_t{groups.size()});
  out.add("group_members", "Members of those groups.", members);
  out.add("group_lag_complete", "0 if a broker did not respond, so that some lag is missing.",
          is_complete ? 1.0 : 0.0);
  for (const auto& [key, lag] : limited<GroupTopic>(lags, kMaxLagSeries, {kOther, kOther})) {
    out.add("group_lag_records", "Records of the topic after the group's committed offsets.", lag,
            {{"group", key.first}, {"topic", key.second}});
  }
}

void add_process(MetricWriter& out) {
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  out.add("cpu_seconds_total", "User and system CPU time of the broker.",
          seconds(usage.ru_utime) + seconds(usage.ru_stime));
  uint64_t pages = 0, resident_pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> resident_pages;
  out.add("resident_memory_bytes", "Resident memory of the broker.",
          resident_pages * static_cast<uint64_t>(getpagesize()));
}

}  // namespace

Result<std::string> metrics_page(Gateway& gateway, std::atomic<bool>& was_ready) {
  ASSIGN(const BrokerSurvey survey, survey_broker(gateway));
  Metrics metrics;
  TRY(gateway.inspect([&](const broker::Inspector& inspector) { metrics = inspector.metrics(); }));
  ASSIGN(auto status, ClusterReader(gateway, kOwnStatusTimeout)
                          .call<wire::StatusAnswer>({}, wire::StatusRequest{}));
  MetricWriter out;
  add_cluster(out, survey, was_ready);
  add_durations(out, metrics);
  add_status(out, std::move(status.counters));
  add_topic_sizes(out, survey.partitions);
  add_lag(out, gateway, survey);
  add_process(out);
  return out.text();
}

}  // namespace strandlog::http

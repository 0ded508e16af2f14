// The one table of a broker's counters: their names in `strandlog status` and in /metrics.
#pragma once

#include <string_view>

namespace strandlog::broker {

struct StatusMetric {
  const char* counter;  ///< in `strandlog status`
  const char* name;
  const char* help;
};

inline constexpr StatusMetric kStatusMetrics[] = {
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
    {"queue_deliveries_total", "queue_deliveries_total",
     "Records that this broker has handed to the workers of queues."},
    {"queue_dead_letters_total", "queue_dead_letters_total",
     "Dead letters that this broker has written."},
    {"queue_dropped_records_total", "queue_dropped_records_total",
     "Offsets that were deleted before a queue had finished them."},
    {"queue_stalled_partitions", "queue_stalled_partitions",
     "Partitions in which a limit or the archive keeps a queue from its later records."},
    {"queue_window_records", "queue_window_records",
     "Unfinished records that queues track in memory."},
    {"queue_cache_bytes", "queue_cache_bytes", "Bytes of records that queues keep in memory."},
    {"archive_uploads_total", "archive_uploads_total",
     "Objects with entries that this broker has uploaded."},
    {"archive_sent_bytes_total", "archive_sent_bytes_total",
     "Bytes of entries in uploads, including failed ones."},
    {"archive_backlog_bytes", "archive_backlog_bytes",
     "Estimated bytes that this broker leads and has not uploaded."},
    {"archive_failing_partitions", "archive_failing_partitions",
     "Partitions whose last upload failed."},
    {"archive_gap_offsets_total", "archive_gap_offsets_total",
     "Offsets that retention deleted while they waited for their upload."},
    {"archive_foreign_pins", "archive_foreign_pins",
     "On the controller: pins with which other clusters keep objects from expiring."},
    {"tiered_cache_bytes", "tiered_cache_bytes", "Memory for reads from the archive."},
    {"tiered_downloaded_bytes_total", "tiered_downloaded_bytes_total",
     "Bytes downloaded for readers."},
    {"tiered_read_errors_total", "tiered_read_errors_total", "Failed downloads for readers."},
    {"tiered_failing_partitions", "tiered_failing_partitions",
     "Tiered partitions that keep local or expired records because of an error."},
    {"tiered_corrupt_partitions", "tiered_corrupt_partitions",
     "Tiered partitions in which the scrub has found a missing or corrupt object."},
    {"backup_age_seconds", "backup_age_seconds",
     "On the controller: the age of the newest restore point."},
    {"backup_failing", "backup_failing",
     "1 on the controller if restore points fail or are overdue."},
    {"backup_last_pause_us", "backup_last_pause_seconds",
     "How long the last restore point held the commits of transactions here."},
    {"backup_restore_running", "backup_restore_running", "1 on the controller during a restore."},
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
    {"compactions_failing", "compactions_failing",
     "Partitions led by this broker whose last three compaction passes have failed."},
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
    {"transactional_ids_max", "transactional_ids_max",
     "The most transactional IDs in a partition of __groups that this broker leads. The limit is "
     "max.transactional.ids."},
    {"transactional_ids_evicted_total", "transactional_ids_evicted_total",
     "Idle transactional IDs that were dropped early to make room for new ones."},
    {"group_members_max", "group_members_max",
     "Members of the largest group that this broker coordinates. The limit is group.max.size."},
    {"group_topics_max", "group_topics_max",
     "Topics of the largest subscription in those groups. The limit is group.max.topics."},
    {"group_metadata_max_bytes", "group_metadata_max_bytes",
     "Size of the subscriptions in the largest classic group. The limit is "
     "group.max.metadata.bytes."},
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
    {"direct_write_threshold_bytes", "direct_write_threshold_bytes",
     "Size from which a partition's appends bypass the journal."},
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
    {"kafka_lost_ranges_skipped_total", "kafka_lost_ranges_skipped_total",
     "Ranges of lost records that Kafka consumers have skipped without an error."},
    {"logins_failed_total", "logins_failed_total",
     "Failed attempts to authenticate, on all ports."},
    {"requests_denied_total", "requests_denied_total", "Operations that ACLs did not permit."},
    {"requests_throttled_total", "requests_throttled_total",
     "Requests that exceeded a byte rate quota."},
    {"connections_over_quota_total", "connections_over_quota_total",
     "Refusals because of a user's connection quota."},
    {"kafka_anonymous_logins_total", "kafka_anonymous_logins_total",
     "Kafka connections without a login, with security.mode=prepare."},
    {"tls_handshakes_failed_total", "tls_handshakes_failed_total",
     "Failed TLS handshakes on the Kafka port."},
    {"tls_certificate_expiry_seconds", "tls_certificate_expiry_seconds",
     "When the first certificate in the broker's chains expires, in seconds since 1970; 0 without "
     "security."},
    {"tls_certificate_expiring", "tls_certificate_expiring",
     "1 if that certificate has less than 14 days and a sixth of its lifetime left; 2 if it has "
     "expired."},
    {"security_files_refused", "security_files_refused",
     "Changed key and certificate files that the broker cannot use."},
    {"oauth_keys_missing", "oauth_keys_missing",
     "1 if OAuth is on, but the broker has no key of the provider and refuses every token."},
    {"oauth_keys_age_seconds", "oauth_keys_age_seconds",
     "Time since the broker last read the provider's keys."},
    {"log_lines_dropped_total", "log_lines_dropped_total",
     "Log lines that were dropped because stderr was too slow."},
    {"feature_level", "feature_level", "The cluster's feature level."},
};

/// Those that /metrics leaves out, or shows in another form.
inline constexpr const char* kStatusOnlyCounters[] = {
    "budget_deletions_recent",      "catalog_entries_replayed", "clock_skew_ms",
    "disk_reclaimable_bytes",       "disk_stalls_recent",       "fetch_requests_total",
    "idle_files_closed_total",      "kafka_requests_total",     "produce_requests_total",
    "replicas_held_as_copies",      "requests_failed_total",    "requests_total",
    "stopped_at_unsupported_entry", "loop_busy_us_total",       "internal_logs_to_grow",
    "default_min_insync_replicas"};

/// Declared only: the call stops the compiler.
const char* counter_is_in_neither_table();

/// Returns `name`, and does not compile unless one of the tables has it.
consteval const char* counter_name(const char* name) {
  for (const StatusMetric& metric : kStatusMetrics) {
    if (std::string_view(metric.counter) == name) return name;
  }
  for (const std::string_view counter : kStatusOnlyCounters) {
    if (counter == name) return name;
  }
  return counter_is_in_neither_table();
}

/// StatusAnswer::histograms.
constexpr const char* kProduceHistogram = "produce_us";
constexpr const char* kFetchHistogram = "fetch_us";
constexpr const char* kJournalWriteHistogram = "journal_write_us";

}  // namespace strandlog::broker

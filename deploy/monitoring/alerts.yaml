# Prometheus alerting rules. The scrape job must have "strandlog" in its name. Two clusters must differ
# in one of the labels cluster, namespace and job.
groups:
  - name: strandlog
    rules:
      - alert: StrandlogBrokerUnreachable
        expr: max by (cluster, namespace, job) (strandlog_brokers) > max by (cluster, namespace, job) (strandlog_brokers_reachable)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "A broker is unreachable"
          description: "Start it. After replace.after, its replicas are rebuilt on other brokers."

      - alert: StrandlogCondition
        expr: strandlog_condition == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has the condition {{ $labels.condition }}"
          description: "Run strandlog health for the cause, and see {{ $labels.runbook }}."

      - alert: StrandlogScrapeFailing
        expr: up{job=~".*strandlog.*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          description: "Check that the broker runs, that listen.http is set, and that the scrape's login is valid."

      - alert: StrandlogUnderReplicatedPartitions
        expr: sum by (cluster, namespace, job) (strandlog_under_replicated_partitions) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions are under-replicated"
          description: "Do not stop another broker. `strandlog health` gives the reason."

      - alert: StrandlogOfflinePartitions
        expr: min by (cluster, namespace, job) (strandlog_offline_partitions and strandlog_partitions > 0) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have no leader"
          description: "Start the stopped brokers. If their disks are lost, see `strandlog restore plan`."

      - alert: StrandlogNoController
        expr: sum by (cluster, namespace, job) (strandlog_controller) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The cluster has no controller"
          description: "Topics cannot change and replicas are not rebuilt. Start the stopped brokers."

      - alert: StrandlogBrokerNotReady
        expr: strandlog_ready == 0 unless strandlog_replicas_rebuilding > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "/health/ready on that broker gives the reason."

      - alert: StrandlogRebuildStalled
        expr: strandlog_rebuild_remaining_bytes > 0 and rate(strandlog_rebuild_sent_bytes_total[5m]) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A rebuild from {{ $labels.instance }} makes no progress"
          description: "See `strandlog restore status`."

      - alert: StrandlogDiskFull
        expr: strandlog_disk_full == 1
        for: 0s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} rejects writes because its disk is full"
          description: "Free space, lower retention, or set disk.budget."

      - alert: StrandlogDiskFillingUp
        expr: predict_linear(strandlog_disk_free_bytes[1h], 4 * 3600) < 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within four hours"
          description: "Lower retention, or add a broker."

      - alert: StrandlogSlowFlushes
        expr: histogram_quantile(0.99, rate(strandlog_flush_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Flushes on {{ $labels.instance }} take over 250 ms"
          description: "The disk is overloaded or failing. Every write waits for a flush."

      - alert: StrandlogCorruptReplicas
        expr: strandlog_replicas_corrupt + strandlog_replicas_offline > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has corrupt replicas that it has not repaired"
          description: "See `strandlog events`."

      - alert: StrandlogClockSkew
        expr: strandlog_clock_skew_seconds > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} is wrong by {{ $value }} s"
          description: "Check its time synchronization."

      - alert: StrandlogCertificateExpiring
        expr: (strandlog_tls_certificate_expiry_seconds > 0) - time() < 30 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The certificate of {{ $labels.instance }} has less than 30 days left"
          description: "Run `strandlog security renew`, and copy the folders to the brokers."

      - alert: StrandlogLoginsFailing
        expr: increase(strandlog_logins_failed_total[5m]) > 10
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Logins on {{ $labels.instance }} keep failing"
          description: "The login-failed events in `strandlog events` have the address and the reason."

      - alert: StrandlogCompactionFailing
        expr: increase(strandlog_compaction_failures_total[30m]) > 2
        labels:
          severity: warning
        annotations:
          summary: "Compaction keeps failing on {{ $labels.instance }}"
          description: "The compaction-failed events in `strandlog events` have the partition and the reason."

      - alert: StrandlogTransactionStuck
        expr: strandlog_transaction_oldest_age_seconds > 1200
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A transaction on {{ $labels.instance }} has been open for {{ $value }} s"
          description: "It holds back consumers. Run `strandlog txn list --open`."

      - alert: StrandlogGroupLagGrowing
        expr: strandlog_group_lag_records > 10000 and deriv(strandlog_group_lag_records[10m]) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} is falling behind on {{ $labels.topic }}"
          description: "Add consumers, or find out why they are slow."

      - alert: StrandlogQueueJobTooOld
        expr: max by (cluster, namespace, job, queue) (strandlog_queue_oldest_age_seconds) > 900
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Queue {{ $labels.queue }} has a job that is {{ $value }} s old"
          description: "Run `strandlog queue describe`. Add workers, or find the one that is stuck."

      # The oldest age misses these jobs, because the leader has not read them.
      - alert: StrandlogQueueStalled
        expr: strandlog_queue_stalled_partitions > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A queue on {{ $labels.instance }} cannot reach its later jobs"
          description: "`strandlog health` names the queue, and `strandlog queue jobs` shows what it waits for."

      # A busy queue can have dying jobs at every scrape, but then its count of dead ones changes.
      - alert: StrandlogDeadLettersFailing
        expr: strandlog_queue_records{state="dying"} > 0 and ignoring (state) changes(strandlog_queue_records{state="dead"}[5m]) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot write the dead letters of queue {{ $labels.queue }}"
          description: "The dead-letter-failed events in `strandlog events` have the topic and the reason."

      - alert: StrandlogQueueRecordsDropped
        expr: increase(strandlog_queue_dropped_records_total[30m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has deleted jobs that a queue had not finished"
          description: "The queue-records-dropped events in `strandlog events` name the queue. Raise the limit that deleted them, or add workers."

      # The controller knows backup.interval, so it decides what is overdue. The maximum outlasts a change of controller.
      - alert: StrandlogBackupFailing
        expr: max by (cluster, namespace, job) (strandlog_backup_failing) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "Backups are failing or overdue"
          description: "`strandlog backup status` shows the newest restore point and the reason."

      - alert: StrandlogArchiveUploadsFailing
        expr: strandlog_archive_failing_partitions > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot upload {{ $value }} partitions to the archive"
          description: "The archive-failed events in `strandlog events` have the reason. Check the bucket and the credentials."

      - alert: StrandlogArchiveGap
        expr: increase(strandlog_archive_gap_offsets_total[30m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has deleted records that no backup has"
          description: "The archive-gap events in `strandlog events` have the offsets. Fix the uploads, or raise retention."

      - alert: StrandlogTieringFailing
        expr: strandlog_tiered_failing_partitions > 0 or increase(strandlog_tiered_read_errors_total[2m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot move records to the archive, or read them from there"
          description: "The tiering-failed and remote-read-failed events in `strandlog events` have the reason."

      - alert: StrandlogRemoteObjectCorrupt
        expr: strandlog_tiered_corrupt_partitions > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has found tiered records that are missing or corrupt"
          description: "The remote-object-corrupt events in `strandlog events` name the objects. Restore them in the bucket."

      # Unlike the lag in offsets, this also grows while the source is unreachable.
      - alert: StrandlogLinkLagging
        expr: max by (cluster, namespace, job, link) (strandlog_link_lag_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Link {{ $labels.link }} is {{ $value }} s behind its source"
          description: "A failover would lose the records of that time. Run `strandlog link status`."

      # This condition can clear before StrandlogCondition fires.
      - alert: StrandlogLinkRecordsMissed
        expr: max_over_time(strandlog_condition{condition="link-records-missed"}[30m]) == 1
        labels:
          severity: critical
        annotations:
          summary: "A source has deleted records before {{ $labels.instance }} copied them"
          description: "The link-offsets-missed events in `strandlog events` have the offsets. Raise the source's retention."

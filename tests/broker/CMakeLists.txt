strandlog_test(broker_test
  SOURCES
    api/admin_test.cc
    api/native_listener_test.cc
    api/readiness_test.cc
    backup/archive_expiry_test.cc
    state/followed_access_test.cc
    state/state_kinds_test.cc
    balance/plans_test.cc
    catalog/access_tables_test.cc
    catalog/catalog_moves_test.cc
    catalog/catalog_tables_test.cc
    catalog/catalog_test.cc
    catalog/leader_epochs_test.cc
    catalog/leaders_test.cc
    catalog/link_tables_test.cc
    catalog/state_tables_test.cc
    cluster/group_changes_test.cc
    cluster/leader_transfers_test.cc
    compaction/compaction_pace_test.cc
    common/broker_settings_test.cc
    catalog/lifetimes_test.cc
    common/cluster_clock_test.cc
    common/expiry_clock_test.cc
    common/conditions_test.cc
    common/coroutines_test.cc
    common/events_test.cc
    common/internal_client_test.cc
    common/kafka_errors_test.cc
    common/memory_budget_test.cc
    common/sweep_test.cc
    common/topic_settings_test.cc
    compaction/cleaner_test.cc
    compaction/key_map_test.cc
    compaction/schedule_test.cc
    keys/key_index_test.cc
    controller/catalog_operations_test.cc
    controller/confirmed_reads_test.cc
    controller/control_plane_test.cc
    controller/placement_test.cc
    controller/reassignment_test.cc
    controller/absence_test.cc
    controller/reconciler_test.cc
    controller/refusals_test.cc
    controller/topic_changes_test.cc
    coordinator/classic_group_test.cc
    coordinator/consumer_protocol_test.cc
    coordinator/group_expiry_test.cc
    coordinator/group_instances_test.cc
    coordinator/group_plan_test.cc
    coordinator/group_storage_test.cc
    coordinator/group_table_test.cc
    coordinator/groups_test.cc
    coordinator/large_group_test.cc
    coordinator/transaction_rules_test.cc
    coordinator/offset_records_test.cc
    daemon/heap_trimmer_test.cc
    ${PROJECT_SOURCE_DIR}/broker/daemon/heap_trimmer.cc
    kafka/fetch_session_test.cc
    kafka/implicit_session_test.cc
    kafka/late_requests_test.cc
    kafka/served_batches_test.cc
    kafka/served_holes_test.cc
    link/copy_test.cc
    link/link_rules_test.cc
    partition/batch_scan_test.cc
    partition/disk_budget_test.cc
    partition/fence_test.cc
    partition/fetch_test.cc
    partition/list_offsets_test.cc
    partition/produce_test.cc
    partition/retention_test.cc
    partition/record_counts_test.cc
    partition/time_lookups_test.cc
    partition/trim_request_test.cc
    repair/gap_filler_test.cc
    repair/scrub_test.cc
    replication/backlog_test.cc
    replication/commit_list_sender_test.cc
    replication/disk_patience_test.cc
    replication/log_start_test.cc
    replication/membership_test.cc
    replication/peers_test.cc
    replication/raft_wire_test.cc
    replication/replica_sweep_test.cc
    replication/replicas_test.cc
    replication/restore_pace_test.cc
    replication/trim_gate_test.cc
    security/authorizer_test.cc
    security/login_limiter_test.cc
    security/quotas_test.cc
    space/space_account_test.cc
    tiering/tier_plan_test.cc
    view/router_test.cc
    coordinator/queue_group_test.cc
    queue/delivery_state_test.cc
    queue/delivery_window_test.cc
    queue/job_identity_test.cc
    queue/not_before_test.cc
    queue/paged_jobs_test.cc
    queue/queue_members_test.cc
    queue/schedule_test.cc
  DEPS strandlog_broker fake_disk)
set_source_files_properties(state/state_kinds_test.cc PROPERTIES
  COMPILE_DEFINITIONS STRANDLOG_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
strandlog_batch_by_folder(broker_test "coordinator queue" "balance catalog cluster controller"
  "compaction partition repair replication space")

add_executable(balance_plan_bench EXCLUDE_FROM_ALL ../bench/balance_plan.cc)
target_link_libraries(balance_plan_bench PRIVATE strandlog_broker)
# In a unity batch, its kMiB would collide with that of the broker's settings.
set_source_files_properties(replication/restore_pace_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

strandlog_test(http_server_test
  SOURCES http_server_test.cc
  DEPS strandlog_http)

strandlog_library(broker
  SOURCES
    api/access_rules.cc
    api/admin.cc
    api/append_queue.cc
    api/change_text.cc
    api/coordinators.cc
    api/describe_access.cc
    api/dispatcher.cc
    api/forwarder.cc
    api/inspector.cc
    api/native_listener.cc
    api/partition_services.cc
    api/peer_gate.cc
    api/peer_listener.cc
    api/topic_configs.cc
    api/scan_queue.cc
    api/transaction_gate.cc
    backup/archive_claim.cc
    backup/archive_pins.cc
    backup/archive_repair.cc
    backup/archive_sweep.cc
    backup/backup_context.cc
    backup/backup_controller.cc
    backup/backups.cc
    backup/catalog_point.cc
    backup/leader_steps.cc
    backup/log_replay.cc
    backup/partition_restores.cc
    backup/point_writer.cc
    backup/remote_objects.cc
    backup/remote_scrub.cc
    backup/restorer.cc
    backup/tier_step.cc
    backup/tiering.cc
    backup/uploader.cc
    balance/cluster_load.cc
    balance/leader_plan.cc
    balance/replica_plan.cc
    catalog/access_tables.cc
    catalog/backup_rows.cc
    catalog/catalog.cc
    catalog/catalog_assignment.cc
    catalog/catalog_deletion.cc
    catalog/catalog_tables.cc
    catalog/dynamic_configs.cc
    catalog/feature_level.cc
    catalog/queue_registry.cc
    cluster/catalog_follower.cc
    cluster/catalog_news.cc
    cluster/catalog_server.cc
    cluster/copy_guard.cc
    cluster/founding.cc
    cluster/group_changes.cc
    cluster/leader_announcer.cc
    cluster/leader_transfers.cc
    cluster/leadership_policy.cc
    cluster/machine_watch.cc
    cluster/replica_lifecycle.cc
    common/address.cc
    common/broker_settings.cc
    common/cluster_clock.cc
    common/conditions.cc
    common/event_reporter.cc
    common/events.cc
    common/internal_client.cc
    common/batch_scan.cc
    common/memory_budget.cc
    common/queue_settings.cc
    common/responder.cc
    common/tier_settings.cc
    common/topic_settings.cc
    compaction/cleaner.cc
    compaction/compactor.cc
    compaction/key_map.cc
    compaction/key_scan.cc
    compaction/part_builder.cc
    compaction/pass.cc
    compaction/schedule.cc
    compaction/step_gate.cc
    controller/access_changes.cc
    controller/balancer.cc
    controller/broker_registry.cc
    controller/catalog_losses.cc
    controller/catalog_operations.cc
    controller/catalog_requests.cc
    controller/catalog_writer.cc
    controller/cluster_services.cc
    controller/config_changes.cc
    controller/confirmed_reads.cc
    controller/control_plane.cc
    controller/controller.cc
    controller/copy_admission.cc
    controller/deleted_topics.cc
    controller/load_survey.cc
    controller/partition_planner.cc
    controller/placement.cc
    controller/reassignment.cc
    controller/reconciler.cc
    controller/refusals.cc
    controller/replica_supervisor.cc
    controller/store_claims.cc
    coordinator/classic_bridge.cc
    coordinator/classic_group.cc
    coordinator/coordinator_logs.cc
    coordinator/expired_groups.cc
    coordinator/group_classic.cc
    coordinator/group_log.cc
    coordinator/group_members.cc
    coordinator/group_plan.cc
    coordinator/group_rows.cc
    coordinator/group_table.cc
    coordinator/groups.cc
    coordinator/marker_writer.cc
    coordinator/offset_records.cc
    coordinator/offset_sweeper.cc
    coordinator/queue_coordinator.cc
    coordinator/queue_group.cc
    coordinator/staged_rows.cc
    coordinator/subscriptions.cc
    coordinator/transaction_coordinator.cc
    coordinator/transaction_rows.cc
    coordinator/transaction_rules.cc
    kafka/access_screen.cc
    kafka/admin/acls_api.cc
    kafka/admin/configs_api.cc
    kafka/admin/quorum_api.cc
    kafka/admin/quotas_api.cc
    kafka/admin/reassignment_api.cc
    kafka/admin/topics_api.cc
    kafka/admin/transaction_admin_api.cc
    kafka/admin/users_api.cc
    kafka/backend.cc
    kafka/cluster_api.cc
    kafka/commits_api.cc
    kafka/connection.cc
    kafka/fetch_api.cc
    kafka/fetch_session.cc
    kafka/framed_stream.cc
    kafka/groups_api.cc
    kafka/late_requests.cc
    kafka/listener.cc
    kafka/login.cc
    kafka/membership_api.cc
    kafka/offsets_api.cc
    kafka/produce_api.cc
    kafka/share/share_admin_api.cc
    kafka/share/share_fetch_api.cc
    kafka/share_sessions.cc
    kafka/topic_ids.cc
    kafka/topics.cc
    kafka/transactions_api.cc
    partition/fence.cc
    partition/fetch.cc
    partition/list_offsets.cc
    partition/produce.cc
    partition/produce_in_sync.cc
    partition/produce_transactions.cc
    partition/record_counts.cc
    partition/remote_cache.cc
    partition/remote_reader.cc
    partition/retention.cc
    partition/time_index.cc
    partition/time_lookups.cc
    queue/dead_letters.cc
    queue/delivery_state.cc
    queue/delivery_window.cc
    queue/queue_fetches.cc
    queue/queue_log.cc
    queue/queue_offsets.cc
    queue/queue_partition.cc
    queue/queue_reader.cc
    queue/queues.cc
    queue/record_cache.cc
    queue/record_chunk.cc
    repair/cut_logs.cc
    repair/mending.cc
    repair/scrub.cc
    replication/backlog.cc
    replication/disk_patience.cc
    replication/log_applier.cc
    replication/log_snapshot.cc
    replication/peers.cc
    replication/raft_wire.cc
    replication/replica_receives.cc
    replication/replica_sends.cc
    replication/replicas.cc
    replication/restore_pace.cc
    security/audit_log.cc
    security/authenticator.cc
    security/authorizer.cc
    security/login_limiter.cc
    security/quotas.cc
    space/room.cc
    space/space_account.cc
    view/log_shortener.cc
    view/partition_locator.cc
    view/peer_health.cc
    view/peer_links.cc
    listeners.cc
    shard.cc
  COLD "^(backup|balance|catalog|cluster|controller|coordinator|repair|security)/|^common/.*settings|^api/topic_configs|^kafka/(a|c|g|login|m|o|q|r|s|t|u)"
  DEPS raft store archive wire kafka_codec security base
  PRIVATE_DEPS PkgConfig::RE2)
target_compile_options(broker_cold PRIVATE ${STRANDLOG_NO_CLEANUPS})

# A unity batch has related folders, because their headers take half of the time. The files that connect
# the handlers share one batch, so a handler's header reaches few others.
set(wiring "^(shard|listeners|partition/retention|api/(admin|append_queue|coordinators|dispatcher|partition_services|peer_|transaction_gate))")
foreach(target broker broker_cold)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cc$")
  foreach(source ${sources})
    get_filename_component(batch ${source} DIRECTORY)
    if(source MATCHES ${wiring} OR (target STREQUAL broker AND batch STREQUAL kafka))
      set(batch wiring)
    elseif(batch MATCHES "^kafka")
      set(batch kafka)
    elseif(target STREQUAL broker_cold)
      string(REGEX REPLACE "^(balance|catalog|cluster|repair)$" controller batch ${batch})
      string(REGEX REPLACE "^(api|backup|common|security)$" coordinator batch ${batch})
    else()
      string(REGEX REPLACE "^(api|compaction|queue)$" partition batch ${batch})
      string(REGEX REPLACE "^(common|replication|space|view)$" wiring batch ${batch})
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${batch})
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
endforeach()

add_subdirectory(http)

add_executable(strandlogd
  daemon/bucket_threads.cc
  daemon/cached_pid.cc
  daemon/daemon_options.cc
  daemon/directory_labels.cc
  daemon/heap_trimmer.cc
  daemon/job_threads.cc
  daemon/kafka_listeners.cc
  daemon/lost_space.cc
  daemon/main.cc
  daemon/password_thread.cc
  daemon/ports.cc
  daemon/runtime_settings.cc
  daemon/security_files.cc
  daemon/security_settings.cc
  daemon/service_manager.cc
  daemon/settings.cc
  daemon/token_keys.cc
  daemon/worker_thread.cc)
# For the order of http and broker, see STRANDLOG_NO_CLEANUPS.
target_link_libraries(strandlogd PRIVATE http broker bucket oauth stream_server PkgConfig::CURL)
target_compile_options(strandlogd PRIVATE ${STRANDLOG_COLDEST})
strandlog_link_first(strandlogd store raft wire base broker)

# Whole clusters in one thread; the shipping code over simulated seams.
add_library(history STATIC history.cc history_figures.cc history_file.cc)
target_link_libraries(history PUBLIC strandlog_flags strandlog_client_core strandlog_base)

add_library(sim STATIC
  aborts.cc
  access_workload.cc
  acknowledged.cc
  bank_workload.cc
  broker.cc
  client.cc
  cluster.cc
  cluster_balance.cc
  cluster_calm.cc
  cluster_clients.cc
  cluster_core.cc
  cluster_deletions.cc
  cluster_health.cc
  cluster_looks.cc
  cluster_space.cc
  cluster_voters.cc
  commit_rule.cc
  config_workload.cc
  disk.cc
  effects.cc
  fiber.cc
  group_history.cc
  injector.cc
  injector_disks.cc
  injector_machines.cc
  injector_network.cc
  journal_holes.cc
  kafka_consumers.cc
  kafka_link.cc
  kafka_workload.cc
  linked_clusters.cc
  logs.cc
  machines.cc
  member.cc
  mutants.cc
  network.cc
  plan.cc
  program.cc
  identity_workload.cc
  job_workload.cc
  key_history.cc
  key_workload.cc
  reminder_workload.cc
  queue_workload.cc
  backup_checker.cc
  tier_workload.cc
  location_faults.cc
  bucket.cc
  restored.cc
  registry.cc
  remembered.cc
  resources.cc
  runtime.cc
  served_shapes.cc
  simulation.cc
  streams.cc
  told.cc
  voters.cc
  watch.cc
  workload.cc)
target_link_libraries(sim PUBLIC strandlog_flags history fake_disk strandlog_tools strandlog_broker
    strandlog_client_core strandlog_store strandlog_raft strandlog_wire strandlog_base)
target_link_libraries(sim PUBLIC fast_malloc)

strandlog_test(history_test SOURCES history_test.cc DEPS history)
strandlog_test(sim_test
  SOURCES
    aborts_test.cc
    access_test.cc
    acknowledged_test.cc
    addresses_test.cc
    ageing_test.cc
    balance_test.cc
    bank_test.cc
    keys_test.cc
    bounds_test.cc
    broker_test.cc
    catalog_test.cc
    commit_rule_test.cc
    compaction_test.cc
    config_test.cc
    coordinator_test.cc
    cpu_limit_test.cc
    damage_test.cc
    deletion_test.cc
    expiry_seeds_test.cc
    effects_test.cc
    ends_test.cc
    feature_levels_test.cc
    full_disk_test.cc
    group_history_test.cc
    health_test.cc
    identity_test.cc
    injector_test.cc
    journal_test.cc
    journal_hole_test.cc
    logs_test.cc
    losses_test.cc
    lost_test.cc
    machine_faults_test.cc
    machines_test.cc
    marks_test.cc
    member_test.cc
    mishaps_test.cc
    network_test.cc
    one_copy_test.cc
    operations_test.cc
    producers_test.cc
    recreated_test.cc
    registry_test.cc
    replacement_test.cc
    resources_test.cc
    room_test.cc
    restoration_test.cc
    short_handed_test.cc
    commit_lists_test.cc
    leader_checks_test.cc
    packed_requests_test.cc
    restart_leaders_test.cc
    topic_lists_test.cc
    short_tails_test.cc
    slow_link_test.cc
    sim_test.cc
    ${CMAKE_SOURCE_DIR}/tools/sim/cpu_limit.cc
    ${CMAKE_SOURCE_DIR}/tools/sim/marks.cc
    space_test.cc
    told_test.cc
    undelete_test.cc
    voters_test.cc
    watch_test.cc
    queue_identity_test.cc
    queue_pages_test.cc
    queue_test.cc
    reminders_test.cc
    backup_test.cc
    tiering_test.cc
    archive_test.cc
    link_test.cc
    link_sources_test.cc
    link_state_test.cc
    link_access_test.cc
    link_owners_test.cc
    link_failover_test.cc
    link_moments_test.cc
    recovered_commits_test.cc
    state_cluster.cc
    state_links_test.cc
    state_model.cc
    state_moves_test.cc
    state_recovery_test.cc
    timers_test.cc
    routed_operations_test.cc
    unattended.cc
    unattended_test.cc
    repairs_disks_test.cc
    repairs_identity_test.cc
    repairs_replicas_test.cc
    repairs_survivor_test.cc
    surviving_disks_test.cc
    unknown_replicas_test.cc
    story.cc  # last, because other files of its unity batch would shadow its constants
  DEPS sim strandlog_stream_server)
target_compile_options(sim_test PRIVATE ${STRANDLOG_BUSY_TEST_CASES})
set_tests_properties(sim_test PROPERTIES LABELS sim COST 800)
# A hundred seeds from the number in seed_base, which stays as it is, so that a seed that fails is
# fixed and not left behind. Sanitizers are about thirty times slower.
file(STRINGS seed_base first)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS seed_base)
if(STRANDLOG_SANITIZE)
  target_compile_definitions(sim_test PRIVATE SIM_SEEDS=1)
  math(EXPR last "${first} + 3")
else()
  target_compile_definitions(sim_test PRIVATE SIM_SEEDS=4)
  math(EXPR last "${first} + 99")
endif()
# It runs at normal priority, because other busy processes on the machine would starve it.
add_test(NAME sim_seeds COMMAND strandlog-sim run --seeds ${first}..${last} --jobs 2)
add_test(NAME sim_usage COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/usage_test.py
  $<TARGET_FILE:strandlog-sim>)
set_tests_properties(sim_test sim_seeds sim_usage PROPERTIES TIMEOUT 4800)
if(STRANDLOG_SANITIZE)
  set_tests_properties(sim_test sim_seeds PROPERTIES TIMEOUT 7200)
endif()
set_tests_properties(sim_seeds PROPERTIES LABELS sim COST 1100)
set_tests_properties(sim_usage PROPERTIES LABELS sim)

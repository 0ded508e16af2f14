strandlog_library(client_core
  SOURCES
    admin.cc
    admin/admin_access.cc
    admin/admin_backups.cc
    admin/admin_links.cc
    admin/admin_balance.cc
    admin/admin_core.cc
    admin/admin_groups.cc
    admin/admin_losses.cc
    admin/admin_operations.cc
    admin/admin_queues.cc
    admin/admin_settings.cc
    admin/admin_transactions.cc
    admin/founding.cc
    admin/health_findings.cc
    admin/health_survey.cc
    admin/log_trim.cc
    admin/restoration.cc
    client.cc
    consumer.cc
    consumer/consumer_core.cc
    consumer/group_commits.cc
    consumer/group_core.cc
    consumer/run_reader.cc
    consumer/start_finder.cc
    consumer/topic_patterns.cc
    consumer_bounds.cc
    consumer_close.cc
    consumer_group.cc
    key_reader.cc
    keys/key_queries.cc
    lookup/coordinator.cc
    lookup/leader_plan.cc
    lookup/offset_lookup.cc
    lookup/record_counts.cc
    lookup/transaction_session.cc
    named_settings.cc
    producer.cc
    producer/accumulator.cc
    producer/partitioner.cc
    producer/producer_answers.cc
    producer/producer_core.cc
    producer/producer_keys.cc
    producer/producer_numbers.cc
    producer/producer_split.cc
    producer/producer_topics.cc
    producer_held.cc
    producer_transactions.cc
    queue/acknowledger.cc
    queue/held_jobs.cc
    queue/queue_watch.cc
    queue_consumer.cc
    replay.cc
    replay/bound_finder.cc
    replay/key_range_reader.cc
    replay/range_reader.cc
    replay/record_copier.cc
    replay/record_counting.cc
    replay/replay_planner.cc
    replay/replay_run.cc
    replay/saved_position.cc
    rpc/any_broker.cc
    rpc/error.cc
    rpc/port.cc
    rpc/request_table.cc
    rpc/router.cc
    rpc/settings.cc
    runtime/core.cc
    runtime/gate.cc
    runtime/key_source.cc
    runtime/runtime.cc
    runtime/thread_runtime.cc
  DEPS strandlog_wire strandlog_base)
set_source_files_properties(runtime/thread_runtime.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # as wire/zmq_transport.cc
set_target_properties(strandlog_client_core PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
target_include_directories(strandlog_client_core PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/include)

# What programs outside use: strandlog::client, here as well as installed.
add_library(strandlog_client SHARED $<TARGET_OBJECTS:strandlog_client_core>)
add_library(strandlog::client ALIAS strandlog_client)
target_link_libraries(strandlog_client PRIVATE strandlog_wire strandlog_base)
target_link_options(strandlog_client PRIVATE -Wl,--as-needed,--no-undefined,--exclude-libs,ALL
  -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
target_compile_features(strandlog_client INTERFACE cxx_std_20)
target_include_directories(strandlog_client INTERFACE
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
# Structs go by value and grow: a minor version is another library to the loader.
set_target_properties(strandlog_client PROPERTIES OUTPUT_NAME strandlog EXPORT_NAME client
  VERSION ${STRANDLOG_SOVERSION}.${PROJECT_VERSION_PATCH} SOVERSION ${STRANDLOG_SOVERSION})
if(STRANDLOG_CLIENT_ONLY OR NOT PROJECT_IS_TOP_LEVEL)
  # A parent's installed programs need it. Otherwise cmake/install.cmake has the rules.
  install(TARGETS strandlog_client LIBRARY COMPONENT libstrandlog NAMELINK_SKIP)
endif()

strandlog_library(client SHAREABLE
  SOURCES
    accumulator.cc
    admin.cc
    admin_core.cc
    admin_groups.cc
    admin_losses.cc
    admin_operations.cc
    any_broker.cc
    client.cc
    consumer.cc
    consumer_core.cc
    consumer_group.cc
    coordinator.cc
    core.cc
    error.cc
    founding.cc
    group_commits.cc
    group_core.cc
    leader_plan.cc
    log_trim.cc
    named_settings.cc
    offset_lookup.cc
    partitioner.cc
    port.cc
    producer.cc
    producer_answers.cc
    producer_core.cc
    producer_numbers.cc
    producer_split.cc
    request_table.cc
    restoration.cc
    router.cc
    run_reader.cc
    runtime.cc
    settings.cc
    thread_runtime.cc
    topic_patterns.cc
  DEPS wire base)
set_source_files_properties(thread_runtime.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # as wire/zmq_transport.cc
target_include_directories(client PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/include)

# What programs outside use: strandlog::client, here as well as installed.
add_library(strandlog_client SHARED $<TARGET_OBJECTS:client>)
add_library(strandlog::client ALIAS strandlog_client)
target_link_libraries(strandlog_client PRIVATE wire base)
target_link_options(strandlog_client PRIVATE -Wl,--as-needed,--no-undefined,--exclude-libs,ALL)
target_compile_features(strandlog_client INTERFACE cxx_std_20)
target_include_directories(strandlog_client INTERFACE
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
# Structs go by value and grow: a minor version is another library to the loader.
set_target_properties(strandlog_client PROPERTIES OUTPUT_NAME strandlog EXPORT_NAME client
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})

file(GLOB console_files CONFIGURE_DEPENDS console/*)
set(embedded ${PROJECT_BINARY_DIR}/generated/console_files.cc)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DDIRECTORY=${CMAKE_CURRENT_SOURCE_DIR}/console -DOUTPUT=${embedded}
    -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS embed.cmake ${console_files})

strandlog_library(http
  SOURCES
    api_access.cc
    api_actions.cc
    api_cluster.cc
    api_groups.cc
    api_queues.cc
    api_records.cc
    api_search.cc
    api_topics.cc
    body.cc
    browser_guard.cc
    cluster_reader.cc
    gateway.cc
    json.cc
    logins.cc
    metric_writer.cc
    metrics_page.cc
    readiness.cc
    record_reader.cc
    record_search.cc
    routes.cc
    server.cc
    sessions.cc
    ${embedded}
  DEPS strandlog_broker strandlog_http_target strandlog_stream_server
  PRIVATE_DEPS PkgConfig::STRANDLOG_PROMETHEUS)
set_source_files_properties(server.cc ${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

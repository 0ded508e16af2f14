# embed_files(function directory names...): adds a source to `embedded` that defines the function.
function(embed_files function directory)
  set(output ${PROJECT_BINARY_DIR}/generated/${function}.cc)
  list(TRANSFORM ARGN PREPEND ${directory}/ OUTPUT_VARIABLE paths)
  add_custom_command(OUTPUT ${output} VERBATIM
    COMMAND ${CMAKE_COMMAND} -DDIRECTORY=${directory} "-DNAMES=${ARGN}" -DFUNCTION=${function} -DOUTPUT=${output}
            -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
    DEPENDS embed.cmake ${paths})
  set(embedded ${embedded} ${output} PARENT_SCOPE)
endfunction()

set(embedded "")
file(GLOB console_files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/console CONFIGURE_DEPENDS console/*)
embed_files(console_files ${CMAKE_CURRENT_SOURCE_DIR}/console ${console_files})

set(kinds ${PROJECT_SOURCE_DIR}/base/conditions/kinds.h)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${kinds})
file(READ ${kinds} table)
string(REGEX MATCHALL "[A-Za-z_/-]+\\.md" runbooks "${table}")
list(REMOVE_DUPLICATES runbooks)
embed_files(runbook_pages ${PROJECT_SOURCE_DIR}/docs ${runbooks})

strandlog_library(http
  SOURCES
    api_access.cc
    api_actions.cc
    api_backups.cc
    api_links.cc
    api_cluster.cc
    api_groups.cc
    api_queues.cc
    api_records.cc
    api_runbooks.cc
    api_search.cc
    api_settings.cc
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
    shown_record.cc
    ${embedded}
  DEPS strandlog_broker strandlog_decoding strandlog_http_target strandlog_stream_server
  PRIVATE_DEPS PkgConfig::STRANDLOG_PROMETHEUS)
set_source_files_properties(server.cc ${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

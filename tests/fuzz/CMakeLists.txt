# With STRANDLOG_FUZZ and clang: one libFuzzer binary per target, fuzz_<name>. Always: a unit test
# that replays the corpora. make_fuzz_corpus writes the seeds anew when a format changes.
if(NOT TARGET strandlog_wire OR NOT TARGET strandlog_store)
  return()
endif()

# What inputs are made of; not what is tested.
add_library(fuzz_world STATIC damage.cc repairs.cc runs.cc sample_store.cc)
target_link_libraries(fuzz_world PUBLIC strandlog_flags fake_disk strandlog_store)

set(queue_sources delivery_range.cc page_cache.cc paged_jobs.cc paged_jobs_search.cc
  paged_jobs_storing.cc state_loader.cc delivery_state.cc job_page.cc not_before.cc parked_spans.cc queue_update.cc
  schedule.cc)
list(TRANSFORM queue_sources PREPEND ${PROJECT_SOURCE_DIR}/broker/queue/)
set(link_sources copied_entries.cc fetched_batch.cc log_comparison.cc)
list(TRANSFORM link_sources PREPEND ${PROJECT_SOURCE_DIR}/broker/link/)
add_library(fuzz_entries STATIC
  batch.cc codecs.cc entries.cc entry.cc frames.cc journal.cc kafka.cc options.cc segment.cc
  credentials.cc http_target.cc log_state.cc segment_reference.cc side_files.cc store_check.cc text.cc
  archive.cc decoding.cc queue_state.cc ${queue_sources} source.cc ${link_sources}
  key_index.cc ${PROJECT_SOURCE_DIR}/broker/keys/key_head.cc ${PROJECT_SOURCE_DIR}/broker/keys/key_page.cc
  catalog_state.cc ${PROJECT_SOURCE_DIR}/broker/catalog/state_tables.cc
  ${PROJECT_SOURCE_DIR}/broker/catalog/ended_sessions.cc
  ${PROJECT_SOURCE_DIR}/broker/catalog/link_tables.cc
  ${PROJECT_SOURCE_DIR}/broker/catalog/old_link_rows.cc topic_file.cc
  json_filter.cc ${PROJECT_SOURCE_DIR}/tools/cli/records/json_filter.cc
  record_json.cc ${PROJECT_SOURCE_DIR}/tools/cli/records/record_json.cc
  ${PROJECT_SOURCE_DIR}/tools/cli/frame/time_text.cc
  ${PROJECT_SOURCE_DIR}/tools/cli/admin/topic_file.cc ${PROJECT_SOURCE_DIR}/tools/cli/admin/yaml_tree.cc)
target_link_libraries(fuzz_entries PUBLIC strandlog_flags strandlog_wire strandlog_http_target strandlog_kafka_codec
    strandlog_store strandlog_oauth strandlog_stream_server strandlog_bucket strandlog_protobuf strandlog_source fuzz_world
    PkgConfig::STRANDLOG_YAML PkgConfig::STRANDLOG_SIMDJSON)
target_include_directories(fuzz_entries PRIVATE ${PROJECT_SOURCE_DIR}/client/include)
set_source_files_properties(${PROJECT_SOURCE_DIR}/tools/cli/records/record_json.cc PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON)

strandlog_test(fuzz_replay_test
  SOURCES replay_test.cc
  DEPS fuzz_entries)
target_compile_definitions(fuzz_replay_test PRIVATE
  STRANDLOG_FUZZ_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/corpus")

if(TARGET wire_samples)
  add_executable(make_fuzz_corpus EXCLUDE_FROM_ALL make_corpus.cc seeds.cc)
  target_link_libraries(make_fuzz_corpus PRIVATE strandlog_flags strandlog_wire strandlog_kafka_codec wire_samples
    strandlog_archive fuzz_entries)
endif()

if(STRANDLOG_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    message(FATAL_ERROR "STRANDLOG_FUZZ needs clang++ (libFuzzer)")
  endif()
  # Coverage of our own code guides the fuzzer.
  foreach(library strandlog_base strandlog_security strandlog_wire strandlog_http_target strandlog_kafka_codec
    strandlog_store strandlog_oauth strandlog_stream_server strandlog_archive strandlog_bucket strandlog_decoding
      strandlog_protobuf strandlog_source fuzz_entries)
    target_compile_options(${library} PRIVATE -fsanitize=fuzzer-no-link)
  endforeach()
  # The first undefined operation ends a run, in whatever environment.
  target_compile_options(strandlog_flags INTERFACE -fno-sanitize-recover=all)
  foreach(name frame request answer peer_message command catalog_row group_command founding_document
          configuration remembered_stores batch codecs entry journal segment options text kafka_request
          segment_reference http_target credentials log_state queue_state archive transaction_row catalog_state
      avro protobuf registry source_response source_profile topic_file json_filter record_json side_files key_index)
    add_executable(fuzz_${name} fuzz_main.cc)
    target_compile_definitions(fuzz_${name} PRIVATE STRANDLOG_FUZZ_TARGET="${name}")
    target_link_libraries(fuzz_${name} PRIVATE fuzz_entries -fsanitize=fuzzer)
  endforeach()
endif()
if(NOT STRANDLOG_SANITIZE)
  target_compile_options(fuzz_entries PRIVATE ${STRANDLOG_TEST_CASES})
  target_compile_options(fuzz_world PRIVATE ${STRANDLOG_TEST_CASES})
endif()

add_library(fake_disk STATIC
  fake_disk.cc
  fake_disk_damage.cc
  fake_disk_lanes.cc
  fake_disk_power.cc
  sparse_bytes.cc)
target_link_libraries(fake_disk PUBLIC strandlog_flags strandlog_base)

strandlog_test(store_test
  SOURCES
    boots_test.cc
    counting_disk_test.cc
    fake_disk_test.cc
    disk_conformance_test.cc
    posix_disk_test.cc
    producers_test.cc
    read_shares_test.cc
    rocks_state_store_test.cc
    state_store_test.cc
    data_directory_test.cc
    segment_format_test.cc
    segment_headers_test.cc
    segment_mend_test.cc
    segment_reference_test.cc
    segment_test.cc
    segment_writer_test.cc
    index_pages_test.cc
    inspect_test.cc
    store_model.cc
    store_crash_test.cc
    store_erasure_test.cc
    store_hole_test.cc
    store_indexes_test.cc
    store_cut_test.cc
    store_damage_test.cc
    store_direct_test.cc
    store_journal_test.cc
    store_segments_test.cc
    store_space_start_test.cc
    store_settled_test.cc
    store_space_test.cc
    store_tails_test.cc
    store_test.cc
    store_trim_test.cc
    journal_format_test.cc
    compacted_prefix_test.cc
    transactions_test.cc
    store_scale_test.cc  # last, because other files of its unity batch would shadow its constants
  DEPS fake_disk strandlog_store strandlog_base fast_malloc)
target_compile_options(store_test PRIVATE ${STRANDLOG_BUSY_TEST_CASES})
target_compile_definitions(store_test PRIVATE
  STRANDLOG_STORE_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")

strandlog_test(archive_test SOURCES archive_test.cc bucket_test.cc remote_log_test.cc DEPS strandlog_bucket)

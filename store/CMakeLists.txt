strandlog_library(store
  SOURCES
    compacted_prefix.cc
    directory/copy_stamp.cc
    directory/data_directory.cc
    directory/identity_file.cc
    directory/labels.cc
    directory/lost_stores.cc
    directory/overwrite_in_place.cc
    directory/secure_mark.cc
    directory/small_files.cc
    disk/open_files.cc
    disk/posix_disk.cc
    engine/checkpoint.cc
    engine/direct_writes.cc
    engine/file_reaper.cc
    engine/hole_proof.cc
    engine/inspect.cc
    engine/progress_recorder.cc
    engine/recovery.cc
    engine/redo.cc
    engine/remnants.cc
    engine/segment_rewriter.cc
    engine/shard_store.cc
    engine/store_background.cc
    engine/store_direct.cc
    engine/store_erasure.cc
    engine/store_indexes.cc
    engine/store_reading.cc
    engine/store_rounds.cc
    engine/store_salvage.cc
    engine/store_settled.cc
    engine/store_trim.cc
    engine/tail_plan.cc
    format/boots.cc
    format/entry_finder.cc
    format/journal_format.cc
    format/segment_format.cc
    journal/end_record.cc
    journal/journal.cc
    journal/journal_erasure.cc
    journal/journal_scan.cc
    journal/metadata_copy.cc
    journal/replica_summaries.cc
    journal/round_draft.cc
    journal/side_file.cc
    memory/base_image.cc
    memory/replica_log.cc
    memory/replica_table.cc
    memory/round_buffer.cc
    memory/segment_reference.cc
    pages.cc
    producers.cc
    segment/index_cache.cc
    segment/index_pages.cc
    segment/index_saver.cc
    segment/segment.cc
    segment/segment_cut.cc
    segment/segment_filer.cc
    segment/segment_headers.cc
    segment/segment_index.cc
    segment/segment_mend.cc
    segment/segment_reads.cc
    segment/segment_rescue.cc
    segment/segment_summary.cc
    segment/segment_walk.cc
    segment/segment_writer.cc
    state/memory_state_store.cc
    state/rocks_state_store.cc
    state/state_store.cc
    remote_log.cc
    transactions.cc
    verify_run.cc
  DEPS strandlog_base
  PRIVATE_DEPS RocksDB::rocksdb-shared)
# Compiled alone, so that the `strandlog` command does not load RocksDB.
set_source_files_properties(state/rocks_state_store.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set_target_properties(strandlog_store PROPERTIES UNITY_BUILD_BATCH_SIZE 0)  # all others in one batch

strandlog_library(archive
  SOURCES
    archive/inventory.cc
    archive/layout.cc
    archive/object_store.cc
    archive/remote_pages.cc
    archive/restore_point.cc
    archive/storage_check.cc
    archive/verifier.cc
  DEPS strandlog_store strandlog_base)
strandlog_library(bucket
  SOURCES
    bucket/aws_profiles.cc
    bucket/buckets.cc
    bucket/credential_source.cc
    bucket/curl_library.cc
    bucket/directory.cc
    bucket/download_buffers.cc
    bucket/http_client.cc
    bucket/s3_protocol.cc
    bucket/s3_settings.cc
    bucket/web_source.cc
    bucket/xml.cc
  DEPS strandlog_archive
  PRIVATE_DEPS strandlog_security ${CMAKE_DL_LIBS} PkgConfig::STRANDLOG_EXPAT)
target_include_directories(strandlog_bucket SYSTEM PUBLIC ${STRANDLOG_CURL_INCLUDE_DIRS})  # it loads libcurl on first use

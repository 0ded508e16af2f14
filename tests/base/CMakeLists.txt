strandlog_test(base_test
  SOURCES
    bytes_test.cc
    compression_test.cc
    crc32c_test.cc
    entry_test.cc
    golden_batch_test.cc
    expression_test.cc
    options_test.cc
    pointer_index_test.cc
    printable_test.cc
    log_writer_test.cc
    text_file_test.cc
    usable_cores_test.cc
    record_batch_test.cc
    replica_admission_test.cc
    result_test.cc
    security_test.cc
  DEPS strandlog_security strandlog_base)
target_compile_definitions(base_test PRIVATE STRANDLOG_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

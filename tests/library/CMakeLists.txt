# The two shared libraries through their public headers, with real brokers in the test's process.
strandlog_test(library_test
  SOURCES
    broker_test.cc
    calls_test.cc
    guest_test.cc
    producing_test.cc
    reading_test.cc
    replay_test.cc
  DEPS strandlog::broker RocksDB::rocksdb-shared)
set_tests_properties(library_test PROPERTIES COST 2000)
target_compile_definitions(library_test PRIVATE STRANDLOG_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

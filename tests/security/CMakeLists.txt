# tests/e2e/security.py runs it against a secure cluster.
add_executable(access_matrix access_matrix.cc connections.cc)
target_link_libraries(access_matrix PRIVATE strandlog_flags strandlog_client_core strandlog_kafka_codec OpenSSL::SSL
    GTest::gtest_main)
target_compile_options(access_matrix PRIVATE ${STRANDLOG_TEST_CASES})

strandlog_test(client_test
  SOURCES
    accumulator_test.cc
    admin_core_test.cc
    admin_groups_test.cc
    admin_operations_test.cc
    any_broker_test.cc
    consumer_core_test.cc
    coordinator_test.cc
    error_test.cc
    founding_test.cc
    group_core_test.cc
    header_admin.cc
    header_client.cc
    header_consumer.cc
    header_producer.cc
    header_result.cc
    header_style_test.cc
    held_jobs_test.cc
    log_trim_test.cc
    offset_lookup_test.cc
    partitioner_test.cc
    producer_core_test.cc
    producer_numbers_test.cc
    request_table_test.cc
    router_test.cc
    run_reader_test.cc
  DEPS strandlog_client_core)

# The threads and the real transport, against a broker of a few lines in the same process.
strandlog_test(client_runtime_test
  SOURCES
    callbacks_test.cc
    consumer_group_test.cc
    runtime_test.cc
    settings_test.cc
    tiny_coordinator.cc
  DEPS strandlog_client_core)

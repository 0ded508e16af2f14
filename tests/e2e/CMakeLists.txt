# Real processes. Much of their time is waiting, so several run at once, each with ports of its own.
# Sanitizers watch one run of everything; their builds are too slow for rows about amounts.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
if(STRANDLOG_SANITIZE)
  set(rows sixty_seconds http_port security kafka_threads security_oauth queues kafka_share backup_s3 tiering links)
else()
  foreach(source faults.cc slow_disk.cc)
    get_filename_component(preloaded ${source} NAME_WE)
    add_library(${preloaded} MODULE ${source} durable_write.cc)
    target_link_libraries(${preloaded} PRIVATE ${CMAKE_DL_LIBS})
    set_target_properties(${preloaded} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  endforeach()
  add_library(work_meter MODULE work_meter.cc)
  target_link_libraries(work_meter PRIVATE ${CMAKE_DL_LIBS})
  set_target_properties(work_meter PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  set(rows command installed one_broker three_brokers groups group_flow operations recovery returning retention resources hostile network disk_faults
    surroundings embedded upgrade_fixtures manual kafka_clients kafka_limits kafka_flow scale
    balance service http_port console console_work security security_flow compaction transactions
    request_costs kafka_fetch kafka_topics kafka_groups kafka_admin kafka_configs kafka_produce
    kafka_deletion kafka_threads kafka_lag security_certificates security_listeners security_logins security_oauth
    http_actions queues queue_flow kafka_share backups backup_s3 tiering kafka_startup conditions dead_state
    progress large_groups readers queue_defaults archives archive_recovery archive_costs embedded_broker
    command_records decoding console_views links queue_incidents interface)
  add_executable(largest_requests largest_requests.cc)
  target_link_libraries(largest_requests PRIVATE strandlog_flags strandlog_base strandlog_wire_schema)
endif()
add_executable(bank_worker bank_worker.cc)
target_link_libraries(bank_worker PRIVATE strandlog_flags strandlog_client_core)
add_executable(queue_worker queue_worker.cc)
target_link_libraries(queue_worker PRIVATE strandlog_flags strandlog_client_core)
foreach(row ${rows})
  # This Python has Debian's Kafka clients and Selenium.
  add_test(NAME e2e_${row} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${row}.py)
  set_tests_properties(e2e_${row} PROPERTIES LABELS e2e TIMEOUT 1800 SKIP_RETURN_CODE 77
    ENVIRONMENT "STRANDLOG_BIN=${CMAKE_BINARY_DIR}")
  set_property(TEST e2e_${row} APPEND PROPERTY ENVIRONMENT E2E_CORPUS_CACHE=${CMAKE_CURRENT_BINARY_DIR}/corpus)
  if(STRANDLOG_SANITIZE STREQUAL "thread")
    # With symbolize=1, each client spends about a second reading symbols.
    set_property(TEST e2e_${row} APPEND PROPERTY ENVIRONMENT E2E_POLL_TIMEOUT=8s)
  endif()
  if(NOT row STREQUAL "embedded")  # it only compiles
    # tools/test allows four of these at once. They start before the tests that fill the gaps.
    set_tests_properties(e2e_${row} PROPERTIES RESOURCE_GROUPS clusters:1 COST 2000)
  endif()
endforeach()

if(NOT STRANDLOG_SANITIZE)
  # The longest tests start first, so that none of them runs alone at the end.
  set_tests_properties(e2e_disk_faults e2e_hostile e2e_security_flow e2e_three_brokers e2e_recovery
    e2e_command e2e_retention e2e_security e2e_backups e2e_tiering e2e_transactions
    PROPERTIES COST 3000)
  file(STRINGS long_cases.txt long_cases REGEX "^[a-z]")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS long_cases.txt)
  foreach(line ${long_cases})
    separate_arguments(line)
    list(POP_FRONT line script case)
    add_test(NAME long_${case} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py ${case})
    get_test_property(e2e_${script} ENVIRONMENT environment)
    set_tests_properties(long_${case} PROPERTIES LABELS long TIMEOUT 1800 SKIP_RETURN_CODE 77
      RESOURCE_GROUPS clusters:1 ENVIRONMENT "${environment}")
    set_property(TEST e2e_${script} APPEND PROPERTY ENVIRONMENT_MODIFICATION E2E_WITHOUT=path_list_append:${case})
  endforeach()
  # More than one row of a member holds. tools/test-ageing takes the minutes to create 10,100 topics.
  set_property(TEST e2e_large_groups APPEND PROPERTY ENVIRONMENT E2E_PATTERN_TOPICS=1100)
  set_tests_properties(e2e_embedded PROPERTIES COST 1000 TIMEOUT 3600)
  # As in tools/build, huge pages speed up the compiler.
  set_property(TEST e2e_embedded e2e_installed APPEND PROPERTY ENVIRONMENT GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
  list(JOIN STRANDLOG_WARNINGS " " warnings)
  set_property(TEST e2e_installed APPEND PROPERTY ENVIRONMENT "E2E_WARNINGS=${warnings}")
endif()

add_test(NAME rows_self_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/rows_test.py)
set_tests_properties(rows_self_test PROPERTIES LABELS unit TIMEOUT 60)

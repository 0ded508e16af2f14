# The load of tools/chaos, on the public client library; built with everything, never installed.
add_executable(strandlog-load load.cc producing.cc reading.cc)
target_link_libraries(strandlog-load PRIVATE history strandlog_client_core)

# The machinery of tools/chaos, without brokers.
foreach(test chaos mischief)
  add_test(NAME ${test}_self_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py)
  set_tests_properties(${test}_self_test PROPERTIES LABELS unit TIMEOUT 60)
endforeach()

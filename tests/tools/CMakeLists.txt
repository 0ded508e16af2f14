strandlog_test(tools_test
  SOURCES
    command_test.cc
    dev_test.cc
    format_test.cc
    health_test.cc
    topic_file_test.cc
  DEPS strandlog_tools)

foreach(test build check_release list_skips setup stop)
  add_test(NAME ${test}_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py)
  set_tests_properties(${test}_test PROPERTIES LABELS unit TIMEOUT 300)
endforeach()
if(NOT STRANDLOG_ONLY AND NOT STRANDLOG_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  add_test(NAME installable_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/installable_test.py ${CMAKE_BINARY_DIR})
  set_tests_properties(installable_test PROPERTIES LABELS unit TIMEOUT 600)
endif()

strandlog_test(tools_test
  SOURCES
    command_test.cc
    dev_test.cc
    format_test.cc
    health_test.cc
  DEPS strandlog_tools)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME check_release_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_release_test.py)
set_tests_properties(check_release_test PROPERTIES LABELS unit TIMEOUT 300)

cmake_minimum_required(VERSION 4.4)
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  # Without options, the build is the one that we ship: optimized, with line tables.
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "Debug, Release, RelWithDebInfo or MinSizeRel")
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1" CACHE STRING "Flags of the default build type")
endif()
# C is enabled because Cap'n Proto's package check needs it.
project(strandlog VERSION 0.5.0 LANGUAGES C CXX)

# Of the shared libraries. Its minor number rises as soon as a public struct grows.
set(STRANDLOG_SOVERSION 0.5)

option(STRANDLOG_WERROR "Warnings are errors" OFF)
option(STRANDLOG_FUZZ "Build the libFuzzer targets (clang only)" OFF)
option(STRANDLOG_MUTANTS "Bugs that can be switched on, for strandlog-sim mutants" OFF)
if(STRANDLOG_MUTANTS)
  add_compile_definitions(STRANDLOG_MUTANTS)
endif()
set(STRANDLOG_SANITIZE "" CACHE STRING "Value for -fsanitize=, empty for none")
# A project that takes this one by FetchContent or add_subdirectory gets strandlog::client alone,
# unless it turns this option off.
if(PROJECT_IS_TOP_LEVEL)
  set(client_only_default OFF)
else()
  set(client_only_default ON)
endif()
option(STRANDLOG_CLIENT_ONLY "Build only the client library" ${client_only_default})
set(STRANDLOG_ONLY "" CACHE STRING "Only these folders (for a partial build); empty for all")

if(PROJECT_IS_TOP_LEVEL)
  set(FETCHCONTENT_FULLY_DISCONNECTED ON)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
  find_program(CCACHE ccache)
  if(CCACHE)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
    set(CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
  endif()
endif()

# The sources use no modules, and scanning for them would turn the unity build off.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
if(NOT DEFINED CMAKE_UNITY_BUILD)  # it compiles several times faster
  set(CMAKE_UNITY_BUILD ON)
endif()
if(NOT PROJECT_IS_TOP_LEVEL OR NOT DEFINED CMAKE_UNITY_BUILD_BATCH_SIZE)
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 32)
endif()
# Our headers come before a parent project's, which may have a base/log.h too.
if(NOT PROJECT_IS_TOP_LEVEL)
  include_directories(BEFORE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/client/include)
endif()

include(cmake/dependencies.cmake)
include(cmake/flags.cmake)

if(STRANDLOG_CLIENT_ONLY)
  foreach(folder base wire client)
    add_subdirectory(${folder})
  endforeach()
  return()
endif()

if(NOT PROJECT_IS_TOP_LEVEL)
  foreach(folder base raft store wire broker client tools)
    add_subdirectory(${folder})
  endforeach()
  return()
endif()

option(BUILD_TESTING "Build the tests and the simulator, if GoogleTest is installed" ON)
if(BUILD_TESTING)
  find_package(GTest)
endif()
enable_testing()

foreach(folder base raft store wire broker client tools tests examples)
  if(STRANDLOG_ONLY AND NOT folder IN_LIST STRANDLOG_ONLY AND NOT folder STREQUAL "tests")
    continue()
  endif()
  if(folder STREQUAL "tests" AND NOT TARGET GTest::gmock)
    message(STATUS "No tests and no simulator: they need GoogleTest and BUILD_TESTING")
    continue()
  endif()
  if(EXISTS ${PROJECT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

if(NOT STRANDLOG_ONLY)
  # Short names for `cmake --build build --target NAME`.
  foreach(name archive base broker bucket http http_target kafka_codec oauth raft security store stream_server
      wire wire_schema)
    add_custom_target(${name} DEPENDS strandlog_${name})
  endforeach()
  add_custom_target(client DEPENDS strandlog_client_core)
  include(cmake/install.cmake)
endif()

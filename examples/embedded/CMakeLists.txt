# Programs with a broker inside. As a project of its own, it uses the installed package, or with
# -DSTRANDLOG_GIT_URL=… builds Strandlog from there.
cmake_minimum_required(VERSION 4.4)
project(strandlog_embedded_examples LANGUAGES CXX)
if(STRANDLOG_GIT_URL)
  include(FetchContent)
  set(STRANDLOG_CLIENT_ONLY OFF)
  FetchContent_Declare(strandlog GIT_REPOSITORY ${STRANDLOG_GIT_URL} GIT_TAG main)
  FetchContent_MakeAvailable(strandlog)
elseif(NOT TARGET strandlog::broker)
  find_package(strandlog REQUIRED COMPONENTS broker)
endif()

add_executable(durable_log durable_log.cc)
target_link_libraries(durable_log PRIVATE strandlog::broker)

find_package(GTest)
if(GTest_FOUND)
  add_executable(cluster_test cluster_test.cc)
  target_link_libraries(cluster_test PRIVATE strandlog::broker GTest::gtest_main)
endif()

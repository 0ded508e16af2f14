# Test cases take longer to compile than to run, so they are not optimized. Those that run models or
# simulations for minutes are optimized a little. They link the libraries of the product.
set(STRANDLOG_BUSY_TEST_CASES -Og $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)  # false for std::optional
if(STRANDLOG_SANITIZE)
  set(STRANDLOG_TEST_CASES ${STRANDLOG_BUSY_TEST_CASES})
else()
  set(STRANDLOG_TEST_CASES -O0)
  add_compile_options($<$<CONFIG:RelWithDebInfo>:-g0>)
  # One batch per target parses the headers and instantiates their templates only once.
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
  include(CheckLinkerFlag)
  check_linker_flag(CXX "-fuse-ld=gold;-Wl,--fatal-warnings" HAS_GOLD)
  if(HAS_GOLD AND NOT CMAKE_CROSSCOMPILING)
    add_link_options(-fuse-ld=gold)  # it links faster
  endif()
endif()

# strandlog_test(name SOURCES... DEPS...): one GoogleTest binary, registered with ctest as `unit`.
function(strandlog_test name)
  cmake_parse_arguments(A "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${A_SOURCES})
  target_link_libraries(${name} PRIVATE strandlog_flags ${A_DEPS} GTest::gmock GTest::gtest_main)
  target_compile_options(${name} PRIVATE ${STRANDLOG_TEST_CASES})
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT 2400)  # under a sanitizer
endfunction()

# Simulations allocate so much that this saves a quarter of their time.
add_library(fast_malloc INTERFACE)
find_library(TCMALLOC NAMES libtcmalloc_minimal.so.4)
if(TCMALLOC AND NOT STRANDLOG_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  target_link_libraries(fast_malloc INTERFACE ${TCMALLOC})
endif()

# Each folder's tests are one binary; added when the folder they test is built.
foreach(folder base raft store wire broker client library tools security sim e2e chaos soak tidy fuzz bench)
  if(STRANDLOG_ONLY AND NOT folder IN_LIST STRANDLOG_ONLY)
    continue()
  endif()
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

if(TARGET sim)
  add_subdirectory(${PROJECT_SOURCE_DIR}/tools/sim ${PROJECT_BINARY_DIR}/tools/sim)
endif()

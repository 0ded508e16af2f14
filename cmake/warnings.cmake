# Compiler flags, in one place.
add_library(strandlog_flags INTERFACE)
target_compile_features(strandlog_flags INTERFACE cxx_std_20)
set(STRANDLOG_WARNINGS -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wnon-virtual-dtor -Wswitch-enum)
if(STRANDLOG_WERROR)
  list(APPEND STRANDLOG_WARNINGS -Werror)
endif()
target_compile_options(strandlog_flags INTERFACE ${STRANDLOG_WARNINGS} -fno-strict-aliasing)
target_compile_definitions(strandlog_flags INTERFACE _GLIBCXX_ASSERTIONS)
# GCC spends a fifth of its time collecting garbage. This lets its heap grow to 768 MiB first.
target_compile_options(strandlog_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=786432>)
# A CHECK names its file from here, wherever this is; compiler caches see it from the build directory.
file(RELATIVE_PATH up ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
target_compile_options(strandlog_flags INTERFACE
  -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/= -fmacro-prefix-map=${up}=)
target_include_directories(strandlog_flags INTERFACE ${PROJECT_SOURCE_DIR})

if(STRANDLOG_SANITIZE)
  target_compile_options(strandlog_flags INTERFACE -fsanitize=${STRANDLOG_SANITIZE} -fno-omit-frame-pointer)
  target_link_options(strandlog_flags INTERFACE -fsanitize=${STRANDLOG_SANITIZE})
  # With sanitizers, GCC reports this falsely for empty std::optional objects.
  target_compile_options(strandlog_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  # Boost.Asio has fences, which ThreadSanitizer ignores.
  target_compile_options(strandlog_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
endif()

# What libstrandlog.so is made of: it shows nothing but what its headers export.
set(STRANDLOG_SHAREABLE POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)

# For code that no record passes through. A stack trace still names its functions.
set(STRANDLOG_COLD $<$<CONFIG:Release,RelWithDebInfo>:-O1>)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT STRANDLOG_SANITIZE)
  # These passes take a tenth of its compile time. Hot code keeps all passes (ADR 32).
  list(APPEND STRANDLOG_COLD --param=max-inline-insns-single=8 -fno-inline-functions-called-once -fno-ipa-modref
    -fno-thread-jumps -fno-tree-dominator-opts -fno-tree-pta -fstack-reuse=none -Wno-maybe-uninitialized)
endif()
# For code that runs once per command, page or startup. It compiles up to a third faster than -O1.
set(STRANDLOG_COLDEST $<$<CONFIG:Release,RelWithDebInfo>:-Og>)
if(NOT STRANDLOG_SANITIZE)
  list(APPEND STRANDLOG_COLD $<$<CONFIG:RelWithDebInfo>:-g0>)
  list(APPEND STRANDLOG_COLDEST $<$<CONFIG:RelWithDebInfo>:-g0>)
endif()
# At -Og, GCC reports this falsely for std::optional.
list(APPEND STRANDLOG_COLDEST $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
# Most test cases take longer to compile than to run. The others add STRANDLOG_BUSY_TEST_CASES.
set(STRANDLOG_TEST_CASES ${STRANDLOG_COLDEST})
if(NOT STRANDLOG_SANITIZE)
  list(APPEND STRANDLOG_TEST_CASES -O0)
  set(STRANDLOG_BUSY_TEST_CASES "SHELL:-Og")  # without SHELL:, CMake drops a repeated option
  # For code that neither throws nor catches. It compiles up to a fifth faster. The linker must see such
  # objects after the HTTP port's, which catches what inline functions of the standard library throw.
  set(STRANDLOG_NO_CLEANUPS -fno-exceptions)
endif()

# strandlog_library(name [SHAREABLE] SOURCES... [COLD regex] DEPS...): one static library per folder.
# The sources that match COLD are compiled with STRANDLOG_COLD, in the target name_cold.
function(strandlog_library name)
  cmake_parse_arguments(A "SHAREABLE" "COLD" "SOURCES;DEPS;PRIVATE_DEPS" ${ARGN})
  if(A_COLD)
    set(cold ${A_SOURCES})
    list(FILTER cold INCLUDE REGEX ${A_COLD})
    list(FILTER A_SOURCES EXCLUDE REGEX ${A_COLD})
    add_library(${name}_cold OBJECT ${cold})
    target_compile_options(${name}_cold PRIVATE ${STRANDLOG_COLD})
    target_link_libraries(${name}_cold PRIVATE strandlog_flags ${A_DEPS} ${A_PRIVATE_DEPS})
    if(A_SHAREABLE)
      set_target_properties(${name}_cold PROPERTIES ${STRANDLOG_SHAREABLE})
    endif()
    list(APPEND A_SOURCES $<TARGET_OBJECTS:${name}_cold>)
  endif()
  add_library(${name} STATIC ${A_SOURCES})
  if(A_SHAREABLE)
    set_target_properties(${name} PROPERTIES ${STRANDLOG_SHAREABLE})
  endif()
  target_link_libraries(${name} PUBLIC strandlog_flags ${A_DEPS} PRIVATE ${A_PRIVATE_DEPS})
endfunction()

# strandlog_link_first(program library...): links the optimized objects of these libraries first.
# The linker keeps the first copy of each template instance and inline function. Without this, hot code
# would call the copies in the program's own objects, which are compiled with STRANDLOG_COLDEST.
function(strandlog_link_first program)
  foreach(library ${ARGN})
    target_sources(${program} PRIVATE $<TARGET_OBJECTS:${library}>)
  endforeach()
endfunction()

# strandlog_test(name SOURCES... DEPS...): one GoogleTest binary, registered with ctest as `unit`.
function(strandlog_test name)
  cmake_parse_arguments(A "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${A_SOURCES})
  target_link_libraries(${name} PRIVATE strandlog_flags ${A_DEPS} GTest::gmock GTest::gtest_main)
  target_compile_options(${name} PRIVATE ${STRANDLOG_TEST_CASES})
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT 2400)  # under a sanitizer
endfunction()

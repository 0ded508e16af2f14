# Compiler flags. Every file of the product is compiled with the same ones.
add_library(strandlog_flags INTERFACE)
target_compile_features(strandlog_flags INTERFACE cxx_std_23)
set(STRANDLOG_WARNINGS -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wnon-virtual-dtor -Wswitch-enum)
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  # In GCC, this is not part of -Wconversion.
  list(APPEND STRANDLOG_WARNINGS -Wno-sign-conversion)
endif()
if(STRANDLOG_WERROR)
  list(APPEND STRANDLOG_WARNINGS -Werror)
elseif(NOT PROJECT_IS_TOP_LEVEL)
  set(STRANDLOG_WARNINGS -w)  # a parent's warning flags are meant for its own code
endif()
# Profilers follow frame pointers.
target_compile_options(strandlog_flags INTERFACE ${STRANDLOG_WARNINGS} -fno-strict-aliasing -fno-omit-frame-pointer)
target_compile_definitions(strandlog_flags INTERFACE _GLIBCXX_ASSERTIONS)
# GCC spends a fifth of its time collecting garbage. This lets its heap grow to 768 MiB first.
target_compile_options(strandlog_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=786432>)
# A CHECK names its file from here, wherever this is; compiler caches see it from the build directory.
file(RELATIVE_PATH up ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
target_compile_options(strandlog_flags INTERFACE
  -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/= -fmacro-prefix-map=${up}=)
target_include_directories(strandlog_flags INTERFACE ${PROJECT_SOURCE_DIR})

if(STRANDLOG_SANITIZE)
  target_compile_options(strandlog_flags INTERFACE -fsanitize=${STRANDLOG_SANITIZE})
  target_link_options(strandlog_flags INTERFACE -fsanitize=${STRANDLOG_SANITIZE})
  # With sanitizers, GCC reports this falsely for empty std::optional objects.
  target_compile_options(strandlog_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  # Boost.Asio has fences, which ThreadSanitizer ignores.
  target_compile_options(strandlog_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
endif()

# For the parts of the shared libraries, which export only what their headers declare.
set(STRANDLOG_SHAREABLE POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)

# strandlog_library(name SOURCES... DEPS... PRIVATE_DEPS...): the static library strandlog_<name>.
# Target names are global, so the prefix keeps them apart from those of a parent project.
function(strandlog_library name)
  cmake_parse_arguments(A "" "" "SOURCES;DEPS;PRIVATE_DEPS" ${ARGN})
  add_library(strandlog_${name} STATIC ${A_SOURCES})
  set_target_properties(strandlog_${name} PROPERTIES ${STRANDLOG_SHAREABLE})
  target_link_libraries(strandlog_${name} PUBLIC strandlog_flags ${A_DEPS} PRIVATE ${A_PRIVATE_DEPS})
endfunction()

# strandlog_batch_by_folder(target "folder folder"...): a unity build compiles each argument's folders
# as one unit, and all other sources of the target as another. Every unit parses the shared headers
# and compiles their templates again, so small folders share one.
function(strandlog_batch_by_folder target)
  get_target_property(sources ${target} SOURCES)
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP others)
  foreach(folders ${ARGN})
    string(REPLACE " " "|" pattern "${folders}")
    string(MAKE_C_IDENTIFIER "${folders}" unit)
    set(batch ${sources})
    list(FILTER batch INCLUDE REGEX "^(${pattern})/")
    set_source_files_properties(${batch} PROPERTIES UNITY_GROUP ${unit})
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
endfunction()

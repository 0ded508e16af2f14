# Programs a user copies: the public headers and the library, nothing else. Built by name, or
# as a project of its own against an installed one: cmake -S examples -B build-examples
cmake_minimum_required(VERSION 3.25)
if(NOT TARGET strandlog::client)
  project(strandlog_examples LANGUAGES CXX)
  find_package(strandlog REQUIRED)
endif()
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
foreach(source ${sources})
  get_filename_component(example ${source} NAME_WE)
  add_executable(${example} ${source})
  target_link_libraries(${example} PRIVATE strandlog::client)
  if(TARGET strandlog_flags)
    target_link_libraries(${example} PRIVATE strandlog_flags)
    set_target_properties(${example} PROPERTIES EXCLUDE_FROM_ALL ON)  # the test of the installation builds them
  endif()
endforeach()

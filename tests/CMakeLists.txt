if(NOT STRANDLOG_SANITIZE)
  add_compile_options($<$<CONFIG:RelWithDebInfo>:-g0>)
endif()

# Each folder's tests are one binary; added when the folder they test is built.
foreach(folder base raft store wire broker client tools security sim e2e chaos soak tidy fuzz bench)
  if(STRANDLOG_ONLY AND NOT folder IN_LIST STRANDLOG_ONLY)
    continue()
  endif()
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

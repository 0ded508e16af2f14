if(NOT STRANDLOG_SANITIZE)
  add_compile_options($<$<CONFIG:RelWithDebInfo>:-g0>)
  # One batch per target parses the headers and instantiates their templates only once.
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
  include(CheckLinkerFlag)
  check_linker_flag(CXX "-fuse-ld=gold;-Wl,--fatal-warnings" HAS_GOLD)
  if(HAS_GOLD AND NOT CMAKE_CROSSCOMPILING)
    add_link_options(-fuse-ld=gold)  # it links faster
  endif()
endif()

# Simulations allocate so much that this saves a quarter of their time.
add_library(fast_malloc INTERFACE)
find_library(TCMALLOC NAMES libtcmalloc_minimal.so.4)
if(TCMALLOC AND NOT STRANDLOG_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  target_link_libraries(fast_malloc INTERFACE ${TCMALLOC})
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

foreach(target access_matrix broker_test client_test fake_disk history_test kafka_codec_test raft_test sim sim_test
    store_test)
  if(TARGET ${target})
    target_compile_options(${target} PRIVATE ${STRANDLOG_NO_CLEANUPS})
  endif()
endforeach()

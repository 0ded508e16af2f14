# What programs outside use: strandlog::broker, here as well as installed.
add_library(strandlog_embedded SHARED
  broker.cc
  broker_thread.cc
  data_dir.cc
  exit_handlers.cc
  guest.cc
  reserved_ports.cc
  test_cluster.cc)
add_library(strandlog::broker ALIAS strandlog_embedded)
target_link_libraries(strandlog_embedded PUBLIC strandlog_client PRIVATE strandlog_node)
target_link_options(strandlog_embedded PRIVATE -Wl,--as-needed,--no-undefined
  -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/exports.map
  -Wl,--wrap=__cxa_atexit,-z,nodelete)  # see exit_handlers.h
target_include_directories(strandlog_embedded PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/broker/include>)
set_target_properties(strandlog_embedded PROPERTIES ${STRANDLOG_SHAREABLE}
  OUTPUT_NAME strandlog-broker EXPORT_NAME broker INSTALL_RPATH $ORIGIN
  VERSION ${STRANDLOG_SOVERSION}.${PROJECT_VERSION_PATCH} SOVERSION ${STRANDLOG_SOVERSION})
if(NOT PROJECT_IS_TOP_LEVEL)
  install(TARGETS strandlog_embedded LIBRARY COMPONENT libstrandlog-broker NAMELINK_SKIP)
endif()

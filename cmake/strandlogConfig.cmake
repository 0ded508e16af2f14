# strandlog::client, and strandlog::broker where that is installed.
include(${CMAKE_CURRENT_LIST_DIR}/strandlogClient.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/strandlogBroker.cmake OPTIONAL)
if(strandlog_FIND_REQUIRED_broker AND NOT TARGET strandlog::broker)
  set(strandlog_FOUND FALSE)
  set(strandlog_NOT_FOUND_MESSAGE "strandlog::broker needs the package libstrandlog-broker-dev")
endif()

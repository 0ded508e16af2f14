# CPack runs this. The service is only in the package: `make install` writes nothing outside its prefix.
set(root ${CPACK_TEMPORARY_DIRECTORY}/strandlog)
set(readable OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
file(COPY ${CMAKE_CURRENT_LIST_DIR}/strandlogd.conf DESTINATION ${root}/etc/strandlog
  FILE_PERMISSIONS ${readable})
file(COPY ${CMAKE_CURRENT_LIST_DIR}/strandlog.service DESTINATION ${root}/lib/systemd/system
  FILE_PERMISSIONS ${readable})

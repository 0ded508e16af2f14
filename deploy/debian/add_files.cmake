# CPack runs this. The service is only in the package: `make install` writes nothing outside its prefix.
set(root ${CPACK_TEMPORARY_DIRECTORY}/strandlog)
set(readable OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
file(COPY ${CMAKE_CURRENT_LIST_DIR}/strandlogd.conf DESTINATION ${root}/etc/strandlog
  FILE_PERMISSIONS ${readable})
file(COPY ${CMAKE_CURRENT_LIST_DIR}/strandlog.service DESTINATION ${root}/lib/systemd/system
  FILE_PERMISSIONS ${readable})

# The programs need the runtime libraries of their compiler, which are newer than Debian's.
set(private ${root}/usr/lib/strandlog)
file(MAKE_DIRECTORY ${private})
foreach(library libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CPACK_STRANDLOG_COMPILER} -print-file-name=${library}
    OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND objcopy --strip-unneeded ${path} ${private}/${library} COMMAND_ERROR_IS_FATAL ANY)
endforeach()
execute_process(COMMAND patchelf --force-rpath --set-rpath $ORIGIN/../lib/strandlog
  ${root}/usr/bin/strandlog ${root}/usr/bin/strandlogd COMMAND_ERROR_IS_FATAL ANY)

# What `make install` installs, and the Debian packages that `make packages` makes of it.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

# Builds everything that is installed. Add a target with strandlog_install(), which does both.
add_custom_target(installable)
function(strandlog_install target)
  install(TARGETS ${target} ${ARGN})
  add_dependencies(installable ${target})
endfunction()

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/strandlog)
strandlog_install(strandlog RUNTIME COMPONENT strandlog)
strandlog_install(strandlogd RUNTIME COMPONENT strandlog)
# The programs write their own manual pages and completions.
set(generated_share ${PROJECT_BINARY_DIR}/generated/share)
install(CODE "execute_process(COMMAND_ERROR_IS_FATAL ANY COMMAND
  \"${PROJECT_SOURCE_DIR}/tools/generate-manpages\" \"${PROJECT_BINARY_DIR}\" \"${generated_share}\")"
  COMPONENT strandlog)
install(DIRECTORY ${generated_share}/ TYPE DATA COMPONENT strandlog)
install(DIRECTORY deploy/monitoring DESTINATION ${CMAKE_INSTALL_DATADIR}/strandlog COMPONENT strandlog)
strandlog_install(strandlog_client EXPORT strandlog
  LIBRARY COMPONENT libstrandlog NAMELINK_COMPONENT libstrandlog-dev)
install(DIRECTORY client/include/strandlog TYPE INCLUDE COMPONENT libstrandlog-dev)
install(EXPORT strandlog NAMESPACE strandlog:: FILE strandlogClient.cmake
  DESTINATION ${package_dir} COMPONENT libstrandlog-dev)
write_basic_package_version_file(strandlogConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES cmake/strandlogConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/strandlogConfigVersion.cmake
  DESTINATION ${package_dir} COMPONENT libstrandlog-dev)
# Found from where the file lies: the prefix may be chosen at the installation.
file(RELATIVE_PATH up_to_prefix /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(cmake/strandlog.pc.in strandlog.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/strandlog.pc
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT libstrandlog-dev)

# The broker's library has packages of its own, so that clients need no RocksDB.
strandlog_install(strandlog_embedded EXPORT strandlog_broker
  LIBRARY COMPONENT libstrandlog-broker NAMELINK_COMPONENT libstrandlog-broker-dev)
install(DIRECTORY broker/include/strandlog TYPE INCLUDE COMPONENT libstrandlog-broker-dev)
install(EXPORT strandlog_broker NAMESPACE strandlog:: FILE strandlogBroker.cmake
  DESTINATION ${package_dir} COMPONENT libstrandlog-broker-dev)
configure_file(cmake/strandlog-broker.pc.in strandlog-broker.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/strandlog-broker.pc
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT libstrandlog-broker-dev)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_PACKAGE_CONTACT "Strandlog <strandlog@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Replicated log service")
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")
set(CPACK_DEBIAN_STRANDLOG_PACKAGE_NAME strandlog)
set(CPACK_DEBIAN_STRANDLOG_PACKAGE_SECTION net)
set(debian ${PROJECT_SOURCE_DIR}/deploy/debian)
set(CPACK_DEBIAN_STRANDLOG_PACKAGE_DEPENDS "passwd, libcurl4 (>= 7.85)")  # libcurl is loaded at run time
set(CPACK_DEBIAN_STRANDLOG_PACKAGE_CONTROL_EXTRA ${debian}/conffiles ${debian}/postinst ${debian}/prerm)
set(CPACK_DEBIAN_STRANDLOG_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_PRE_BUILD_SCRIPTS ${debian}/add_files.cmake)
set(CPACK_STRANDLOG_COMPILER ${CMAKE_CXX_COMPILER})
get_target_property(soversion strandlog_client SOVERSION)
set(CPACK_DEBIAN_LIBSTRANDLOG_PACKAGE_NAME libstrandlog${soversion})
set(CPACK_DEBIAN_LIBSTRANDLOG_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_LIBSTRANDLOG-DEV_PACKAGE_NAME libstrandlog-dev)
set(CPACK_DEBIAN_LIBSTRANDLOG-DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_LIBSTRANDLOG-DEV_PACKAGE_DEPENDS "libstrandlog${soversion} (= ${PROJECT_VERSION})")
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS ${PROJECT_BINARY_DIR}/client)
set(CPACK_DEBIAN_LIBSTRANDLOG-BROKER_PACKAGE_NAME libstrandlog-broker${soversion})
set(CPACK_DEBIAN_LIBSTRANDLOG-BROKER_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_LIBSTRANDLOG-BROKER_PACKAGE_DEPENDS "libstrandlog${soversion} (= ${PROJECT_VERSION}), libcurl4 (>= 7.85)")
set(CPACK_DEBIAN_LIBSTRANDLOG-BROKER-DEV_PACKAGE_NAME libstrandlog-broker-dev)
set(CPACK_DEBIAN_LIBSTRANDLOG-BROKER-DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_LIBSTRANDLOG-BROKER-DEV_PACKAGE_DEPENDS
  "libstrandlog-broker${soversion} (= ${PROJECT_VERSION}), libstrandlog-dev (= ${PROJECT_VERSION})")
foreach(component strandlog libstrandlog libstrandlog-dev libstrandlog-broker libstrandlog-broker-dev)
  string(TOUPPER ${component} name)
  install(FILES LICENSE RENAME copyright COMPONENT ${component}
    DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/${CPACK_DEBIAN_${name}_PACKAGE_NAME})
endforeach()
include(CPack)

# The libraries that the build needs. tools/setup installs them, and THIRD_PARTY.md says where each is used.
# pkg_check_modules writes to the cache, which a parent project shares, so its names have our prefix.
find_package(Threads REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(CapnProto CONFIG REQUIRED)
find_package(cppzmq REQUIRED)
if(NOT PROJECT_IS_TOP_LEVEL)
  set(Boost_USE_STATIC_LIBS OFF)  # Debian's archives cannot be linked into a shared library
endif()
find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS program_options)
find_package(PkgConfig REQUIRED)
pkg_check_modules(STRANDLOG_LZ4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(STRANDLOG_ZSTD REQUIRED IMPORTED_TARGET libzstd)
find_package(ZLIB REQUIRED)
find_package(Snappy REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
if(STRANDLOG_CLIENT_ONLY)
  return()
endif()

find_package(RocksDB REQUIRED)
pkg_check_modules(STRANDLOG_PROMETHEUS REQUIRED IMPORTED_TARGET prometheus-cpp-core)
pkg_check_modules(STRANDLOG_CJOSE REQUIRED IMPORTED_TARGET cjose)
pkg_check_modules(STRANDLOG_CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(STRANDLOG_EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(STRANDLOG_PROTOBUF REQUIRED IMPORTED_TARGET protobuf)

# Newer versions of RE2 depend on Abseil, whose pkg-config files take over a minute to resolve.
find_path(STRANDLOG_RE2_INCLUDE_DIR re2/re2.h REQUIRED)
find_library(STRANDLOG_RE2_LIBRARY re2 REQUIRED)
add_library(strandlog_re2 UNKNOWN IMPORTED)
set_target_properties(strandlog_re2 PROPERTIES
  IMPORTED_LOCATION ${STRANDLOG_RE2_LIBRARY} INTERFACE_INCLUDE_DIRECTORIES ${STRANDLOG_RE2_INCLUDE_DIR})

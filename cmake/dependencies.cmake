# The libraries that the build needs. tools/setup installs them, and THIRD_PARTY.md says where each is used.
# pkg_check_modules writes to the cache, which a parent project shares, so its names have our prefix.

# A version in find_package() would also refuse a newer major version of several of these libraries.
function(strandlog_require name found minimum)
  if(found AND found VERSION_LESS minimum)
    message(FATAL_ERROR "Strandlog needs ${name} ${minimum} or later, but found ${name} ${found}.")
  endif()
endfunction()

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
strandlog_require(fmt "${fmt_VERSION}" 8.0)
strandlog_require(spdlog "${spdlog_VERSION}" 1.9)
strandlog_require("Cap'n Proto" "${CapnProto_VERSION}" 0.8)
strandlog_require(cppzmq "${cppzmq_VERSION}" 4.7)
strandlog_require(LZ4 "${STRANDLOG_LZ4_VERSION}" 1.9)
strandlog_require(Zstandard "${STRANDLOG_ZSTD_VERSION}" 1.4)
if(STRANDLOG_CLIENT_ONLY)
  return()
endif()

find_package(RocksDB REQUIRED)
pkg_check_modules(STRANDLOG_PROMETHEUS REQUIRED IMPORTED_TARGET prometheus-cpp-core)
pkg_check_modules(STRANDLOG_CJOSE REQUIRED IMPORTED_TARGET cjose)
pkg_check_modules(STRANDLOG_CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(STRANDLOG_EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(STRANDLOG_PROTOBUF REQUIRED IMPORTED_TARGET protobuf)
strandlog_require(RocksDB "${RocksDB_VERSION}" 7.0)
strandlog_require(prometheus-cpp "${STRANDLOG_PROMETHEUS_VERSION}" 1.0)
strandlog_require(cjose "${STRANDLOG_CJOSE_VERSION}" 0.6)
strandlog_require(libcurl "${STRANDLOG_CURL_VERSION}" 7.85)
strandlog_require(Expat "${STRANDLOG_EXPAT_VERSION}" 2.4)
strandlog_require(Protobuf "${STRANDLOG_PROTOBUF_VERSION}" 3.19)

# Newer versions of RE2 depend on Abseil, whose pkg-config files take over a minute to resolve.
find_path(STRANDLOG_RE2_INCLUDE_DIR re2/re2.h REQUIRED)
find_library(STRANDLOG_RE2_LIBRARY re2 REQUIRED)
add_library(strandlog_re2 UNKNOWN IMPORTED)
set_target_properties(strandlog_re2 PROPERTIES
  IMPORTED_LOCATION ${STRANDLOG_RE2_LIBRARY} INTERFACE_INCLUDE_DIRECTORIES ${STRANDLOG_RE2_INCLUDE_DIR})

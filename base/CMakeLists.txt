strandlog_library(base
  SOURCES
    bytes.cc
    check.cc
    compression.cc
    crc32c.cc
    descriptors.cc
    entry.cc
    expression.cc
    health.cc
    log.cc
    log_writer.cc
    moment.cc
    option_print.cc
    option_types.cc
    options.cc
    printable.cc
    quantity_text.cc
    record_batch.cc
    system_env.cc
    text_file.cc
    transaction_marker.cc
    usable_cores.cc
  DEPS Threads::Threads
  PRIVATE_DEPS fmt::fmt spdlog::spdlog PkgConfig::STRANDLOG_LZ4 PkgConfig::STRANDLOG_ZSTD ZLIB::ZLIB Snappy::snappy
    Boost::program_options PkgConfig::STRANDLOG_ICU strandlog_re2)

add_subdirectory(security)

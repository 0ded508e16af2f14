strandlog_library(strandlog_tools
  SOURCES
    ask.cc
    bench.cc
    bench_latency.cc
    bookmark.cc
    broker.cc
    cluster.cc
    command.cc
    completion.cc
    consume.cc
    dev.cc
    dev_cluster.cc
    dev_copies.cc
    dev_process.cc
    dev_settings.cc
    input_warnings.cc
    events.cc
    explain.cc
    group.cc
    health.cc
    help.cc
    interrupt.cc
    line_reader.cc
    line_shape.cc
    log.cc
    losses.cc
    member.cc
    misses.cc
    offsets.cc
    output.cc
    partition.cc
    position.cc
    printing.cc
    produce.cc
    record_format.cc
    record_view.cc
    replay.cc
    restore.cc
    time_text.cc
    top.cc
    topic.cc
    waiting.cc
  DEPS client store base)
add_executable(strandlog main.cc)
target_link_libraries(strandlog PRIVATE strandlog_tools)

add_subdirectory(sim)

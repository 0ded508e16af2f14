strandlog_library(strandlog_tools
  SOURCES
    cli/admin/balance.cc
    cli/admin/broker.cc
    cli/admin/cluster.cc
    cli/admin/compact.cc
    cli/admin/events.cc
    cli/admin/group.cc
    cli/admin/health.cc
    cli/admin/health_survey.cc
    cli/admin/losses.cc
    cli/admin/offsets.cc
    cli/admin/partition.cc
    cli/admin/restore.cc
    cli/admin/top.cc
    cli/admin/topic.cc
    cli/admin/txn.cc
    cli/backup/backup.cc
    cli/backup/restoring.cc
    cli/completion.cc
    cli/dev/dev.cc
    cli/dev/dev_cluster.cc
    cli/dev/dev_copies.cc
    cli/dev/dev_process.cc
    cli/dev/dev_settings.cc
    cli/explain.cc
    cli/frame/ask.cc
    cli/frame/command.cc
    cli/frame/interrupt.cc
    cli/frame/output.cc
    cli/frame/position.cc
    cli/frame/time_text.cc
    cli/frame/waiting.cc
    cli/help.cc
    cli/queue/job_process.cc
    cli/queue/queue.cc
    cli/queue/redrive.cc
    cli/queue/work.cc
    cli/records/bench.cc
    cli/records/bench_latency.cc
    cli/records/bookmark.cc
    cli/records/consume.cc
    cli/records/input_warnings.cc
    cli/records/last_records.cc
    cli/records/line_reader.cc
    cli/records/line_shape.cc
    cli/records/log.cc
    cli/records/member.cc
    cli/records/misses.cc
    cli/records/printing.cc
    cli/records/produce.cc
    cli/records/record_format.cc
    cli/records/record_view.cc
    cli/records/replay.cc
    cli/security/acl.cc
    cli/security/client_configs.cc
    cli/security/quota.cc
    cli/security/security.cc
    cli/security/security_directory.cc
    cli/security/user.cc
  COLD "^cli/(admin/|backup/|dev/|queue/|security/|completion|explain|help|frame/(ask|command|position|waiting)|records/(bookmark|last_records))"
  DEPS client store bucket security base)
target_compile_options(strandlog_tools_cold PRIVATE ${STRANDLOG_COLDEST})
set_target_properties(strandlog_tools_cold PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
add_executable(strandlog cli/main.cc)
target_compile_options(strandlog PRIVATE ${STRANDLOG_COLDEST})
target_link_libraries(strandlog PRIVATE strandlog_tools)
strandlog_link_first(strandlog wire base client strandlog_tools)

if(TARGET GTest::gmock)  # the simulator is built from tests/sim
  add_subdirectory(sim)
endif()

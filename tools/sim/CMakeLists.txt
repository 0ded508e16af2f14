# A tool of the developers: built with everything, never installed.
add_executable(strandlog-sim check.cc cpu_limit.cc main.cc marks.cc mutant_table.cc runs.cc shrink.cc totals.cc)
target_link_libraries(strandlog-sim PRIVATE sim)
target_compile_options(strandlog-sim PRIVATE ${STRANDLOG_TEST_CASES})
strandlog_link_first(strandlog-sim store raft wire base broker client fake_disk sim history)

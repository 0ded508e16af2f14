# A tool of the developers: built with everything, never installed.
add_executable(strandlog-sim check.cc cpu_limit.cc main.cc marks.cc mutant_table.cc runs.cc shrink.cc totals.cc)
target_link_libraries(strandlog-sim PRIVATE sim)

strandlog_test(raft_test
  SOURCES append_test.cc change_test.cc cluster.cc cluster_test.cc describe.cc host_test.cc leader_test.cc
    log_view_test.cc progress_test.cc quiet_test.cc quorum_test.cc read_test.cc safety_test.cc
    scenario_test.cc snapshot_test.cc vote_test.cc write_off_test.cc
  DEPS strandlog_raft fast_malloc)
target_compile_options(raft_test PRIVATE ${STRANDLOG_BUSY_TEST_CASES})  # its model runs many seeds
target_compile_definitions(raft_test PRIVATE
  STRANDLOG_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/scenarios")

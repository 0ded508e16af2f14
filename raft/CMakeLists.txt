strandlog_library(raft
  SOURCES change.cc election.cc follower.cc group.cc host.cc invariants.cc leader.cc log_view.cc membership.cc
    memberships.cc progress.cc quorum.cc reads.cc replication.cc sessions.cc step.cc
  DEPS strandlog_base)

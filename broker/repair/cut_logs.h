// Logs that damage to the journal cut: they get back what stood there while nobody leads.
#pragma once

#include <map>
#include <vector>

#include "broker/common/turn.h"
#include "broker/replication/replicas.h"
#include "store/store.h"

namespace strandlog::broker {

/// A leader sends what is missing by itself. Where none is heard, perhaps because all copies were
/// cut, each log takes what its journal still has behind the damage, and tells the other brokers
/// what it lacks before that (ADR 30); `Mending` there sends it. Used by the shard's thread.
class CutLogs {
 public:
  /// Those that a start found in the store.
  CutLogs(const Turn& turn, store::Store& store, Replicas& replicas)
      : turn_(turn), store_(store), replicas_(replicas) {
    find_cut_logs();
  }

  /// Looks at each of them again: once a second, and whenever it grew.
  void tick();
  /// What comes next in those that nobody leads, to be told to the other brokers: at most so many,
  /// in turns.
  std::vector<wire::DamagedEntries> lacking(size_t most) const;
  /// Whether such entries from another broker are for one of them; they are dropped unless they
  /// are what stood there.
  bool take(const wire::RaftMessage& message, const std::vector<Bytes>& frames);

 private:
  struct Cut {
    Index last;  ///< where it ended when it was looked at
    Time next;   ///< when it is due again, or for the first time
  };
  void find_cut_logs();
  void regain(Replica& replica, const store::ReplicaState& state);
  void take(Replica& replica, const wire::DamagedEntries& lacks, const std::vector<Bytes>& frames);

  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  std::map<Uid, Cut> cut_;
  std::map<Uid, wire::DamagedEntries> lacking_;
};

}  // namespace strandlog::broker

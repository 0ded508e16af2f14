// Logs that damage to the journal cut: they get back what stood there while nobody leads.
#pragma once

#include <map>
#include <vector>

#include "broker/common/turn.h"
#include "broker/replication/replicas.h"
#include "broker/view/shard_context.h"
#include "store/store.h"

namespace strandlog::broker {

/// A leader sends what is missing by itself. Where none is heard, perhaps because all copies were
/// cut, each log takes what its journal still has behind the damage, and tells the other brokers
/// what it lacks before that (ADR 30); `Mending` there sends it. A partition's only replica waits
/// for `restore force` instead. Used by the shard's thread.
class CutLogs {
 public:
  /// Those that a start found in the store.
  explicit CutLogs(const ShardContext& context)
      : turn_(context.turn),
        store_(context.store),
        replicas_(context.replicas),
        catalog_(context.catalog),
        broker_state_(context.broker_state),
        reporter_(context.reporter) {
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
  void continue_alone(Replica& replica);
  void take(Replica& replica, const wire::DamagedEntries& lacks, const std::vector<Bytes>& frames);

  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const BrokerState& broker_state_;
  EventReporter& reporter_;
  std::map<Uid, Cut> cut_;
  std::map<Uid, wire::DamagedEntries> lacking_;
};

}  // namespace strandlog::broker

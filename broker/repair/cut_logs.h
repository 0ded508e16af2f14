// Logs that damage to the journal cut: they get back what stood there while nobody leads.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "broker/common/turn.h"
#include "broker/replication/replicas.h"
#include "broker/view/shard_context.h"
#include "store/store.h"

namespace strandlog::broker {

/// A leader sends what is missing by itself. Where none is heard, perhaps because all copies were
/// cut, each log takes what its journal still has behind the damage, and tells the other brokers
/// what it lacks (ADR 30); `Mending` there sends what it has of that. A gap that nobody can fill
/// waits for `restore force`, and then gets a loss marker (ADR 73). Used by the shard's thread.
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
  /// The gaps of those that nobody leads, to be told to the other brokers: at most so many,
  /// in turns.
  std::vector<wire::DamagedEntries> lacking(size_t most) const;
  /// Whether such entries from another broker are for one of them.
  bool take(const wire::RaftMessage& message, const std::vector<Bytes>& frames);

 private:
  struct Cut {
    Index last;  ///< where it ended when it was looked at
    Time next;   ///< when it is due again, or for the first time
    Time grown = {};  ///< when it last got an entry, a leader or another voter to ask
    size_t voters_alive = 0;
    uint64_t collected_bytes = 0;               ///< from other brokers, since it last grew
    std::set<int64_t> whole_transactions = {};  ///< see fill_gap()
  };
  void find_cut_logs();
  void look_at(Replica& replica, Cut& cut);
  /// Appends the remnants that continue the log. False if there are none.
  bool regain(Replica& replica);
  /// Appends the next part of what follows a gap. False if nothing can follow.
  bool fill_next_gap(Replica& replica, Cut& cut);
  void continue_by_force(Replica& replica, Cut& cut, const CatalogPartition& partition);
  void ask_for_operator(const Replica& replica);
  bool take_whole_gap(Replica& replica, const wire::DamagedEntries& gap, ByteView sent);

  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const BrokerState& broker_state_;
  EventReporter& reporter_;
  std::map<Uid, Cut> cut_;
  std::map<Uid, std::vector<wire::DamagedEntries>> lacking_;
  size_t gaps_ = 0;               ///< in `lacking_`, as of the last tick
  uint64_t collected_bytes_ = 0;  ///< of all
};

}  // namespace strandlog::broker

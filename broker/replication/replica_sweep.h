// ReplicaSweep: periodic work on the replicas that need it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <variant>

#include "broker/common/sweep.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {

/// A Sweep whose passes visit only the replicas that have had an event or a change in the catalog,
/// or whose last visit has asked for another. A pass visits all after a change of the catalog that
/// may concern all. It also does so once per
/// idle_period_ms(), for what changes without an event, such as the wall clock.
class ReplicaSweep {
 public:
  /// Returns true if the replica needs the next pass even if it does not change.
  using Visit = std::function<bool(const Replica&)>;

  explicit ReplicaSweep(Replicas& replicas) : replicas_(replicas) {}

  /// As Sweep::start(). `catalog` is Catalog::shared_version().
  bool start(Time now, int64_t period_ms, Index catalog);
  /// As Sweep::step().
  bool step(Time now, const Visit& visit);
  void hurry() { sweep_.hurry(); }
  /// The next pass visits all replicas.
  void include_all() { last_full_pass_.reset(); }
  int64_t idle_period_ms() const { return Sweep<Uid>::idle_period_ms(replicas_.all().size()); }

 private:
  /// False if there are too many for one turn.
  bool add_changed();

  Replicas& replicas_;
  Sweep<Uid> sweep_;
  std::map<Uid, std::monostate> due_;
  bool is_full_pass_ = true;
  std::optional<Time> last_full_pass_;
  Index catalog_;
  uint64_t started_at_ = 0;  ///< in ticks
};

}  // namespace strandlog::broker

#include "broker/replication/replica_sweep.h"

#include <utility>
#include <vector>

namespace strandlog::broker {

bool ReplicaSweep::start(Time now, int64_t period_ms, Index catalog) {
  if (!sweep_.start(now, period_ms)) return false;
  is_full_pass_ = std::exchange(catalog_, catalog) != catalog || !last_full_pass_ ||
                  now >= last_full_pass_->plus_ms(idle_period_ms()) || !add_changed();
  started_at_ = replicas_.ticks();
  if (!is_full_pass_) return true;
  last_full_pass_ = now;
  due_.clear();
  return true;
}

bool ReplicaSweep::add_changed() {
  constexpr size_t kMaxChanged = 4096;
  size_t count = 0;
  for (const Replica* replica : replicas_.by_change()) {
    if (replica->changed_at < started_at_) break;
    if (++count > kMaxChanged) return false;
    due_.try_emplace(replica->spec.uid);
  }
  return true;
}

bool ReplicaSweep::step(Time now, const Visit& visit) {
  if (is_full_pass_) {
    return sweep_.step(now, replicas_.all(), [&](Uid uid, const Replica& replica) {
      if (visit(replica)) due_.try_emplace(due_.end(), uid);
    });
  }
  std::vector<Uid> finished;
  const bool has_ended = sweep_.step(now, due_, [&](Uid uid, std::monostate) {
    const Replica* replica = replicas_.find(uid);
    if (replica == nullptr || !visit(*replica)) finished.push_back(uid);
  });
  for (const Uid uid : finished) due_.erase(uid);
  return has_ended;
}

}  // namespace strandlog::broker

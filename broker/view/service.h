// Service: a group of parts that the event loop drives through one interface.
#pragma once

#include "base/env.h"
#include "broker/replication/replicas.h"
#include "store/store.h"

namespace strandlog::broker {

/// Shard calls these in the order below, on its thread, in every turn unless a comment says
/// otherwise. None may block. A service passes each call on to those of its parts that need it.
class Service {
 public:
  virtual ~Service() = default;

  /// Every service sees every read, and each part takes those whose tickets it has drawn.
  virtual void on_read(const store::ReadDone& /*event*/) {}
  /// Once per BrokerConfig::tick_ms. After a pause, one call stands for all that were missed. A
  /// broker with a stale data directory calls neither this nor poll(). Below the floor level, it
  /// calls them only for the services that the catalog needs.
  virtual void tick() {}
  /// For parts with timers of their own.
  virtual void poll() {}
  /// For each event of a Raft group. `replica` is null if it has been closed since.
  virtual void on_event(const ReplicaEvent& /*event*/, const Replica* /*replica*/) {}
  /// Continues the work that the reads and events have unblocked.
  virtual void run() {}
  /// Continues the work that waits for the responses of InternalClient. Called again after each
  /// exchange() that has done something, so it must be cheap when nothing is ready.
  virtual void resume() {}
  /// Fails the requests whose deadlines have passed.
  virtual void expire() {}
  /// When it needs a turn even if nothing arrives. Ticks need not be included.
  virtual Time next_deadline() const { return Time{INT64_MAX}; }
};

}  // namespace strandlog::broker

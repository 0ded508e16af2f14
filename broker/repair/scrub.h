// Scrub: reads what lies on this disk again and again, so that damage is found while others are
// whole.
#pragma once

#include <optional>

#include "broker/common/config.h"
#include "broker/common/event_reporter.h"
#include "broker/common/sweep.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "store/store.h"

namespace strandlog::broker {

/// Goes once through all logs in `scrub.interval`, a mebibyte at a time, on the readers' lane, and
/// beyond a second's first mebibyte only in its first tenth. What it finds is the store's to tell
/// (store::EntriesDamaged, store::HeaderDamaged). The journal it has renewed as often, hourly at
/// most, and at once when a file of it is gone. Used by the shard's thread.
class Scrub {
 public:
  Scrub(const BrokerConfig& config, const Self& self, const Turn& turn, store::Store& store,
        EventReporter& reporter, uint64_t ticket)
      : config_(config),
        self_(self),
        turn_(turn),
        store_(store),
        reporter_(reporter),
        ticket_(ticket) {}
  void tick();
  /// Of the journal; tick() does it each second.
  void look_for_deleted_files();
  void on_read(const store::ReadDone& event);

 private:
  void renew_journal();
  void choose_beginning();
  uint64_t all_bytes() const;
  bool may_read() const;
  void read_on();
  bool is_left(const store::ReplicaState& state);
  void go_on_behind(Index damaged_end);
  void next_replica();

  const BrokerConfig& config_;
  const Self& self_;
  const Turn& turn_;
  store::Store& store_;
  EventReporter& reporter_;
  const uint64_t ticket_;  ///< of its one read at a time
  Time next_look_;
  Sweep<Uid> measuring_;
  uint64_t measured_bytes_ = 0, measuring_bytes_ = 0;  ///< of all logs: the last pass, and this one
  Time renewed_at_;                                    ///< the journal
  int64_t share_ = 0;                                  ///< bytes to read in one look
  int64_t due_bytes_ = 0;    ///< to read by now; below 0 after a long read
  int64_t floor_bytes_ = 0;  ///< until no more than these are due, it reads however long that takes
  Time rests_at_;            ///< else until then
  Uid uid_;                  ///< whose log is read now …
  Index next_{1};            ///< … from where on …
  std::optional<Index> until_;  ///< … and how far it went then: it may grow faster than it is read
  bool is_reading_ = false;
};

}  // namespace strandlog::broker

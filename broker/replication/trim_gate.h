// TrimGate: the only way to move the start of a log. A trim deletes records permanently.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "store/store.h"

namespace strandlog::broker {

class Replicas;
struct Replica;

enum class TrimReason : uint8_t {
  kRetention,
  kDiskBudget,
  kTiering,
  kTieringDisabled,
  kRequest,  ///< by an operator
  kCompaction,
  kRestore,
  kSnapshot,  ///< of an internal log's state
};

/// Invariants, for each log:
/// - At most one trim is pending, and it was planned for the start that it replaces.
/// - The first readable offset never falls, except while a restore builds the log.
/// - The log keeps the configuration at its start, and a snapshot of its queues.
class TrimGate {
 public:
  struct Proposal {
    TrimReason reason;
    store::LogStart expected;  ///< the start that the proposer has planned with
    store::LogStart start;
    store::SharedPrefix prefix = {};
  };

  /// A feature needs a log. Holds are not replicated: each leader's features place their own.
  struct Hold {
    enum class Effect : uint8_t {
      /// Retention, the disk budget and tiering propose nothing beyond `from`.
      kStopsExpiry,
      /// No record from `from` on expires by age. Limits on size still apply.
      kStopsAging,
      /// This replica carries out no committed trim, for at most kMaxDelayMs and unless its disk is
      /// full. Readers see the new start at once.
      kDelaysRemoval,
    };
    std::string name;
    Effect effect = Effect::kStopsExpiry;
    Time until{INT64_MAX};
    Offset from = {};  ///< with kStopsExpiry, 0 means that the start must not change at all
  };
  static constexpr int64_t kMaxDelayMs = 60'000;

  TrimGate(Replicas& replicas, const Time& now) : replicas_(replicas), now_(now) {}

  /// Replaces a hold of the same name.
  void hold(Uid uid, Hold wanted);
  void release(Uid uid, std::string_view name);
  /// Those that have not expired.
  std::vector<Hold> holds(Uid uid) const;
  /// The lowest offset that a hold keeps from trims with this reason.
  std::optional<Offset> held_from(Uid uid, TrimReason reason) const;
  /// The lowest hold with kStopsAging. Whoever plans an expiry by age must stop there.
  std::optional<Hold> aging_hold(Uid uid) const;
  /// Its offset, or the highest one.
  Offset ages_below(Uid uid) const;

  /// Appends the trim entry. kBusy: it is stale, held or too early, and may be planned again.
  /// kConflict: it would break an invariant. Otherwise as Replicas::propose().
  Result<void> propose(Replica& leader, const Proposal& proposal);

  using QueueSnapshotWriter = std::function<Result<void>(Replica&)>;
  void set_queue_snapshot_writer(QueueSnapshotWriter writer) {
    write_queue_snapshot_ = std::move(writer);
  }

  // ---- for Replicas
  /// Asked in each turn while a committed trim waits.
  bool delays_removal(Uid uid);
  void on_removed(Uid uid) { delayed_since_.erase(uid); }
  void on_closed(Uid uid);

 private:
  Result<void> check(const Replica& leader, const Proposal& proposal) const;

  Replicas& replicas_;
  const Time& now_;
  std::map<Uid, std::vector<Hold>> holds_;
  std::map<Uid, Time> delayed_since_;
  QueueSnapshotWriter write_queue_snapshot_;
};

}  // namespace strandlog::broker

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

/// The lowest offset that a log with this start and prefix holds.
inline Offset first_kept(const store::LogStart& start, const store::SharedPrefix& prefix) {
  return prefix ? prefix->start : start.first_readable();
}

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

/// What may expire from a log now.
struct ExpiryRule {
  int64_t ms = -1, bytes = -1;  ///< the topic's retention; -1: no limit
  /// A restore or the end of a link has paused expiry by age. Tombstones stay too.
  bool is_paused = false;
  /// A link or a running restore owns the log start, so nothing expires.
  bool is_frozen = false;
  Offset ages_below{UINT64_MAX};         ///< later records do not expire by age
  std::optional<Offset> held_from = {};  ///< see TrimGate::Hold::Effect::kStopsExpiry
  int64_t compaction_lag_ms = 0;         ///< compaction spares younger records
};

/// Invariants, for each log:
/// - No trim passes a hold, or deletes by age what the ExpiryRule keeps. Where size or compaction
///   may be the reason, the proposal's `aged_to` says how far age is.
/// - At most one trim is pending, and it was planned for the start that it replaces.
/// - The first readable offset never falls, except while a restore builds the log.
/// - From feature level 24, a trim carries the times of all records that the log has lost.
/// - The log keeps the configuration at its start, and a snapshot of its queues with all its pages.
class TrimGate {
 public:
  struct Proposal {
    TrimReason reason;
    store::LogStart expected;  ///< the start that the proposer has planned with
    store::LogStart start;
    store::SharedPrefix prefix = {};
    Offset aged_to = {};  ///< it deletes records below this offset because of their age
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
  /// The lowest hold with kStopsAging.
  std::optional<Hold> aging_hold(Uid uid) const;
  /// The topic's rule, limited by the holds. Every planner starts from it.
  ExpiryRule expiry_rule(const Replica& replica) const;
  /// Whether propose() would accept this Proposal::aged_to now.
  bool may_age(const Replica& replica, Offset aged_to) const;

  /// Appends the trim entry. kBusy: it is stale, held or too early, and may be planned again.
  /// kConflict: it would break an invariant. Otherwise as Replicas::propose().
  Result<void> propose(Replica& leader, Proposal proposal);

  /// It gives the part of the rule that the catalog and the clock decide.
  using TopicRule = std::function<ExpiryRule(const Replica&)>;
  void set_topic_rule(TopicRule rule) { topic_rule_ = std::move(rule); }

  /// For how long a leader's index of keys needs records to stay.
  struct KeyNeeds {
    std::string_view hold;  ///< its name for operators; empty if it needs nothing
    int64_t retention_ms = 0, compaction_lag_ms = 0;
  };
  using KeyRule = std::function<KeyNeeds(const Replica&)>;
  void set_key_rule(KeyRule rule) { key_rule_ = std::move(rule); }
  KeyNeeds key_needs(const Replica& replica) const {
    return key_rule_ ? key_rule_(replica) : KeyNeeds{};
  }

  /// Of the records below `end`, including those that are deleted already. Nothing if there are
  /// none, or if the log stores no such times.
  std::optional<DeletedTimes> times_below(const Replica& replica, Offset end) const {
    return find_times_ ? find_times_(replica, end) : std::nullopt;
  }
  using TimesFinder = std::function<std::optional<DeletedTimes>(const Replica&, Offset)>;
  void set_times_finder(TimesFinder finder) { find_times_ = std::move(finder); }

  /// It appends what the log's queues need of the entries up to an index. kBusy: ask again.
  using QueueKeeper = std::function<Result<void>(Replica&, Index)>;
  void set_queue_keeper(QueueKeeper keeper) { keep_queues_ = std::move(keeper); }

  // ---- for Replicas
  /// Asked in each turn while a committed trim waits.
  bool delays_removal(const Replica& replica);
  void on_removed(Uid uid) { delayed_since_.erase(uid); }
  void on_closed(Uid uid);

 private:
  Result<void> check(const Replica& leader, const Proposal& proposal) const;
  void keep_moved_state(const Replica& leader, Proposal& proposal) const;
  bool is_held(const Replica& leader, const Proposal& proposal, Offset kept) const;

  Replicas& replicas_;
  const Time& now_;
  std::map<Uid, std::vector<Hold>> holds_;
  std::map<Uid, Time> delayed_since_;
  std::map<Uid, store::LogPoint> awaiting_queues_;  ///< the end of a trim that the keeper holds up
  TopicRule topic_rule_;
  KeyRule key_rule_;
  TimesFinder find_times_;
  QueueKeeper keep_queues_;
};

}  // namespace strandlog::broker

// Retention: what of a log is old enough, or too much, to be kept.
//
// Whole segments go, the oldest first, as with Kafka; a log whose records are all too old goes as a
// whole. Who operates a cluster may ask for more to go. Only the leader decides, and only by an
// entry of the log (EntryKind::kTrim), so that all replicas begin at the same record.
#pragma once

#include <optional>
#include <vector>

#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/common/broker_state.h"
#include "broker/common/config.h"
#include "broker/common/event_reporter.h"
#include "broker/common/responder.h"
#include "broker/common/turn.h"
#include "broker/partition/batch_starts.h"
#include "broker/replication/peers.h"
#include "broker/replication/replica_sweep.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"
#include "store/store.h"

namespace strandlog::broker {

struct RetentionRule {
  int64_t ms = -1;     ///< after their append records may go; -1: never for their age
  int64_t bytes = -1;  ///< the kept log is as long as this before anything goes; -1: no bound
  Offset before = {};  ///< records below it may go in any case
  std::optional<uint64_t> most = {};     ///< pieces go until the kept log is no longer than this
  std::optional<Offset> held_from = {};  ///< no piece with this offset or a later one goes
  Offset ages_below{UINT64_MAX};         ///< the same, but only for `ms`
};

/// Where a log may begin: behind pieces whose newest record is older than the rule says, behind
/// pieces that the rest is long enough without, behind those that end below `before`, and behind as
/// many as make it longer than `most`, but the newest. Nothing that is not committed goes, nor what
/// holds no record alone, nor anything when the configuration at the new start is not known any
/// more. None: it stays as it is. Pure.
std::optional<store::LogStart> decide_trim(const RetentionRule& rule,
                                           const store::ReplicaState& state,
                                           const std::vector<store::LogPiece>& pieces,
                                           Index committed, int64_t now_ms);

/// How long the longest of some logs may be for `to_go` bytes of them to go: the longest give
/// first. Pure.
uint64_t longest_without(uint64_t to_go, std::vector<uint64_t> lengths);

/// How long a log may be for the disk.budget of every broker with one of its voters.
std::optional<uint64_t> longest_for_voters(const Replica& replica, const PeerHealth& health);

/// The leader's part: looks at every partition this broker leads from time to time. A shard's
/// thread.
class Retention {
 public:
  Retention(const BrokerConfig& config, const Self& self, const Turn& turn,
            const BrokerState& broker_state, store::Store& store, Replicas& replicas,
            const Catalog& catalog, const PartitionLocator& locator, PeerHealth& health,
            Metrics& metrics, EventReporter& reporter)
      : config_(config),
        self_(self),
        turn_(turn),
        broker_state_(broker_state),
        store_(store),
        replicas_(replicas),
        catalog_(catalog),
        locator_(locator),
        health_(health),
        metrics_(metrics),
        reporter_(reporter) {}
  void tick();
  void on_read(const store::ReadDone& event) { batch_starts_.on_read(event); }
  const BatchStarts& batch_starts() const { return batch_starts_; }
  /// Whether the logs here had nine tenths of `disk.budget` at the last look: nothing else is to
  /// come, or what others have here would go for it.
  bool is_near_budget() const { return is_near_budget_; }
  /// Lets go of what may go, and answers at once: whoever asks, asks until the log begins there.
  /// The caller sends the result to the controller, which makes the new starts exact.
  wire::SetLogStartRequest handle(const ReplyTo& to, const wire::TrimRequest& request);

 private:
  ExpiryRule rule_of(const Replica& replica) const {
    return replicas_.trim_gate().expiry_rule(replica);
  }
  void limit_segments(const Replica& replica);
  void report_long_hold(const Replica& replica, const RetentionRule& rule);
  /// Append times never decrease, so a clock that was ahead delays the expiry of later records too.
  bool is_stamped_ahead(const Replica& replica, const ExpiryRule& rule) const;
  void enforce(const Replica& known);
  /// Whether records may have to go before the next pass over all replicas, even if none are added.
  bool may_trim_soon(const Replica& replica) const;
  /// How long a log may be for all that are here to fit `disk.budget`; none: they do. One that is
  /// still to get its vote counts for nothing: it may be given up.
  std::optional<uint64_t> longest_in_budget();
  /// The balancer could move a replica from here to a broker that has room for it.
  bool can_shed_a_replica() const;
  /// The replica is being moved to another broker, or has been.
  bool is_leaving(const Replica& replica) const;
  bool is_tiered_log(const Replica& replica) const;
  bool is_newcomer(const Replica& replica) const;
  bool is_compacted_topic(const Replica& replica) const;
  std::optional<store::LogStart> decide(const Replica& replica, const RetentionRule& rule) const;
  wire::TrimAnswer::Item look_at(const wire::TrimRequest::Item& asked, bool only_plan);
  /// False if it has proposed nothing.
  bool trim(Replica& replica, const store::LogStart& start, TrimReason reason, Offset aged_to = {});

  const BrokerConfig& config_;
  const Self& self_;
  const Turn& turn_;
  const BrokerState& broker_state_;
  store::Store& store_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  PeerHealth& health_;
  Metrics& metrics_;
  EventReporter& reporter_;
  BatchStarts batch_starts_{store_, replicas_};
  ReplicaSweep enforcing_{replicas_};
  Sweep<Uid> limiting_;
  std::pair<wire::Lifetimes, bool> defaults_;  ///< at the last tick, and whether they were known
  Time next_look_;                             ///< at the disk budget
  Index segments_limited_at_;                  ///< Catalog::shared_version() then
  bool is_near_budget_ = false;
  Time budget_waits_until_;  ///< for the balancer
  Time budget_shown_until_;  ///< `health` reports the last deletion
};

}  // namespace strandlog::broker

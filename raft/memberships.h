// Memberships: the configurations of one log; the newest is in force from its append on.
#pragma once

#include <optional>
#include <vector>

#include "raft/membership.h"

namespace strandlog::raft {

/// Raft thesis 4.1: a server uses the latest configuration in its log, committed or not, and falls
/// back to the one before when that entry is overwritten. At most one configuration of a log is not
/// committed, so the last two are enough. Used by one thread.
class Memberships {
 public:
  /// `kept`: at least one, ascending by index; the first needs no entry in the log.
  explicit Memberships(std::vector<Membership> kept);

  const Membership& current() const { return left_ ? *left_ : kept_.back(); }
  /// Whether this replica may lead: it votes, or it did until a configuration that may not be
  /// committed. Who is to stay may have to wait for what it has alone (thesis 4.2.2).
  bool may_lead(Uid uid, Index commit) const;
  /// An entry at `next.index`, above all before.
  void append(Membership next);
  /// The entries from `from` on are gone, and what they set.
  void truncate(Index from);
  /// The whole log was replaced by a state with this configuration.
  void reset(Membership only);
  /// These vote, and nobody else, until the next configuration comes; the log's own stands beside.
  void go_on_with(std::vector<Member> left, bool awaits_voter = false);
  /// Of them, those that have no vote in the log's own configuration only listen: they may have
  /// hardly begun to copy it. Had one voted already, the furthest log, which is the leader's, would
  /// say so.
  void let_newcomers_listen(Uid leader);
  /// Whether the configuration in force is not the log's: a leader appends one like it.
  bool is_reduced() const { return left_.has_value(); }
  /// Whether those that are left could also elect a leader under the log's own configuration.
  bool has_majority_left() const;
  bool has_all_left() const;
  /// The log's own configuration is in force again.
  void end_reduction() { left_.reset(); }
  /// Whether they are in order and none lies above the log's `last` entry.
  bool is_sound(Index last) const;

 private:
  std::vector<Membership> kept_;
  std::optional<Membership> left_;
};

}  // namespace strandlog::raft

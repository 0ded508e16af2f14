// ProgressSync: copies a source's log starts, queues, group offsets and commits of transactions,
// but never before the records that came before them.
#pragma once

#include "broker/link/group_sync.h"
#include "broker/link/whole_queues.h"

namespace strandlog::broker {

class ProgressSync {
 public:
  /// Reads all but the ends, and sets the round's `groups` and `positions`.
  Async<> read(SyncRound& round, SourceMoment& moment);
  /// Reads the ends, and applies the newest moment that the copy has reached.
  Async<> follow(SyncRound& round, SourceMoment moment);
  Async<> sweep(SyncRound& round) { return groups_.sweep(round); }

  /// While the caller holds it, no moment is applied in part.
  LinkLock lock() { return LinkLock(is_applying_); }
  /// When the last applied moment was read.
  const std::optional<Time>& applied_at() const { return applied_at_; }

 private:
  Async<> apply(SyncRound& round, const SourceMoment& moment);
  void note_waiting(SyncRound& round) const;

  GroupSync groups_;
  WholeQueues queues_;
  HeldMoment held_;
  bool is_applying_ = false;
  bool has_coordinators_ = false;  ///< otherwise transactions would get ahead of their offsets
  std::optional<Time> applied_at_;
  /// The copy committed all that arrived until then, and no later moment covers that yet.
  std::optional<Time> cuts_since_;
};

}  // namespace strandlog::broker

// HoleProof: finds out what each replica had promised in a lost part of the journal (ADR 72).
#pragma once

#include <set>

#include "store/engine/redo.h"
#include "store/journal/replica_summaries.h"
#include "store/memory/replica_table.h"

namespace strandlog::store {

/// It follows redo. After a hole, it collects summaries until their sum is a group commit's digest.
/// It then gives each replica its term, vote and former end.
class HoleProof {
 public:
  /// `shown`: the checkpoint from which redo starts.
  HoleProof(ReplicaTable& table, Redo& redo, RoundNumber shown)
      : table_(table), redo_(redo), shown_(shown) {}

  /// Group commits up to `last` are lost.
  void on_hole(RoundNumber last);
  /// Call it after the redo of each group commit whose head is intact. kCorruption if a hole had a
  /// note that the metadata copy lacks.
  Result<void> on_head(const RoundHead& head);
  /// The same for a digest that says nothing about the journal's end.
  Result<void> on_digest(const JournalDigest& digest);
  /// At the end of the journal. Unless a summary follows the last hole, a replica may have promised
  /// anything. It gets a term beyond all that the hole can hide, and an unknown end (ADR 73).
  /// Returns the number of those replicas.
  size_t mark_ends_unknown(Term highest_known);

  bool is_open() const { return is_open_; }
  bool has_seen_digest() const { return has_seen_digest_; }
  RoundNumber last_note() const { return last_note_; }

 private:
  void restore(Uid uid, const ReplicaSummary& summary);

  ReplicaTable& table_;
  Redo& redo_;
  const RoundNumber shown_;
  ReplicaSummaries summaries_;
  std::set<Uid> described_;  ///< since the last hole
  bool is_open_ = false;
  bool follows_hole_ = false;
  bool has_seen_digest_ = false;
  RoundNumber last_note_;
};

}  // namespace strandlog::store

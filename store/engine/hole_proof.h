// HoleProof: finds out what each replica had promised in a lost part of the journal (ADR 72).
#pragma once

#include <optional>
#include <string>

#include "store/journal/replica_summaries.h"
#include "store/memory/replica_table.h"

namespace strandlog::store {

/// It follows redo. After a hole, it collects summaries until their sum is a group commit's digest.
/// It then gives each replica its term, vote and former end.
class HoleProof {
 public:
  /// `shown`: the checkpoint from which redo starts.
  HoleProof(ReplicaTable& table, RoundNumber shown) : table_(table), shown_(shown) {}

  /// Group commits up to `last` are lost.
  void on_hole(RoundNumber last);
  /// Call it after the redo of each group commit whose head is intact.
  void on_head(const RoundHead& head);

  bool is_open() const { return open_hole_.has_value(); }
  /// Why the store cannot continue, if the journal ends here.
  std::optional<std::string> failure() const;
  bool has_seen_digest() const { return has_seen_digest_; }
  RoundNumber last_note() const { return last_note_; }

 private:
  void check_first_digest(const std::optional<JournalDigest>& digest);
  void restore(Uid uid, const ReplicaSummary& summary);

  ReplicaTable& table_;
  const RoundNumber shown_;
  ReplicaSummaries summaries_;
  std::optional<RoundNumber> open_hole_;
  bool follows_hole_ = false;
  bool has_seen_digest_ = false;
  RoundNumber last_note_;
  std::string failure_;
};

}  // namespace strandlog::store

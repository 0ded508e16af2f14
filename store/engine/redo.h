// Redo: applies the items of journalled rounds to a replica table, in order.
#pragma once

#include <set>
#include <vector>

#include "base/env.h"
#include "store/format/journal_format.h"
#include "store/journal/metadata_copy.h"
#include "store/memory/replica_table.h"

namespace strandlog::store {

class Redo {
 public:
  Redo(ReplicaTable& table, Disk& disk, const StoreId& store)
      : table_(table), disk_(disk), store_(store) {}

  /// It is read only once something is lost.
  MetadataCopy& metadata_copy();
  /// After a loss, a replica whose creation is missing is made from the metadata copy, with an
  /// empty log. Null if it is not known there either.
  ReplicaLog* find_or_recreate(Uid uid);

  /// Redo continues after this group commit, which a checkpoint shows.
  void begin_after(RoundNumber shown) { last_applied_ = shown; }
  /// Completes a log from a base image. Damage costs what it would in an item of entries.
  void load_tail(ReplicaLog& log, ByteView run, bool is_whole);
  /// Applies one round, whole in `bytes`. A damaged item costs its replica what others have, or
  /// puts it out of service; an error means that the store cannot go on: an item of the whole store
  /// is damaged or unknown.
  Result<void> apply(const RoundHead& head, ByteView bytes);
  /// The round's lists are lost; `items` is what the round after it says of them.
  Result<void> apply_lost(RoundNumber number, const std::vector<RepeatedItem>& items);
  /// Any log may have changed unseen. Until end_hole(), later entries that do not continue their
  /// log are kept as remnants.
  void begin_hole();
  void end_hole() { before_hole_.clear(); }
  /// After the last round. A log with a gap ends before it, and knows how far it went: the others
  /// have the rest. Where no damage explains the gap its replica is out of service.
  void finish();
  /// Something of a round was damaged or lost.
  bool found_damage() const { return found_damage_; }

 private:
  Result<void> apply_item(const Item& item, ByteView payload);
  Result<void> apply_made(const Item& item, ByteView payload);
  void apply_entries(ReplicaLog& log, const Item& item, ByteView run);
  void apply_reference(ReplicaLog& log, const Item& item, ByteView payload);
  void apply_damaged(ReplicaLog& log, Item item, ByteView run);
  void mark_damaged(ReplicaLog& log, ProducerTable producers);
  /// What is whole of a run behind damage.
  void keep_remnants(ReplicaLog& log, ByteView run);
  /// The entries from `first` on are gone, and with them what followed up to `end`.
  void lose(ReplicaLog& log, Index first, LogEnd end);
  void lose_vote(ReplicaState& state, const RepeatedItem& item);
  /// Takes the copy's notes, unless they are older than those of the journal.
  void restore_notes();
  /// Whether the copy shows what this group commit did to notes and lives.
  bool is_copied(RoundNumber number) { return metadata_copy().as_of >= number; }
  /// Whether the first entries after a hole continue the log.
  void check_after_hole(ReplicaLog& log, const Item& item, bool continues);
  void apply_installed(ReplicaLog& log, const Item& item, ByteView payload);
  void apply_truncation(ReplicaLog& log, const Item& item);
  void apply_trim(ReplicaLog& log, const Item& item, ByteView payload);
  void apply_producers(ReplicaLog& log, const Item& item, ByteView payload);
  void apply_life(ReplicaLog& log, const Item& item);

  ReplicaTable& table_;
  Disk& disk_;
  const StoreId store_;
  std::optional<MetadataCopy> copy_;
  RoundNumber last_applied_;
  std::vector<EntryHeader> headers_;
  std::set<Uid> before_hole_;  ///< logs that no entry has continued since
  bool found_damage_ = false;
};

}  // namespace strandlog::store

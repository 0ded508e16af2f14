// KeyIndex: one replica's index of keys and message IDs, as the state store has it.
#pragma once

#include <set>

#include "broker/keys/key_runs.h"

namespace strandlog::broker {

/// A change takes effect in memory, and save() stores it. After a crash the store has an earlier
/// head with all of its runs, because their pages are erased only together with a later one.
class KeyIndex {
 public:
  /// A run whose pages are being stored. Unless the index takes it, they are erased again.
  class Draft {
   public:
    explicit Draft(KeyIndex& index);
    Draft(const Draft&) = delete;
    Draft& operator=(const Draft&) = delete;
    ~Draft() { index_.drafts_.erase(id_); }

    /// Stores some of the writer's pages, and removes them from it. With `is_whole`, the writer has
    /// finished. True if there is more to store. kBusy: try again.
    Result<bool> store(PageWriter& writer, bool is_whole);
    /// Requires that all is stored. Nothing if it has no posting.
    std::optional<KeyRun> take(const PageWriter& writer, Offset begin, Offset end,
                               Offset misplaced_end);

   private:
    KeyIndex& index_;
    const uint64_t id_;
    uint32_t pages_ = 0;
  };

  static constexpr std::string_view kMachinePrefix = "keys-";

  /// An empty one. No other index may ever have had this machine.
  KeyIndex(store::StateStore& store, KeyRows rows, KeyHead head)
      : store_(store), rows_(std::move(rows)), head_(std::move(head)) {}
  /// Null if it cannot be read. Waits for the disk.
  static std::unique_ptr<KeyIndex> load(store::StateStore& store, KeyRows rows);

  const KeyHead& head() const { return head_; }
  const KeyRows& rows() const { return rows_; }

  /// The log now begins there.
  void drop_below(Offset start);
  /// Compaction has rewritten the log below `end`.
  void set_prefix(Index version, Offset end);
  /// The records from the head's `end` up to this one. `index` and `term` are as in the head.
  void extend(Offset end, std::optional<KeyRun> run, Index index, Term term);
  /// The records from the head's `stale_begin` up to `end`.
  void refresh(Offset end, std::optional<KeyRun> run);
  /// Takes the merge of the runs with IDs from `first` to `last`. Requires that they are there.
  void replace(uint64_t first, uint64_t last, std::optional<KeyRun> run);
  void add_loss(const wire::KeyLoss& loss);

  /// It has changes or unused pages that save() would write or erase.
  bool needs_save() const;
  /// Stores the head, and erases some unused pages. kBusy: try again.
  Result<void> save();
  /// Frees all rows. Nothing else may be called afterwards.
  void discard() { store_.discard(rows_.machine); }

 private:
  Result<void> apply(store::StateBatch& batch, const KeyHead& head);
  /// Ends the runs' ranges that lie in [from, to).
  void cut(Offset from, Offset to);
  void insert(std::optional<KeyRun> run);

  store::StateStore& store_;
  const KeyRows rows_;
  KeyHead head_;
  std::set<uint64_t> drafts_;
  bool is_changed_ = false;
};

}  // namespace strandlog::broker

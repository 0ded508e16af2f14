// KeyIndexer: keeps one replica's index of keys, and its tail as a leader, in step with the log.
#pragma once

#include "broker/keys/key_context.h"
#include "broker/keys/key_index.h"
#include "broker/keys/key_scan.h"

namespace strandlog::broker {

/// The index has only committed and durable records below the first open transaction, so nothing
/// that it has is ever taken back. The tail has what a leader has appended after them.
class KeyIndexer {
 public:
  /// `saved` may be null.
  KeyIndexer(KeyContext& context, Uid uid, std::unique_ptr<KeyIndex> saved)
      : context_(context), uid_(uid), index_(std::move(saved)) {}
  KeyIndexer(const KeyIndexer&) = delete;
  KeyIndexer& operator=(const KeyIndexer&) = delete;
  ~KeyIndexer();

  /// Applies what has happened to the log and the topic. Call it before anything else in a turn,
  /// and after every wait. False: the index cannot be used or extended now.
  bool follow(Replica& replica, const CatalogTopic& topic);
  /// Ends all work, until the next follow().
  void suspend();
  /// Frees the rows. The next follow() begins an empty index.
  void discard();
  /// A read of the index has failed, or has shown that it is wrong. It is built again.
  void rebuild(const Error& why);

  // ---- these require that follow() has returned true
  const KeyIndex& index() const { return *index_; }
  KeyTail& tail() { return tail_; }
  /// The index and the tail have every record below this offset.
  bool covers(Offset end) const {
    const Offset indexed = index_->head().end;
    return indexed >= end || (indexed >= tail_.begin() && tail_.end() >= end);
  }
  /// Starts the work that is due. Returns when to call it again, even without a change.
  Time advance(Replica& replica);
  /// For a leader: whether the partition has a misplaced key. Nothing until it has indexed what was
  /// stored before the catalog's entry `since`.
  std::optional<bool> verdict(const Replica& leader, Index since);

  /// The leader has appended it. Anything else that takes offsets makes the tail start over.
  void on_append(KeyedBatch batch);
  /// Drops the oldest batches of the tail, until it has at most so many bytes.
  void shrink_tail(size_t bytes);
  /// The keys after the index are too many for the tail, so only the index can close the gap.
  bool is_gap_oversized() const { return index_ && oversized_from_ == index_->head().end; }
  uint64_t stored_bytes() const { return index_ ? index_->head().bytes() : 0; }
  /// It is far behind the log.
  bool is_building() const { return is_building_; }
  /// It cannot grow.
  bool lacks_space() const;

 private:
  /// The offsets that one read has covered.
  struct Read {
    KeyedRange range;
    SortedKeys sorted = {};
    Index last = {};
    Term last_term = {};
    bool is_cut = false;
  };
  enum class Purpose : uint8_t { kExtend, kRefresh, kTail };

  bool has_diverged(const Replica& replica, const wire::KeyPlacement& placement) const;
  bool follow_start(const Replica& replica);
  void follow_prefix(const Replica& replica);
  void follow_tail(const Replica& replica);
  void count_tail();
  void report_deleted_ids(const Replica& replica, Offset start) const;
  void on_failure(const Error& error);
  bool reserve(uint64_t& share, uint64_t bytes);

  // ---- key_indexer_work.cc
  /// The last entry that the index may have.
  static Index last_indexable(const Replica& replica);
  bool is_urgent(const Replica& replica) const;
  Time start_scan(const Replica& replica);
  Time start_merge();
  void take_result(std::optional<Async<>>& task, Time& retry_at);
  /// Tells the context when the task has ended.
  Async<> watched(Async<> task);
  Async<Read> read(Purpose purpose, Offset from, Offset to);
  Async<> scan(Purpose purpose, bool goes_first);
  Async<> fill_tail();
  Async<> merge(size_t first, size_t end);
  Async<> store(KeyIndex::Draft& draft, PageWriter& pages, bool is_whole);

  KeyContext& context_;
  const Uid uid_;
  std::unique_ptr<KeyIndex> index_;
  KeyTail tail_;
  Term tail_term_;  ///< 0 unless it leads
  size_t counted_tail_bytes_ = 0;
  uint64_t scan_reservation_ = 0, merge_reservation_ = 0;
  store::SharedPrefix prefix_;  ///< the log's, as of follow()
  Index prefix_version_;
  bool must_rebuild_ = false;

  std::optional<Index> read_to_;  ///< it has the entries up to here
  uint64_t read_bytes_ = 0;       ///< the log's size then
  bool is_building_ = true;
  bool has_more_ = false;  ///< the last read was cut short
  std::optional<Time> behind_since_, start_fell_at_, has_dead_postings_since_, lacks_space_since_;
  std::pair<Index, Offset> check_;  ///< the catalog's entry, and the log's end when it was seen
  std::optional<Offset> oversized_from_;
  Time scan_again_, merge_again_, fill_again_;
  // They use the rest, so they end first.
  std::optional<Async<>> scan_, merge_;
};

}  // namespace strandlog::broker

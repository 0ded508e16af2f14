// TransactionTable: the open and the aborted transactions of one partition's log.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/entry.h"
#include "base/transaction_marker.h"

namespace strandlog::store {

class FieldReader;
class FieldWriter;

/// The producer of a transactional batch. `batch` needs only its header.
std::optional<int64_t> transactional_producer_of(ByteView batch);

/// A function of the log's entries. It relies on the coordinator beginning a producer's next
/// transaction only after the previous marker is committed. So Raft can truncate only the last
/// marker of each producer, and the table remembers no earlier committed transactions.
class TransactionTable {
 public:
  /// The leader refuses to open a transaction beyond these.
  static constexpr size_t kMaxOpen = 4096;
  static constexpr size_t kMaxAborted = 500'000;
  /// The table forgets the last marker of further producers, oldest first.
  static constexpr size_t kMaxEnded = 10'000;

  struct Transaction {
    int64_t producer = -1;
    int16_t epoch = 0;
    Index first_index;  ///< 0: it has no batch in this log
    Offset first_offset;
    Index marker_index = {};  ///< 0: it is open
    Offset marker_offset = {};
    uint64_t serial = 0;  ///< of its marker
    bool operator==(const Transaction&) const = default;
  };

  /// `body` is a whole marker, or at least the header of a batch. Other kinds change nothing.
  void add(const EntryHeader& header, ByteView body);
  /// The entries after `last` are gone.
  void cut(Index last);
  /// The entries up to `last` are gone.
  void trim(Index last);

  const std::map<int64_t, Transaction>& open() const { return open_; }
  /// The producer's last marker; null if none is known. Its transactions up to that serial have
  /// ended here.
  const Transaction* last_ended(int64_t producer) const;
  /// A producer's last marker has this offset.
  bool has_marker_at(Offset offset) const;
  /// The earliest transaction without a marker up to `commit`; null if there is none.
  const Transaction* first_undecided(Index commit) const;
  /// Those that overlap the offsets [begin, end), in the order of their markers.
  std::vector<Transaction> aborted_in(Offset begin, Offset end) const;
  size_t aborted_count() const { return aborted_.size(); }
  size_t ended_count() const { return ended_.size(); }
  /// Forgets all but the newest `count` markers.
  void limit_ended(size_t count);

  bool empty() const { return open_.empty() && ended_.empty() && aborted_.empty(); }
  void encode(FieldWriter& writer) const;
  /// The reader tells whether the bytes were sufficient.
  static TransactionTable decode(FieldReader& reader);
  bool operator==(const TransactionTable& other) const {
    return open_ == other.open_ && ended_ == other.ended_ && aborted_ == other.aborted_;
  }

 private:
  void set_ended(const Transaction& transaction);
  void add_aborted(const Transaction& transaction);
  void reopen(Transaction transaction, Index last);

  std::map<int64_t, Transaction> open_;
  std::map<int64_t, Transaction> ended_;
  std::set<std::pair<Index, int64_t>> by_marker_;  ///< of ended_
  std::vector<Transaction> aborted_;
  uint64_t longest_aborted_ = 0;  ///< in offsets; an upper bound
};

}  // namespace strandlog::store

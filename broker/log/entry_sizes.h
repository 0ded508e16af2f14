// EntrySizes: finds a batch within an object of the archive, without downloading the object.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "broker/view/shard_context.h"
#include "store/archive/layout.h"

namespace strandlog::broker {

/// An object has consecutive entries, so their sizes give each one's position. Every replica notes
/// the sizes in the state store while the entries are in memory. A gap costs one download of the
/// whole object, which fills it. Readers must check what they get: a forced recovery reuses
/// indexes.
class EntrySizes {
 public:
  explicit EntrySizes(const ShardContext& context) : context_(context) {}

  /// It keeps the sizes of the replica's local entries, and of those from `from` on. Nothing: none.
  void keep(Uid uid, std::optional<Offset> from);
  /// The replica's commit index has moved.
  void advanced(Uid uid) {
    if (logs_.contains(uid)) grown_.insert(uid);
  }
  /// For a whole object. `source` is the Raft group that wrote it. False if it should be repeated.
  bool add_object(Uid uid, const GroupId& source, const Bytes& entries);
  /// The entry that has `from`, and those after it that fit into `max_bytes`.
  std::optional<store::ObjectRequest::Range> find(Uid uid, const GroupId& source,
                                                  const store::LogObject& object, Offset from,
                                                  uint64_t max_bytes);
  /// Notes new entries, and erases some of the rows that are no longer needed.
  void tick();
  uint64_t stored_bytes() const;

 private:
  /// Consecutive entries.
  struct Row {
    struct Entry {
      uint64_t bytes = 0, offsets = 0;
    };
    Index first;
    Offset begin;
    std::vector<Entry> entries;

    Index next() const { return first.plus(entries.size()); }
    Offset end() const;
    uint64_t log_bytes() const;
    static std::optional<Row> decode(ByteView bytes);
    Bytes encode() const;
  };
  struct Log {
    Offset kept_from;
    Index followed_to;
    Row open;
  };

  void follow(const Replica& replica, Log& log);
  static void add(const std::string& prefix, const EntryHeader& header, Row& row,
                  store::StateBatch& batch);
  static void close(const std::string& prefix, Row& row, store::StateBatch& batch);
  void close_open_row(Uid uid, Log& log);
  bool is_needed(Uid uid, Offset end) const;
  void prune();
  bool save();

  const ShardContext context_;
  std::map<Uid, Log> logs_;
  std::set<Uid> grown_;
  std::set<Uid> unneeded_;  ///< since keep() has said so
  store::StateBatch unsaved_;
  std::optional<std::string> pruned_to_;  ///< nothing between passes
  Time next_pass_;
};

}  // namespace strandlog::broker

// GroupLog: a partition of __groups on this broker: what is committed, applied to a GroupTable.
#pragma once

#include <functional>
#include <vector>

#include "broker/coordinator/group_table.h"
#include "broker/replication/log_snapshot.h"
#include "broker/view/context.h"

namespace strandlog::broker {

/// Every replica applies, so that a new leader has all of it at once. Nothing is kept: a start
/// reads the log again, which begins behind a snapshot (ADR 21). Used by the shard's thread.
class GroupLog {
 public:
  /// An entry was applied; of a commit: what did not count.
  using Applied =
      std::function<void(Index, const wire::groups::Command&, std::vector<wire::TopicPartition>)>;

  GroupLog(Context& context, Uid uid) : context_(context), uid_(uid) {}

  Uid uid() const { return uid_; }
  const GroupTable& table() const { return table_; }
  Index applied() const { return applied_; }
  /// The table is what the log says up to there; false while a snapshot is still to come.
  bool knows_all_to(Index commit) const { return is_whole_ && applied_ >= commit; }
  /// Applies what is committed, as far as it can be read now.
  void advance(const Applied& applied);
  /// False: nothing of it could be applied; a later advance() tries again.
  bool on_read(const store::ReadDone& event, const Applied& applied);
  /// Of a leader: begins its log anew behind a snapshot when it has become long.
  void shorten(Replica& replica);

 private:
  /// False: nothing of it could be applied.
  bool apply(const std::vector<Bytes>& pieces, Index up_to, const Applied& applied);
  void apply_run(ByteView run, Index up_to, const Applied& applied);
  void tell_unreadable(const Error& why);
  /// An error: this build does not understand the entry, and nothing has changed.
  Result<void> apply_entry(const EntryView& entry, const Applied& applied);

  Context& context_;
  Uid uid_;
  GroupTable table_;
  Index applied_;
  bool is_whole_ = true;  ///< false: what came before is missing, and a snapshot to come
  SnapshotParts snapshot_;
  bool reading_ = false;
  bool is_stopped_ = false;          ///< at an entry that this build does not understand
  std::optional<Index> unreadable_;  ///< what comes behind it could not be read; told already
};

}  // namespace strandlog::broker

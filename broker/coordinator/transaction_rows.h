// TransactionRows: the transactional IDs and pending offsets in one partition of __groups.
#pragma once

#include <map>
#include <set>

#include "broker/coordinator/staged_rows.h"
#include "wire/messages.h"

namespace strandlog::broker {

/// A part of the GroupTable's state machine. All of it is in memory.
class TransactionRows {
 public:
  /// Null if the ID is unknown.
  const wire::TransactionState* find(const std::string& id) const;
  const std::map<std::string, wire::TransactionState>& all() const { return states_; }
  /// The IDs whose transaction is open or lacks markers.
  const std::set<std::string>& active() const { return active_; }
  /// The other IDs, each after the time of its last change.
  const std::set<std::pair<int64_t, std::string>>& idle() const { return idle_; }
  /// The partitions in which an open transaction has sent offsets to the group.
  std::vector<wire::TopicPartition> unstable(const std::string& group) const;

  /// What end_offsets() would return now.
  std::vector<wire::CommittedOffset> pending_offsets(const wire::WriteMarkersRequest& marker) const;

  /// A marker for each open transaction that has sent offsets, in the order of their groups.
  std::vector<wire::WriteMarkersRequest> aborts_of_pending_offsets() const;

  void set(const wire::TransactionState& state);
  /// See wire::TransactionState::retire_producer().
  void retire_producers();
  /// False if the transaction has already ended here, or its offsets would exceed 900 KiB.
  bool add_offsets(const wire::groups::Commit& commit, int64_t now_ms);
  /// Returns the transaction's offsets, which are no longer pending.
  std::vector<wire::CommittedOffset> end_offsets(const wire::WriteMarkersRequest& marker,
                                                 int64_t now_ms);
  /// Drops the pending offsets that were sent before one that now counts, so that a late marker
  /// cannot move the group back. A later command gives its offsets a higher time.
  void supersede(const std::string& group, const wire::TopicPartition& where, int64_t sent_ms);
  /// Drops all pending offsets of the group.
  void drop_offsets(const std::string& group);

  /// For a snapshot, beside all().
  std::vector<Bytes> pending_offset_rows() const;
  void add(const wire::TransactionRow& row);
  Result<void> load(const StagedRows& rows);
  /// Puts what has changed since the last call into `rows`.
  void stage(StagedRows& rows);

 private:
  using OffsetsKey = std::pair<std::string, int64_t>;  ///< a group and a producer

  void forget_ended(int64_t now_ms);

  std::map<std::string, wire::TransactionState> states_;
  std::set<std::string> active_;
  std::set<std::pair<int64_t, std::string>> idle_;
  std::map<OffsetsKey, wire::PendingOffsets> offsets_;
  std::set<std::string> changed_states_;
  std::set<OffsetsKey> changed_offsets_;
  int64_t forgotten_ms_ = 0;
};

}  // namespace strandlog::broker

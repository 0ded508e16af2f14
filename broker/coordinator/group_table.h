// GroupTable: the groups in one partition of __groups, as a state machine on its log.
//
// A partition of a topic has one owner at every entry of this log: that alone decides whose commits
// count, whoever coordinates and however late somebody hears of it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/coordinator/expired_groups.h"
#include "broker/coordinator/staged_rows.h"
#include "broker/coordinator/transaction_rows.h"
#include "wire/messages.h"

namespace strandlog::broker {

struct ConsumerGroup {
  struct Owner {
    std::string member;
    uint64_t since = 0;    ///< the generation that made it one
    uint64_t commits = 0;  ///< the highest number of its commits
  };
  uint64_t generation = 0;
  std::map<std::string, wire::GroupMember> members;  ///< by id
  std::map<wire::TopicPartition, Owner> owners;
  std::optional<wire::ClassicGeneration> classic;  ///< only while `members` is empty
  int64_t used_ms = 0;

  bool has_classic_members() const { return classic && !classic->members.empty(); }
  bool has_members() const { return !members.empty() || has_classic_members(); }
  /// The commit's member owns the partition, and the commit is not late.
  bool is_from_owner(const wire::groups::Commit& commit, const wire::TopicPartition& where) const;
  /// The item of a commit outside a transaction counts.
  bool accepts(const wire::groups::Commit& commit, const wire::TopicPartition& where) const;
  /// nullptr: it is none.
  const wire::GroupMember* member(const std::string& id) const;
  /// By each member that owns any.
  std::map<std::string, std::set<wire::TopicPartition>> owned() const;
};

/// Groups and their members are in memory. Offsets are only in `rows`, so that memory does not grow
/// with them once they are saved. Rows: store/format.md, "State".
class GroupTable {
 public:
  GroupTable() = default;
  explicit GroupTable(StagedRows rows) : rows_(std::move(rows)) {}

  /// Applies the command of an entry appended at `time_ms`. Of a commit: what did not count.
  std::vector<wire::TopicPartition> apply(const wire::groups::Command& command, int64_t time_ms);
  /// What these commands would make of the group's members and owners.
  static ConsumerGroup members_after(const std::string& name, const ConsumerGroup& group,
                                     const std::vector<const wire::groups::Command*>& commands);
  /// Applies a loss marker with the body kRetiresProducers.
  void retire_producers() { transactions_.retire_producers(); }
  const std::map<std::string, ConsumerGroup>& groups() const { return groups_; }
  /// nullptr: there is none.
  const ConsumerGroup* find(const std::string& name) const;
  /// In the order of the partitions.
  std::vector<wire::CommittedOffset> offsets_of(const std::string& name) const;
  std::vector<wire::CommittedOffset> offsets_of(
      const std::string& name, const std::vector<wire::TopicPartition>& partitions) const;
  /// With what has expired of it, which may be all there is. None: nothing is known of it.
  std::optional<wire::GroupState> describe(const std::string& name,
                                           bool omits_members = false) const;

  /// Everything; a table put together from them is the same.
  std::vector<std::string> rows() const;
  /// The last names that read_rows() has returned.
  struct Cursor {
    std::optional<std::string> group, transactional_id;
  };
  /// The same in steps of about `bytes`, or of one group. True after the last row.
  bool read_rows(Cursor& cursor, size_t bytes, std::vector<std::string>& rows) const;
  /// Replaces everything by what rows() told. After an error nothing has changed.
  Result<void> restore(const std::vector<std::string>& rows);
  void clear();

  /// Takes the groups that were saved. After an error the caller must clear().
  Result<void> load();
  /// See StagedRows::save().
  bool save(const Bytes& head);
  size_t last_save_bytes() const { return last_save_bytes_; }
  const StagedRows& staged() const { return rows_; }
  const TransactionRows& transactions() const { return transactions_; }

 private:
  struct Apply;
  void add(wire::GroupState state);

  std::map<std::string, ConsumerGroup> groups_;
  ExpiredGroups expired_;
  TransactionRows transactions_;
  StagedRows rows_;
  std::set<std::string> changed_;  ///< groups that differ from their rows
  bool has_expired_changed_ = false;
  size_t last_save_bytes_ = 0;
};

/// Without its offsets.
wire::GroupState state_of(const std::string& name, const ConsumerGroup& group);

}  // namespace strandlog::broker

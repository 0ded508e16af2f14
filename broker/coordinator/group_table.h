// GroupTable: the groups in one partition of __groups, as a state machine on its log.
//
// A partition of a topic has one owner at every entry of this log: that alone decides whose commits
// count, whoever coordinates and however late somebody hears of it. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/coordinator/expired_groups.h"
#include "wire/messages.h"

namespace strandlog::broker {

struct ConsumerGroup {
  struct Owner {
    std::string member;
    uint64_t since = 0;    ///< the generation that made it one
    uint64_t commits = 0;  ///< the highest number of its commits
  };
  struct Committed {
    Offset offset;
    std::string metadata;
    int64_t time_ms = 0;
  };
  uint64_t generation = 0;
  std::map<std::string, wire::GroupMember> members;  ///< by id
  std::map<wire::TopicPartition, Owner> owners;
  std::map<wire::TopicPartition, Committed> offsets;
  int64_t used_ms = 0;

  /// nullptr: it is none.
  const wire::GroupMember* member(const std::string& id) const;
  std::set<wire::TopicPartition> owned_by(const std::string& member) const;
  /// The same of every member that owns any, in one pass.
  std::map<std::string, std::set<wire::TopicPartition>> owned() const;
};

class GroupTable {
 public:
  /// Applies the command of an entry appended at `time_ms`. Of a commit: what did not count.
  std::vector<wire::TopicPartition> apply(const wire::groups::Command& command, int64_t time_ms);
  const std::map<std::string, ConsumerGroup>& groups() const { return groups_; }
  /// nullptr: there is none.
  const ConsumerGroup* find(const std::string& name) const;
  /// With what has expired of it, which may be all there is. None: nothing is known of it.
  std::optional<wire::GroupState> describe(const std::string& name) const;

  /// Everything; a table put together from them is the same.
  std::vector<std::string> rows() const;
  static Result<GroupTable> from(const std::vector<std::string>& rows);

 private:
  std::map<std::string, ConsumerGroup> groups_;
  ExpiredGroups expired_;
};

wire::GroupState state_of(const std::string& name, const ConsumerGroup& group);

}  // namespace strandlog::broker

// UnappliedCommands: what a leader of __groups has proposed and not applied yet. Pure.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "broker/coordinator/group_table.h"

namespace strandlog::broker {

/// An entry takes its offsets of __consumer_offsets when it is proposed, and must take them only
/// for commits that will count. The applied table and these commands together tell which will.
class UnappliedCommands {
 public:
  /// Puts the items of a commit that will count first, and gives a marker the offsets that it will
  /// commit. Neither changes the command's effect. Returns the offsets that its entry takes.
  uint32_t prepare(const GroupTable& applied, wire::groups::Command& command) const;
  void add(Index index, wire::groups::Command command, uint32_t offsets);
  void drop_through(Index applied);

 private:
  struct Proposal {
    wire::groups::Command command;
    uint32_t offsets = 0;
  };

  const std::deque<Proposal>& of(const std::string& group) const;
  uint32_t sort_items(const GroupTable& applied, wire::groups::Commit& commit) const;
  std::vector<wire::CommittedOffset> committed_by(const GroupTable& applied,
                                                  const wire::WriteMarkersRequest& marker) const;

  std::map<std::string, std::deque<Proposal>> by_group_;
  std::deque<std::pair<Index, std::string>> order_;
};

}  // namespace strandlog::broker

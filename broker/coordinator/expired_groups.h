// ExpiredGroups: where groups had offsets that expired, so that they do not begin anew in silence.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "wire/group_messages.h"

namespace strandlog::broker {

/// A part of GroupTable, and as pure. It keeps a name and a number for each topic, no offsets.
class ExpiredGroups {
 public:
  /// Of a group and a topic, in all; beyond, the groups unused for longest are forgotten.
  static constexpr size_t kMostPairs = 20'000;
  static constexpr size_t kMostTopics = 1'000;  ///< of one group: as many as a member may read

  /// Offsets in `partitions` expired, of a group last used at `used_ms`. What expired of it before
  /// is kept as far as there is room.
  void add(const std::string& group, int64_t used_ms,
           const std::vector<wire::TopicPartition>& partitions);
  void erase(const std::string& group);
  /// As wire::GroupState::expired; empty when nothing is remembered.
  std::vector<wire::TopicPartition> of(const std::string& group) const;
  /// One for each group: add() makes the same of them.
  std::vector<wire::GroupState> rows() const;

 private:
  struct Expired {
    int64_t used_ms = 0;
    std::map<TopicId, uint32_t> highest;  ///< partition
  };
  std::map<std::string, Expired> groups_;
  std::set<std::pair<int64_t, std::string>> by_age_;
  size_t pairs_ = 0;
};

}  // namespace strandlog::broker

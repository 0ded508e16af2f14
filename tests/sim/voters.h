// Voters: who has to live for a group to go on, by the configurations that lie on disks.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "store/engine/inspect.h"

namespace strandlog::sim {

/// Of one group.
class Voters {
 public:
  using Counts = std::function<bool(size_t)>;

  /// A replica that lies on the disk of this broker.
  void saw(size_t broker, const store::InspectedReplica& replica);
  /// Whether the brokers that count hold a majority of whatever may decide: of the newest
  /// configuration of every replica, and of both halves of a joint one. More than is needed where
  /// some have yet to hear of a change. Voters whose disks are gone never count. Who only listens
  /// and does not count may take the place of a voter who does: a change may have begun.
  bool have_majority(const Counts& counts) const;
  /// Whether those that hold an entry can have committed it: one of them goes by a configuration in
  /// which they are a majority. Of a joint one either half will do: before it came the outgoing one
  /// decided alone, and so does the other as soon as the leader has what follows it in its log. Who
  /// only listens never counts.
  bool can_have_committed(const std::set<Uid>& holders) const;
  /// Who listens to a single voter counts: it may have the only copy in a moment.
  bool are_on(size_t broker) const;
  /// No change is on its way, and no voter's disk is gone.
  bool are_whole() const;
  /// As "4@- 6@3 8@2 or 6@3 8@2 10@1": the sets, each uid with its broker.
  std::string text() const;

 private:
  /// A majority of each is needed; with those that listen beside it.
  std::map<std::set<Uid>, std::set<Uid>> sets_;
  struct Members {
    std::set<Uid> voters, outgoing;
  };
  std::map<Uid, Members> members_;  ///< as each replica's own log has them
  std::map<Uid, size_t> homes_;     ///< the number of the broker that holds it
};

}  // namespace strandlog::sim

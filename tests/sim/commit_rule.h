// CommitRule: checks from the messages between brokers how leaders advance their commit index.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "wire/peer_messages.h"

namespace strandlog::sim {

/// I47: a leader advances its commit index only to an entry of its own term.
/// Logs diverge only if a particular election follows a violation, which few seeds produce.
class CommitRule {
 public:
  void observe(const wire::RaftMessage& message);
  /// I58: a notice names only an index that its follower has acknowledged in that term.
  void observe(const wire::CommitNotice& notice);
  /// At most one.
  const std::vector<std::string>& violations() const { return violations_; }

 private:
  struct Election {
    Index last;  ///< of the candidate's log; its own entries follow
    std::optional<Index> inherited_commit;
  };
  std::map<std::tuple<GroupId, Uid, Term>, Election> elections_;
  std::map<std::pair<Uid, Term>, Index> acknowledged_;
  std::vector<std::string> violations_;
};

}  // namespace strandlog::sim

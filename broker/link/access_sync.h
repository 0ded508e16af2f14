// AccessSync: copies a source's ACLs, users and quotas, and lists what of them stays behind.
#pragma once

#include "broker/link/source_access.h"

namespace strandlog::broker {

class AccessSync {
 public:
  /// The round needs its `topics`. `groups` are those that have followed in the last one.
  Async<> follow(SyncRound& round, std::set<std::string> groups);
  /// Adds notes, as far as the source lets the link's user see. An ordinary round repeats those of
  /// the last minute.
  Async<> survey(SyncRound& round);

 private:
  std::vector<std::string> notes_;
  Time next_survey_;
  std::optional<GroupTopics> own_groups_;  ///< as last read
};

Async<> store_reversed_claims(SyncRound& round);
/// Adds to the round's `doubts` if the source may hide groups from the link's user.
Async<> note_hidden_groups(SyncRound& round);

}  // namespace strandlog::broker

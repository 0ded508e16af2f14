// Reads and writes this cluster's groups for a link, many in one request.
#pragma once

#include "broker/link/sync_round.h"
#include "broker/state/moved_access.h"

namespace strandlog::broker {

using LocalOffsets = std::map<std::string, std::vector<wire::CommittedOffset>>;

Async<std::map<std::string, LocalGroup>> list_local_groups(LinkContext& context);
/// It lacks the groups that do not exist.
Async<LocalOffsets> read_local_offsets(LinkContext& context, std::vector<std::string> names);
/// The groups and queues here that were promoted, and those that are not `followed` and read only
/// topics which no link copies.
Async<GroupTopics> find_own_groups(SyncRound& round, const std::set<std::string>& followed);
/// Commits or removes offsets that are marked as copies. False if the group has members.
Async<bool> commit_copies(SyncRound& round, std::string group,
                          std::vector<wire::CommittedOffset> offsets, bool removes = false);

}  // namespace strandlog::broker

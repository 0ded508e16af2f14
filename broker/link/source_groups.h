// Reads a source's groups, with many in one request where the source allows that.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

struct SourcePosition {
  Offset offset;
  std::string metadata = {};
  int64_t unfinished = -1;  ///< jobs of a queue, if the source tells
};
using SourcePositions = std::map<SourcePartition, SourcePosition>;

struct SourceGroup {
  std::string address;  ///< of its coordinator
  std::string protocol_type = {};
  std::optional<bool> has_members = {};
  Result<void> read = {};          ///< of its positions
  SourcePositions positions = {};  ///< in the topics for which groups follow
  GroupDigest digest = {};         ///< of its offsets in all topics
  std::set<std::string> other_topics = {};

  bool is_queue() const { return protocol_type == "share"; }
};
using SourceGroups = std::map<std::string, SourceGroup>;

/// It reads no positions of queues. A broker that cannot be listed is a failure of the round.
Task<SourceGroups> read_source_groups(SyncRound& round);
/// The positions of one consumer group.
Async<> read_source_group(SyncRound& round, std::string name, SourceGroup& group);

using SourceCut = std::map<SourcePartition, wire::PartitionCut>;
/// It also gives `groups` the offsets that belong to the cut.
Async<> read_source_cut(SyncRound& round, std::optional<SourceCut>& cut, SourceGroups& groups);

/// Of the offsets alone. 0 for none.
uint64_t digest_of_positions(const SourcePositions& positions);
GroupDigest digest_by_topic(const SourcePositions& positions);

}  // namespace strandlog::broker

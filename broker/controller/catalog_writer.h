// CatalogWriter: appends commands to the catalog's log.
#pragma once

#include <map>
#include <string>

#include "broker/cluster/catalog_follower.h"
#include "broker/common/turn.h"
#include "broker/replication/replicas.h"
#include "broker/view/log_shortener.h"
#include "broker/view/partition_locator.h"

namespace strandlog::broker {

class CatalogWriter {
 public:
  CatalogWriter(const ShardContext& context, const CatalogFollower& follower);

  bool leads() const { return follower_.leads(); }
  /// Requires leads().
  Replica& replica() const { return *follower_.own(); }
  /// The error for a client once leads() is false.
  wire::WireError not_leader() const {
    return locator_.not_leader(follower_.group(), "the catalog");
  }
  /// Then it takes only the commands that lead to the floor level; see FloorGate.
  bool is_below_floor() const { return catalog_.feature_level() < floor_; }
  /// kNotLeader, kTooLarge, kNoLeader while is_writing_snapshot() or is_below_floor(), or an error
  /// of Replicas::propose().
  Result<Index> propose(const wire::catalog::Command& command);
  /// Proposes the command unless one with the same key was proposed within the last second.
  /// Returns true if it did.
  bool propose_once(const std::string& key, const wire::catalog::Command& command);
  /// Forgets keys that are older than that.
  void expire();
  /// Takes a step toward a snapshot if the log is long. Requires leads().
  void shorten_log(Index applied) { shortener_.step(replica(), applied); }
  /// Only a catalog with thousands of partitions needs more than one step for that.
  bool is_writing_snapshot() const { return shortener_.is_writing(); }

 private:
  LogShortener::Source snapshot_source();

  const Turn& turn_;
  const Catalog& catalog_;
  const uint32_t floor_;
  Replicas& replicas_;
  const PartitionLocator& locator_;
  const CatalogFollower& follower_;
  std::map<std::string, Time> proposed_;
  LogShortener shortener_;
};

}  // namespace strandlog::broker

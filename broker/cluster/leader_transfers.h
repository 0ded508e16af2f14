// LeaderTransfers: "let that broker lead", answered once another one leads.
#pragma once

#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "broker/common/responder.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// Used by the shard's thread.
class LeaderTransfers {
 public:
  LeaderTransfers(const BrokerConfig& config, const Self& self, const Turn& turn,
                  Replicas& replicas, const Catalog& catalog, const PartitionLocator& locator,
                  const PeerHealth& health)
      : config_(config),
        self_(self),
        turn_(turn),
        replicas_(replicas),
        catalog_(catalog),
        locator_(locator),
        health_(health) {}

  /// kConflict when that broker has no vote in it or is silent, kBusy while another transfer runs,
  /// kTimeout when the leadership stayed here: its heir did not catch up in time.
  /// Returns false if it has refused the request at once.
  bool handle(const ReplyTo& to, const wire::TransferLeaderRequest& request, uint32_t deadline_ms);
  void tick();

 private:
  struct Waiting {
    ReplyTo to;
    GroupId group;
    BrokerId heir;
    Time deadline;
  };
  Result<void> begin(Replica& replica, const wire::TransferLeaderRequest& request);
  bool is_over(const Waiting& waiting);

  const BrokerConfig& config_;
  const Self& self_;
  const Turn& turn_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  const PeerHealth& health_;
  std::vector<Waiting> waiting_;
};

}  // namespace strandlog::broker

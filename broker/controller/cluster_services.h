// ClusterServices: the parts that keep this broker in its cluster, and its leaderships in place.
#pragma once

#include "broker/cluster/copy_guard.h"
#include "broker/cluster/expiry_clock_keeper.h"
#include "broker/cluster/founding.h"
#include "broker/cluster/leader_announcer.h"
#include "broker/cluster/leader_transfers.h"
#include "broker/cluster/leadership_policy.h"
#include "broker/cluster/machine_watch.h"
#include "broker/controller/control_plane.h"
#include "broker/view/service.h"

namespace strandlog::broker {

/// Per broker.
class ClusterServices : public Service {
 public:
  explicit ClusterServices(const ShardContext& context);

  void on_read(const store::ReadDone& event) override;
  void tick() override;
  void poll() override;
  Time next_deadline() const override;
  void on_event(const ReplicaEvent& event, const Replica* replica) override;

  CopyGuard copy_guard;
  Founding founding;
  ControlPlane control;
  LeaderAnnouncer announcer;
  LeadershipPolicy policy;
  LeaderTransfers transfers;
  MachineWatch machine;
  ExpiryClockKeeper expiry;

 private:
  void watch_copy();

  const ShardContext context_;
};

}  // namespace strandlog::broker

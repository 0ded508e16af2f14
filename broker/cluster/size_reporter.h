// SizeReporter: tells the controller's balancer the sizes of the partitions that this broker leads.
#pragma once

#include <cstddef>
#include <utility>

#include "broker/replication/replica_sweep.h"
#include "broker/replication/replicas.h"
#include "broker/view/router.h"

namespace strandlog::broker {

class SizeReporter {
 public:
  static constexpr int64_t kPeriodMs = 3000;
  /// Every size is reported within this time if no broker has more replicas.
  static constexpr int64_t pass_ms(size_t replicas) {
    return kPeriodMs + Sweep<Uid>::pass_ms(replicas);
  }

  explicit SizeReporter(Replicas& replicas) : sweep_(replicas) {}

  /// A new controller knows no sizes. Its election moves the `catalog` index, so it gets all.
  void tick(Time now, Index catalog, const Router& router) {
    wire::ReportSizesRequest report;
    sweep_.start(now, kPeriodMs, catalog);
    sweep_.step(now, [&](const Replica& replica) {
      if (!replica.leads() || replica.spec.topic.is_nil()) return false;
      report.items.push_back({{replica.spec.topic, replica.spec.partition}, replica.stored->bytes});
      return !replica.stored->trims.empty();
    });
    if (report.items.empty()) return;
    const auto on_response = [this](const Router::Response& response) {
      if (response.error) sweep_.include_all();
    };
    if (!router.send_to_leader(kCatalogPartition, {{}, std::move(report)}, on_response).ok())
      sweep_.include_all();
  }

 private:
  ReplicaSweep sweep_;
};

}  // namespace strandlog::broker

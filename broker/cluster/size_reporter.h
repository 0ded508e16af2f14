// SizeReporter: tells the controller's balancer the sizes of the partitions that this broker leads.
#pragma once

#include <cstddef>
#include <utility>

#include "broker/common/internal_client.h"
#include "broker/common/sweep.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {

class SizeReporter {
 public:
  static constexpr int64_t kPeriodMs = 3000;
  /// Every size is reported within this time if no broker has more replicas.
  static constexpr int64_t pass_ms(size_t replicas) {
    return kPeriodMs + Sweep<Uid>::pass_ms(replicas);
  }

  void tick(Time now, const Replicas& replicas, BrokerId controller, InternalClient& client) {
    wire::ReportSizesRequest report;
    sweep_.start(now, kPeriodMs);
    sweep_.step(now, replicas.all(), [&](Uid, const Replica& replica) {
      if (!replica.leads() || replica.spec.topic.is_nil()) return;
      report.items.push_back({{replica.spec.topic, replica.spec.partition}, replica.stored->bytes});
    });
    if (!report.items.empty()) client.send({controller, std::move(report)});
  }

 private:
  Sweep<Uid> sweep_;
};

}  // namespace strandlog::broker

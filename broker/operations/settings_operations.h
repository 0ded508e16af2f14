// The operation that shows what a change of settings would do. It runs with its router's rights.
#pragma once

#include "broker/view/router.h"
#include "wire/settings/expected_loss.h"

namespace strandlog::broker {

struct PlannedSettings {
  std::string topic;  ///< empty: the cluster's defaults
  wire::DescribeSettingsAnswer::Item described;
  wire::ExpectedLoss loss;
  uint32_t unknown_partitions = 0;  ///< that the loss leaves out
};

/// One plan for each item of the request, which may have any number. It fails if the controller
/// would refuse one of them. `wall_ms` is the time at which the records' ages are judged.
Async<std::vector<PlannedSettings>> plan_settings(const Router& router,
                                                  wire::DescribeSettingsRequest request,
                                                  int64_t wall_ms, RouteLimits limits);

}  // namespace strandlog::broker

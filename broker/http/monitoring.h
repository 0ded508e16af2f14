// The pages for Prometheus and for orchestrators. They describe this broker.
#pragma once

#include <atomic>
#include <string>

#include "broker/api/inspector.h"
#include "broker/http/gateway.h"

namespace strandlog::http {

struct BrokerSurvey {
  broker::BrokerFacts facts;
  broker::PartitionSurvey partitions;
};
Result<BrokerSurvey> survey_broker(Gateway& gateway);

/// Why the broker is not ready; empty if it is. Until a broker has been ready once, every partition
/// that it has a replica of must also have a leader. `was_ready` keeps that.
std::string why_not_ready(const BrokerSurvey& survey, std::atomic<bool>& was_ready);

/// In Prometheus's text format.
Result<std::string> metrics_page(Gateway& gateway, std::atomic<bool>& was_ready);

}  // namespace strandlog::http

// The pages for Prometheus and for orchestrators. They describe this broker.
#pragma once

#include <atomic>
#include <string>

#include "broker/api/readiness.h"
#include "broker/http/gateway.h"

namespace strandlog::http {

struct BrokerSurvey {
  broker::BrokerFacts facts;
  broker::PartitionSurvey partitions;
};
Result<BrokerSurvey> survey_broker(Gateway& gateway);

/// Sets `was_ready` once the broker is.
broker::Readiness check_readiness(const BrokerSurvey& survey, std::atomic<bool>& was_ready);
std::string readiness_text(broker::Readiness readiness, const BrokerSurvey& survey);

/// In Prometheus's text format.
Result<std::string> metrics_page(Gateway& gateway, std::atomic<bool>& was_ready);

}  // namespace strandlog::http

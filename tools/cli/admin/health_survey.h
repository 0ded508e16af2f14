// Gathers the findings that `strandlog health` judges.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/cli/admin/health.h"

namespace strandlog::tools {

/// The calls of client::Admin that a survey makes. The simulator has its own implementation.
class HealthSource {
 public:
  virtual ~HealthSource() = default;
  virtual client::Result<client::ClusterDescription> describe_cluster() = 0;
  virtual client::Result<client::BrokerStatus> broker_status(
      const client::BrokerDescription& broker) = 0;
  virtual client::Result<std::vector<client::TopicDescription>> describe_topics() = 0;
  virtual client::Result<client::TopicDescription> describe_catalog() = 0;
  virtual void pause(int64_t ms) = 0;
};

/// With `if_stop`, the cluster is healthy only if writes would continue without that broker.
Result<Health> survey_health(HealthSource& source, std::optional<int32_t> if_stop);

}  // namespace strandlog::tools

// Gathers the findings that `strandlog health` judges.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/health_findings.h"

namespace strandlog::client {

/// The calls of Admin that a survey makes. The simulator has its own implementation.
class HealthSource {
 public:
  virtual ~HealthSource() = default;
  virtual Result<ClusterDescription> describe_cluster() = 0;
  virtual Result<BrokerStatus> broker_status(const BrokerDescription& broker) = 0;
  virtual Result<std::vector<TopicDescription>> describe_topics() = 0;
  virtual Result<TopicDescription> describe_catalog() = 0;
  virtual void pause(int64_t ms) = 0;
};

class AdminHealthSource : public HealthSource {
 public:
  AdminHealthSource(Admin& admin, std::function<void(int64_t ms)> pause)
      : admin_(admin), pause_(std::move(pause)) {}
  Result<ClusterDescription> describe_cluster() override { return admin_.describe_cluster(); }
  Result<BrokerStatus> broker_status(const BrokerDescription& broker) override {
    return admin_.broker_status(broker.address,
                                broker.alive ? std::nullopt : std::optional(kSilentTimeout));
  }
  Result<std::vector<TopicDescription>> describe_topics() override {
    return admin_.describe_topics();
  }
  Result<TopicDescription> describe_catalog() override {
    return admin_.describe_topic("__catalog");
  }
  void pause(int64_t ms) override { pause_(ms); }

 private:
  static constexpr milliseconds kSilentTimeout{300};

  Admin& admin_;
  std::function<void(int64_t ms)> pause_;
};

/// With `if_stop`, the cluster is healthy only if writes would continue without that broker.
Result<HealthFindings> survey_health(HealthSource& source, std::optional<int32_t> if_stop);

}  // namespace strandlog::client

// I48: the verdicts of the real health rules, compared with what the cluster then does.
#include <algorithm>

#include "client/admin/health_survey.h"
#include "tests/sim/cluster.h"
#include "tools/cli/admin/health.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kBecomesHealthyMs = 60'000;
constexpr int64_t kHealthyWriteMs = 15'000;
constexpr int64_t kNoticeCutMs = 4000;

class SimHealthSource : public client::HealthSource {
 public:
  explicit SimHealthSource(SimCluster& cluster) : cluster_(cluster) {}
  client::Result<client::ClusterDescription> describe_cluster() override {
    return cluster_.admin().describe_cluster();
  }
  client::Result<client::BrokerStatus> broker_status(
      const client::BrokerDescription& broker) override {
    return cluster_.admin().broker_status(broker.address);
  }
  client::Result<std::vector<client::TopicDescription>> describe_topics() override {
    return cluster_.admin().describe_topics();
  }
  client::Result<client::TopicDescription> describe_catalog() override {
    return cluster_.admin().describe_topic(broker::kCatalogName);
  }
  void pause(int64_t ms) override { cluster_.run_ms(ms); }

 private:
  SimCluster& cluster_;
};

}  // namespace

std::vector<std::string> SimCluster::health_reasons(size_t if_stop) {
  SimHealthSource source(*this);
  const auto health = client::survey_health(
      source, if_stop == 0 ? std::nullopt : std::optional(static_cast<int32_t>(if_stop)));
  return health.ok() ? tools::judge(*health).reasons : std::vector{health.error().text};
}

void SimCluster::expect_healthy() {
  const Time deadline = schedule_.now().plus_ms(kBecomesHealthyMs);
  for (auto reasons = health_reasons(); !reasons.empty(); reasons = health_reasons()) {
    if (schedule_.now() >= deadline)
      return violated("I48: not healthy without a fault: " + reasons.front());
    run_ms(500);
  }
}

bool SimCluster::check_health(size_t if_stop) {
  const std::vector<std::string> reasons = health_reasons(if_stop);
  const std::string verdict = if_stop == 0 ? "healthy" : "safe to stop " + broker(if_stop).host();
  note("health: " + (reasons.empty() ? verdict : reasons.front()));
  if (!reasons.empty()) return false;
  if (if_stop != 0) broker(if_stop).kill();
  std::vector<const Sent*> probes;
  for (const Place& where : places_to_read()) {
    if (operator_->produce(where, topics_.at(where.topic).partitions, kProbeBytes))
      probes.push_back(&history_.sent.back());
  }
  const bool are_written = wait_for(kHealthyWriteMs, [&] {
    return std::ranges::all_of(
        probes, [](const Sent* sent) { return sent->outcome == Sent::Outcome::kAcked; });
  });
  if (!are_written) violated("I48: health said \"" + verdict + "\", but a partition took no write");
  if (if_stop != 0) broker(if_stop).start();
  return true;
}

void SimCluster::check_health_during_cuts(Dice dice) {
  const SimBroker& target = broker(1 + dice.below(brokers_.size()));
  const auto incoming_percent = dice.pick<uint64_t>({0, 50, 100});
  const auto outgoing_percent = dice.pick<uint64_t>({0, 0, 50});
  for (const auto& other : brokers_) {
    if (other.get() == &target) continue;
    if (dice.percent(incoming_percent)) network_.cut(other->host(), target.host());
    if (dice.percent(outgoing_percent)) network_.cut(target.host(), other->host());
  }
  run_ms(kNoticeCutMs);
  if (check_health()) check_health(1 + dice.below(brokers_.size()));
  heal();
}

}  // namespace strandlog::sim

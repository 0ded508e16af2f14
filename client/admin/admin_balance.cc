// AdminCore: the balancer, and changes of the replication factor.
#include "client/admin/admin_core.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

std::vector<BalanceDescription::Step> steps_of(
    const std::vector<wire::BalanceAnswer::Step>& steps) {
  const auto broker_or_none = [](BrokerId broker) {
    return broker == BrokerId{} ? std::nullopt : std::optional(number_of(broker));
  };
  std::vector<BalanceDescription::Step> described;
  described.reserve(steps.size());
  for (const auto& step : steps) {
    described.push_back({step.topic, static_cast<int32_t>(step.partition),
                         broker_or_none(step.from), broker_or_none(step.to), step.bytes,
                         step.is_running});
  }
  return described;
}

}  // namespace

Result<void> AdminCore::set_replication(const std::string& topic, uint32_t replication) {
  auto answer = metadata({.topics = {topic}, .complete = true});
  if (!answer.ok()) return answer.error();
  if (answer->topics.empty() || answer->topics.front().error) return no_topic(topic, *answer);
  wire::ReassignRequest request;
  for (const auto& partition : answer->topics.front().partitions) {
    request.items.push_back({{answer->topics.front().id, partition.partition},
                             wire::Reassignment::Action::kSetCopies,
                             replication});
  }
  return operate(std::move(request));
}

Result<BalanceDescription> AdminCore::describe_balance() {
  auto answer = body_of<wire::BalanceAnswer>(
      port_.ask_any(wire::BalanceRequest{}, timeouts_.request_ms, timeouts_.request_ms));
  if (!answer.ok()) return answer.error();
  BalanceDescription described{answer->state,
                               answer->reason,
                               {},
                               steps_of(answer->moves),
                               steps_of(answer->transfers),
                               answer->held_partitions,
                               answer->moves_started,
                               answer->bytes_started};
  for (const auto& broker : answer->brokers) {
    described.brokers.push_back(
        {number_of(broker.broker), broker.rack, broker.leaders, broker.replicas, broker.bytes});
  }
  return described;
}

Result<void> AdminCore::pause_balancing(bool is_paused) {
  using Action = wire::BalanceRequest::Action;
  return operate(wire::BalanceRequest{is_paused ? Action::kPause : Action::kResume});
}

}  // namespace strandlog::client

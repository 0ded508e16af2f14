// What /health/ready means.
#include "base/quantity_text.h"
#include "broker/http/monitoring.h"

namespace strandlog::http {

Result<BrokerSurvey> survey_broker(Gateway& gateway) {
  BrokerSurvey survey;
  for (bool is_done = false; !is_done;) {
    TRY(gateway.inspect([&](const broker::Inspector& inspector) {
      is_done = inspector.advance(survey.partitions);
      if (is_done) survey.facts = inspector.facts();
    }));
  }
  return survey;
}

broker::Readiness check_readiness(const BrokerSurvey& survey, std::atomic<bool>& was_ready) {
  const auto readiness = judge_readiness(survey.facts.stage.phase, survey.partitions, was_ready);
  if (readiness == broker::Readiness::kReady) was_ready = true;
  return readiness;
}

std::string readiness_text(broker::Readiness readiness, const BrokerSurvey& survey) {
  const broker::PartitionSurvey& found = survey.partitions;
  switch (readiness) {
    case broker::Readiness::kRebuilding:
      return "rebuilding " + counted(found.rebuilding, "replica");
    case broker::Readiness::kCatchingUp:
      return "catching up with " + counted(found.lagging, "partition");
    case broker::Readiness::kAwaitingLeaders:
      return "waiting for the leaders of " + counted(found.leaderless, "partition");
    case broker::Readiness::kReady:
    case broker::Readiness::kNotServing:
      break;
  }
  return survey.facts.stage.text;
}

}  // namespace strandlog::http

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

std::string why_not_ready(const BrokerSurvey& survey, std::atomic<bool>& was_ready) {
  const broker::PartitionSurvey& found = survey.partitions;
  if (survey.facts.state != "ready") return survey.facts.state;
  if (found.rebuilding > 0) return "rebuilding " + counted(found.rebuilding, "replica");
  if (found.lagging > 0) return "catching up with " + counted(found.lagging, "partition");
  if (found.leaderless > 0 && !was_ready)
    return "waiting for the leaders of " + counted(found.leaderless, "partition");
  was_ready = true;
  return "";
}

}  // namespace strandlog::http

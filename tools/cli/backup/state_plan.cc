#include "tools/cli/backup/state_plan.h"

#include "base/printable.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {

Json effect_json(const client::StatePlan::Effect& effect) {
  Json ranges = Json::array();
  for (const client::StatePlan::Range& range : effect.ranges)
    ranges.push_back({{"topic", range.topic},
                      {"partition", range.partition},
                      {"begin", range.begin},
                      {"end", range.end}});
  return {{"effect", effect.effect},
          {"kind", effect.kind},
          {"name", effect.name},
          {"text", effect.text},
          {"ranges", std::move(ranges)}};
}

Json plan_point_json(const client::StatePlan& plan) {
  if (!plan.point) return {};
  return {{"number", plan.point->number},
          {"time", rfc3339(plan.point->time_ms)},
          {"archive", plan.archive}};
}

std::string effects_text(const client::StatePlan& plan) {
  std::string text;
  for (const client::StatePlan::Effect& one : plan.effects) {
    text.append("  ").append(one.effect).append(": ");
    if (!one.name.empty())
      text.append(one.kind).append(" ").append(printable(one.name)).append(": ");
    text.append(printable(one.text)).append("\n");
  }
  return text;
}

std::string recovery_text(const client::StatePlan& plan) {
  if (!plan.point)
    return "No restore point is used, so configs and offsets come only from the surviving "
           "replicas.\n" +
           effects_text(plan);
  const std::string point = "the restore point of " + rfc3339(plan.point->time_ms);
  if (plan.is_exact)
    return "The result is exact: every log stands at " + point +
           ".\nLater work is lost with its results, so applications do it again, and nothing is "
           "stored twice.\n" +
           effects_text(plan);
  return "The result is not exact: not every log stands at " + point +
         ".\nOnly `strandlog cluster init --from-backup` on empty brokers gives all of them the "
         "same time.\n" +
         effects_text(plan);
}

void add_recovery_fields(const std::optional<client::StatePlan>& plan, Json& rows) {
  std::map<std::string, Json*> first_rows;
  for (Json& row : rows) {
    row["exact"] = plan ? Json(plan->is_exact) : Json();
    row["point"] = plan ? plan_point_json(*plan) : Json();
    row["effects"] = Json::array();
    first_rows.try_emplace(row["topic"].get<std::string>(), &row);
  }
  if (!plan || rows.empty()) return;
  for (const client::StatePlan::Effect& one : plan->effects) {
    const auto own = one.kind == "topic" ? first_rows.find(one.name) : first_rows.end();
    (own == first_rows.end() ? rows.front() : *own->second)["effects"].push_back(effect_json(one));
  }
}

}  // namespace strandlog::tools

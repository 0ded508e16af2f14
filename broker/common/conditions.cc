#include "broker/common/conditions.h"

#include <algorithm>
#include <utility>

#include "base/printable.h"

namespace strandlog::broker {

void Conditions::raise(const ConditionKind& kind, const std::string& cause) {
  CHECK(kind.hold_ms > 0);  // or nobody would ever see it
  Raised& raised = raised_[kind.name];
  const bool continues = raised.kind != nullptr && turn_.now < raised.last.plus_ms(kind.hold_ms);
  raised = {&kind, continues ? raised.first : turn_.now, turn_.now,
            cause.substr(0, Events::kLongestValue)};
}

const std::vector<Condition>& Conditions::update(HealthFacts::Status status) {
  for (const auto& [name, raised] : raised_) {
    if (turn_.now < raised.last.plus_ms(raised.kind->hold_ms) &&
        raised.last >= raised.first.plus_ms(raised.kind->after_ms))
      status.conditions.push_back(Condition::of(*raised.kind, printable(raised.cause)));
  }
  const std::vector<Condition> before = std::exchange(current_, conditions_in(status));
  for (const Condition& one : before) {
    if (std::ranges::count(current_, one.name, &Condition::name) == 0)
      events_.tell(turn_.wall_ms, events::kConditionCleared, {kv("condition", one.name)});
  }
  for (const Condition& one : current_) {
    if (std::ranges::count(before, one.name, &Condition::name) == 0)
      events_.tell(turn_.wall_ms, events::kConditionRaised,
                   {kv("condition", one.name), kv("why", one.cause), kv("runbook", one.runbook)});
  }
  return current_;
}

}  // namespace strandlog::broker

// Shows what a restore or a forced recovery will do with the state around the records.
#pragma once

#include "strandlog/admin.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// The JSON shape of effect_json(), for a command's help.
constexpr const char* kEffectShape =
    R"({"effect","kind","name","text","ranges":[{"topic","partition","begin","end"}]})";

Json effect_json(const client::StatePlan::Effect& effect);
/// Null without a restore point.
Json plan_point_json(const client::StatePlan& plan);
/// A line for each effect.
std::string effects_text(const client::StatePlan& plan);

/// For a forced recovery: the verdict, and then the effects.
std::string recovery_text(const client::StatePlan& plan);
/// Adds `exact`, `point` and `effects` to each row of `restore plan`. An effect goes to the first
/// row of its topic, and otherwise to the first row.
void add_recovery_fields(const std::optional<client::StatePlan>& plan, Json& rows);

}  // namespace strandlog::tools

// The kinds of state, and what each move does with each of them (ADR 64). Pure.
#pragma once

#include <array>
#include <span>

#include "broker/state/state_move.h"

namespace strandlog::broker {

struct MoveRule {
  enum class Action {
    kStays,    ///< the destination keeps what it has, so `apply` does not run
    kCopied,   ///< the destination gets the image's
    kNewer,    ///< a lost log gets the image's if that is newer than what has survived
    kDropped,  ///< `apply` only names it in the plan
  };
  /// It has no default, so a kind of state without a rule for every move does not compile.
  constexpr MoveRule(Action what, std::string_view words) : action(what), text(words) {}

  Action action;
  std::string_view text;  ///< for the table in docs/GUARANTEES.md
};

struct StateKind {
  using Capture = void(const StateSource&, StateImage&);
  /// Repeatable. Its commands need those of the earlier kinds to have been applied.
  using Apply = void(const StateMove&, StateChanges&);

  std::string_view name;
  Capture* capture;  ///< null: the state is not in the catalog
  Apply& apply;
  std::array<MoveRule, static_cast<size_t>(Move::kCount)> rules;

  const MoveRule& rule_for(Move move) const { return rules.at(static_cast<size_t>(move)); }
  StateChanges changes_for(const StateMove& move) const;
};

/// In the order in which a move applies them.
std::span<const StateKind> state_kinds();

StateImage capture_state(const StateSource& source);
/// What the plan of the move says about all kinds.
std::vector<wire::PlanEffect> effects_of(const StateMove& move);
/// Shortens them so that they fit a response, and says so in a last one.
void limit_effects(std::vector<wire::PlanEffect>& all);
/// The rules as a Markdown table. A test compares docs/GUARANTEES.md with it.
std::string state_table();

}  // namespace strandlog::broker

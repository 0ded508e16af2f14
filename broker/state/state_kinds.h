// The kinds of state, and what each move does with each of them (ADR 64). Pure.
#pragma once

#include <array>
#include <span>

#include "broker/state/state_move.h"

namespace strandlog::broker {

/// One cell of the table.
struct MoveRule {
  /// Repeatable. Its commands need those of the earlier kinds to have been applied.
  using Apply = void(const StateMove&, StateChanges&);
  /// It has no default, so a kind of state without a rule for every move does not compile.
  constexpr MoveRule(Apply* function, std::string_view words) : apply(function), text(words) {}

  Apply* apply;           ///< null: the move takes nothing of this kind from an image
  std::string_view text;  ///< for the table in docs/GUARANTEES.md
};

struct StateKind {
  enum class Id {
    kProducerIds,
    kClusterConfigs,
    kBrokerConfigs,
    kAccess,
    kTopics,
    kReplicas,
    kLeaderEpochs,
    kLogStarts,
    kKeyIndexes,
    kQueues,
    kJobs,
    kOffsets,
    kLinks,
    kAdoptions
  };
  using Capture = void(const StateSource&, StateImage&);

  Id id;
  std::string_view name;
  Capture* capture;  ///< null: the state is not in the catalog
  std::array<MoveRule, static_cast<size_t>(Move::kCount)> rules;
  /// It needs no image, because a deleted topic keeps its ID, its replicas and its rows.
  std::string_view undeletion;

  StateChanges changes_for(const StateMove& move) const;
};

/// In the order in which a move applies them.
std::span<const StateKind> state_kinds();
const StateKind& state_kind(StateKind::Id id);

StateImage capture_state(const StateSource& source);
/// What the plan of the move says about all kinds.
std::vector<wire::PlanEffect> effects_of(const StateMove& move);
/// Shortens them so that they fit a response, and says so in a last one.
void limit_effects(std::vector<wire::PlanEffect>& all);
/// The rules as a Markdown table. A test compares docs/GUARANTEES.md with it.
std::string state_table();

}  // namespace strandlog::broker

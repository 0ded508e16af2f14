#include "broker/state/state_kinds.h"

#include "base/quantity_text.h"
#include "broker/state/access_state.h"
#include "broker/state/offset_state.h"
#include "broker/state/queue_state.h"
#include "broker/state/row_state.h"
#include "broker/state/topic_state.h"

namespace strandlog::broker {
namespace {

using RuleAction = MoveRule::Action;

constexpr MoveRule kUnaffected{RuleAction::kStays, "-"};
// A deleted topic keeps its ID, its replicas and all rows that name it.
constexpr MoveRule kKeptInPlace{RuleAction::kStays, "Kept"};
constexpr MoveRule kCopiedWhole{RuleAction::kCopied, "Copied"};
constexpr MoveRule kOwnOnes{RuleAction::kStays, "New"};
constexpr MoveRule kNewerOne{RuleAction::kNewer, "Newer"};
constexpr MoveRule kDroppedAndNamed{RuleAction::kDropped, "Dropped"};

constexpr MoveRule copied(std::string_view text) { return {RuleAction::kCopied, text}; }

// The rules are those of a cluster's restore, a topic's restore, an undeletion, a forced
// recovery and a link.
constexpr StateKind kStateKinds[] = {
    {"Producer IDs",
     capture_producer_ids,
     apply_producer_ids,
     {copied("New"),
      kUnaffected,
      kKeptInPlace,
      {RuleAction::kStays, "Fenced if transactional"},
      kOwnOnes}},
    {"Cluster defaults, group configs, client quotas",
     capture_cluster_configs,
     apply_cluster_configs,
     {kCopiedWhole,
      kUnaffected,
      kUnaffected,
      kNewerOne,
      {RuleAction::kStays, "Quotas, on request"}}},
    {"Configs of single brokers",
     capture_broker_configs,
     apply_broker_configs,
     {kDroppedAndNamed, kUnaffected, kUnaffected, kNewerOne, kUnaffected}},
    {"Users, ACLs, user quotas",
     capture_access,
     apply_access,
     {copied("Copied, with security on"), kUnaffected, kUnaffected, kNewerOne,
      copied("On request")}},
    {"Topic configs",
     capture_topics,
     apply_topics,
     {kCopiedWhole, kCopiedWhole, kKeptInPlace, kNewerOne, kCopiedWhole}},
    {"Replication factor",
     capture_replicas,
     apply_replicas,
     {kCopiedWhole,
      kCopiedWhole,
      kKeptInPlace,
      {RuleAction::kNewer, "Newer, if higher"},
      kOwnOnes}},
    {"Leader epochs",
     capture_leader_epochs,
     apply_leader_epochs,
     {copied("Raised"),
      copied("Raised"),
      {RuleAction::kStays, "Raised"},
      {RuleAction::kNewer, "Raised"},
      kOwnOnes}},
    {"Log starts",
     capture_offset_ranges,
     apply_offset_ranges,
     {kCopiedWhole, kCopiedWhole, kKeptInPlace, kNewerOne, kCopiedWhole}},
    {"Queues",
     capture_queues,
     apply_queues,
     {kCopiedWhole, copied("Copied, under the same name"), kKeptInPlace, kNewerOne, kCopiedWhole}},
    {"Finished, dead and scheduled jobs",
     capture_jobs,
     apply_jobs,
     {kCopiedWhole, copied("Copied, with their queue"), kKeptInPlace, kNewerOne,
      copied("Copied from Strandlog")}},
    {"Group offsets",
     nullptr,
     apply_offsets,
     {kCopiedWhole, copied("Copied, under the same name"), kKeptInPlace, kNewerOne, kCopiedWhole}},
    {"Links",
     capture_links,
     apply_links,
     {kDroppedAndNamed,
      kUnaffected,
      kKeptInPlace,
      {RuleAction::kNewer, "Newer, if known"},
      kUnaffected}},
    {"Adoptions",
     capture_adoptions,
     apply_adoptions,
     {MoveRule{RuleAction::kDropped, "With `backup adopt`"}, kUnaffected, kUnaffected, kNewerOne,
      kUnaffected}},
};

}  // namespace

std::span<const StateKind> state_kinds() { return kStateKinds; }

StateChanges StateKind::changes_for(const StateMove& move) const {
  StateChanges changes;
  const RuleAction action = rule_for(move.move).action;
  if (action != RuleAction::kStays) apply(move, changes);
  CHECK(action != RuleAction::kDropped || changes.commands.empty());
  return changes;
}

StateImage capture_state(const StateSource& source) {
  StateImage image{true};
  for (const StateKind& kind : state_kinds()) {
    if (kind.capture != nullptr) kind.capture(source, image);
  }
  return image;
}

std::vector<wire::PlanEffect> effects_of(const StateMove& move) {
  std::vector<wire::PlanEffect> all;
  for (const StateKind& kind : state_kinds())
    std::ranges::move(kind.changes_for(move).effects, std::back_inserter(all));
  return all;
}

// The ranges go first, because each effect's text names the first of them too.
void limit_effects(std::vector<wire::PlanEffect>& all) {
  constexpr size_t kMaxTextBytes = 2u << 20, kMaxRangeBytes = 1u << 20, kOverhead = 100;
  size_t text_bytes = 0, range_bytes = 0;
  for (size_t i = 0; i < all.size(); ++i) {
    wire::PlanEffect& one = all[i];
    for (const auto& range : one.ranges) range_bytes += range.topic.size() + kOverhead;
    if (range_bytes > kMaxRangeBytes) one.ranges.clear();
    text_bytes += one.name.size() + one.text.size() + kOverhead;
    if (text_bytes <= kMaxTextBytes) continue;
    one = {effects::kOmitted, "cluster", "",
           "the plan has no room for " + counted(all.size() - i, "further effect")};
    all.resize(i + 1);
  }
}

std::string state_table() {
  std::string table =
      "| State | Cluster restore | Topic restore | Undeletion | Forced recovery | Link |\n"
      "|---|---|---|---|---|---|\n";
  for (const StateKind& kind : state_kinds()) {
    table.append("| ").append(kind.name);
    for (const MoveRule& rule : kind.rules) table.append(" | ").append(rule.text);
    table += " |\n";
  }
  return table;
}

}  // namespace strandlog::broker

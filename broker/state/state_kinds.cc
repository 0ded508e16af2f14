#include "broker/state/state_kinds.h"

#include "base/quantity_text.h"
#include "broker/state/access_state.h"
#include "broker/state/followed_access.h"
#include "broker/state/followed_topics.h"
#include "broker/state/offset_state.h"
#include "broker/state/queue_state.h"
#include "broker/state/row_state.h"
#include "broker/state/topic_state.h"

namespace strandlog::broker {
namespace {

using KindId = StateKind::Id;

constexpr MoveRule kUnaffected{nullptr, "-"};
constexpr MoveRule kFromRecords{nullptr, "From the records"};
constexpr MoveRule kOwnOnes{nullptr, "New"};

constexpr MoveRule copied(MoveRule::Apply* apply) { return {apply, "Copied"}; }
constexpr MoveRule newer(MoveRule::Apply* apply) { return {apply, "Newer"}; }

// The rules are those of a cluster's restore, a topic's restore, a forced recovery and a link.
constexpr StateKind kStateKinds[] = {
    {KindId::kProducerIds,
     "Producer IDs",
     capture_producer_ids,
     {{{restore_producer_ids, "New"}, kUnaffected, {nullptr, "Fenced if transactional"}, kOwnOnes}},
     "Kept"},
    // A link's quotas come with its access.
    {KindId::kClusterConfigs,
     "Cluster defaults, group configs, client quotas",
     capture_cluster_configs,
     {{copied(restore_cluster_configs),
       kUnaffected,
       newer(recover_cluster_configs),
       {nullptr, "Quotas, on request"}}},
     "-"},
    {KindId::kBrokerConfigs,
     "Configs of single brokers",
     capture_broker_configs,
     {{{drop_broker_configs, "Dropped"}, kUnaffected, newer(recover_broker_configs), kUnaffected}},
     "-"},
    {KindId::kAccess,
     "Users, ACLs, user quotas",
     capture_access,
     {{{restore_access, "Copied, with security on"},
       kUnaffected,
       newer(recover_access),
       {follow_access, "On request"}}},
     "-"},
    {KindId::kTopics,
     "Topic configs",
     capture_topics,
     {{copied(restore_all_topics), copied(restore_one_topic), newer(recover_topics),
       copied(follow_topic_configs)}},
     "Kept"},
    {KindId::kReplicas,
     "Replication factor",
     capture_replicas,
     {{copied(restore_replicas),
       copied(restore_replicas),
       {raise_replicas, "Newer, if higher"},
       kOwnOnes}},
     "Kept"},
    {KindId::kLeaderEpochs,
     "Leader epochs",
     capture_leader_epochs,
     {{{restore_leader_epochs, "Raised"},
       {restore_leader_epochs, "Raised"},
       {recover_leader_epochs, "Raised"},
       kOwnOnes}},
     "Raised"},
    {KindId::kLogStarts,
     "Log starts",
     capture_offset_ranges,
     {{copied(restore_offset_ranges), copied(restore_offset_ranges), newer(recover_offset_ranges),
       copied(follow_log_starts)}},
     "Kept"},
    // An index follows from its log. The catalog asks for new checks of a copied topic's keys.
    {KindId::kKeyIndexes,
     "Indexes of keys, and message IDs",
     nullptr,
     {{kFromRecords, kFromRecords, kFromRecords, kFromRecords}},
     "Kept"},
    {KindId::kQueues,
     "Queues",
     capture_queues,
     {{copied(restore_all_queues),
       {restore_topic_queues, "Copied, under the same name"},
       newer(recover_queues),
       copied(follow_queues)}},
     "Kept"},
    {KindId::kJobs,
     "Finished, dead and scheduled jobs",
     capture_jobs,
     {{copied(carry_jobs),
       {carry_jobs, "Copied, with their queue"},
       newer(carry_jobs),
       {follow_jobs, "Copied from Strandlog"}}},
     "Kept"},
    // Each partition of __groups is recovered by itself (recovered_offsets()), and a link needs the
    // offsets that the coordinators have (broker/link/group_sync.h).
    {KindId::kOffsets,
     "Group offsets",
     nullptr,
     {{copied(restore_offsets),
       {restore_topic_offsets, "Copied, under the same name"},
       newer(nullptr),
       copied(nullptr)}},
     "Kept"},
    {KindId::kLinks,
     "Links",
     capture_links,
     {{{drop_links, "Dropped"}, kUnaffected, {recover_links, "Newer, if known"}, kUnaffected}},
     "Kept"},
    {KindId::kAdoptions,
     "Adoptions",
     capture_adoptions,
     {{{drop_adoptions, "With `backup adopt`"},
       kUnaffected,
       newer(recover_adoptions),
       kUnaffected}},
     "-"},
};

}  // namespace

std::span<const StateKind> state_kinds() { return kStateKinds; }

const StateKind& state_kind(StateKind::Id id) {
  const auto* kind = std::ranges::find(kStateKinds, id, &StateKind::id);
  CHECK(kind != std::end(kStateKinds));
  return *kind;
}

StateChanges StateKind::changes_for(const StateMove& move) const {
  StateChanges changes;
  if (MoveRule::Apply* apply = rules.at(static_cast<size_t>(move.move)).apply) apply(move, changes);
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
      "| State | Cluster restore | Topic restore | Forced recovery | Link | Undeletion |\n"
      "|---|---|---|---|---|---|\n";
  for (const StateKind& kind : state_kinds()) {
    table.append("| ").append(kind.name);
    for (const MoveRule& rule : kind.rules) table.append(" | ").append(rule.text);
    table.append(" | ").append(kind.undeletion).append(" |\n");
  }
  return table;
}

}  // namespace strandlog::broker

#include "broker/tiering/tier_plan.h"

#include "broker/partition/retention.h"

namespace strandlog::broker {
namespace {

std::optional<TierPlan::Expiry> plan_remote_expiry(const TierInput& input,
                                                   const store::RemoteLog& remote) {
  TierPlan::Expiry expiry{.start = remote.start, .ages_below = input.ages_below};
  if (input.retention_ms >= 0) expiry.before_ms = input.now_ms - input.retention_ms;
  // The local size includes trim entries, so with it each expiry could cause the next one.
  const uint64_t total = remote.end().bytes;
  if (input.retention_bytes >= 0)
    expiry.to_bytes = total - std::min(total, static_cast<uint64_t>(input.retention_bytes));
  if (remote.empty() || expiry.retains(remote.first)) return std::nullopt;
  return expiry;
}

// As in Kafka, a segment is copied when it ends, or when the local retention wants to delete it.
std::optional<TierPlan::Copy> plan_remote_copy(const TierInput& input, Offset remote_end,
                                               const store::LogStart& evicts_to) {
  if (evicts_to.offset > remote_end) return TierPlan::Copy{evicts_to, remote_end.plus(1)};
  const auto next = std::ranges::find_if(
      input.pieces, [&](const auto& piece) { return piece.end.next_offset > remote_end; });
  if (input.pieces.end() - next <= 1 || next->end.index > input.stable) return std::nullopt;
  return TierPlan::Copy{{}, next->end.next_offset};
}

}  // namespace

store::RemoteLog remote_log_of(const store::LogStart& start) {
  return start.remote ? *start.remote : store::RemoteLog{.start = start.offset};
}

TierPlan plan_tier_step(const TierInput& input) {
  const store::RemoteLog remote = remote_log_of(input.log.start);
  const TierSettings& settings = input.settings;
  // A lagging catalog may still show an earlier time when tiering was off.
  if (!remote.empty() && !settings.is_enabled && settings.deletes_on_disable &&
      input.catalog_applied >= remote.catalog_index)
    return {.drops_remote = true};

  RetentionRule local{settings.local_ms, settings.local_bytes};
  if (settings.is_enabled && input.is_over_budget) local.most = input.log.bytes / 4 * 3;
  const store::LogStart evicts_to =
      decide_trim(local, input.log, input.pieces, input.stable, input.now_ms)
          .value_or(store::LogStart{});
  CHECK(evicts_to.index <= input.stable);

  TierPlan plan{.evicts_to = evicts_to.index};
  if (input.may_expire) plan.expiry = plan_remote_expiry(input, remote);
  if (settings.copies) plan.copy = plan_remote_copy(input, remote.end().offset, evicts_to);
  return plan;
}

std::optional<store::LogStart> plan_eviction(const store::ReplicaState& log,
                                             const std::vector<store::LogPiece>& pieces,
                                             Index evicts_to, Offset remote_end,
                                             uint64_t max_bytes) {
  if (log.prefix) return std::nullopt;
  std::optional<store::LogStart> start;
  uint64_t bytes = 0;
  for (const auto& [end, piece_bytes] : pieces) {
    if (end.next_offset > remote_end || end.index > evicts_to || (start && bytes >= max_bytes))
      break;
    bytes += piece_bytes;
    // Each step appends a trim entry, so evicting entries without offsets would never end.
    if (end.next_offset > log.start.offset && log.knows_configuration_at(end.index))
      start = store::LogStart{end.index, end.term, end.next_offset, end.chain};
  }
  CHECK(!start || start->index > log.start.index);
  return start;
}

}  // namespace strandlog::broker

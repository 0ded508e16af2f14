#include "broker/link/link_rules.h"

namespace strandlog::broker {

std::vector<PromotionBlocker> promotion_blockers(const PromotionFacts& facts) {
  using enum PromotionBlocker::Reason;
  std::vector<PromotionBlocker> blockers;
  if (facts.has_failed_step) blockers.push_back({kFailedStep});
  if (!facts.is_source_quiet) blockers.push_back({kSourceChanging});
  if (facts.has_doubtful_groups) blockers.push_back({kDoubtfulGroups});
  for (size_t i = 0; i < facts.over_budget.size(); ++i) blockers.push_back({kOverBudget, i});
  for (size_t i = 0; i < facts.partitions.size(); ++i) {
    const auto& [report, source_end, is_unverified] = facts.partitions[i];
    if (!report.problem.empty()) blockers.push_back({kCopyProblem, i});
    if (report.verified_end < 0 && (report.needs_verification || is_unverified))
      blockers.push_back({kUnverified, i});
    const bool has_all = source_end && static_cast<int64_t>(source_end->value) == report.end;
    if (!has_all || !report.is_checked || !report.is_settled) {
      blockers.push_back({kBehind, i});
    } else if (facts.wants_verification &&
               (report.verified_end != report.end || !report.difference.empty())) {
      blockers.push_back({kVerifying, i});
    }
  }
  const size_t count = facts.partitions.size();
  if (blockers.empty() && (count != facts.partitions_at_source || count != facts.linked_partitions))
    blockers.push_back({kPartitionsChanged});
  return blockers;
}

GroupOwner judge_group(const GroupUse& use, const std::optional<GroupDigest>& moved_digest,
                       const GroupDigest& digest) {
  if (!use.is_used_here) return GroupOwner::kSource;
  const std::optional<GroupDigest>& earlier = moved_digest ? moved_digest : use.copied_digest;
  const bool has_stood_still = earlier && !has_advanced(*earlier, digest);
  return use.matches_source || has_stood_still ? GroupOwner::kThisCluster : GroupOwner::kBoth;
}

std::vector<ReversalVerdict> judge_reversal(const std::vector<wire::CopyReport>& reports,
                                            const std::set<TopicId>& fully_copied) {
  using enum ReversalVerdict;
  std::set<TopicId> unsettled;
  for (const wire::CopyReport& one : reports) {
    if (!one.is_checked && !one.needs_verification && !one.has_diverged)
      unsettled.insert(one.where.topic);
  }
  const auto judge = [&](const wire::CopyReport& one) {
    if (one.is_checked) return kContinues;
    if (!one.needs_verification) return one.has_diverged ? kDiverged : kUnsettled;
    if (unsettled.contains(one.where.topic)) return kUndecided;
    return fully_copied.contains(one.where.topic) ? kNeedsVerification : kMayHaveMore;
  };
  std::vector<ReversalVerdict> verdicts;
  verdicts.reserve(reports.size());
  for (const wire::CopyReport& one : reports) verdicts.push_back(judge(one));
  return verdicts;
}

}  // namespace strandlog::broker

// The decisions about a link's end, as tables.
#include "broker/link/link_rules.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

PromotionFacts ready_for_promotion() {
  const wire::CopyReport report{.end = 7, .is_settled = true, .is_checked = true};
  return {{{report, Offset{7}}, {report, Offset{7}}}, 2, 2};
}

TEST(LinkRules, EachDoubtBlocksAPromotion) {
  using enum PromotionBlocker::Reason;
  using Facts = PromotionFacts;
  const struct {
    void (*change)(Facts&, Facts::Partition& second);
    std::vector<PromotionBlocker> blockers;
  } rows[] = {
      {[](Facts&, Facts::Partition&) {}, {}},
      {[](Facts& all, Facts::Partition&) { all.has_failed_step = true; }, {{kFailedStep}}},
      {[](Facts& all, Facts::Partition&) { all.is_source_quiet = false; }, {{kSourceChanging}}},
      {[](Facts& all, Facts::Partition&) { all.has_doubtful_groups = true; }, {{kDoubtfulGroups}}},
      {[](Facts& all, Facts::Partition&) { all.over_budget = {{3}}; }, {{kOverBudget}}},
      {[](Facts& all, Facts::Partition&) { ++all.partitions_at_source; }, {{kPartitionsChanged}}},
      {[](Facts& all, Facts::Partition&) { ++all.linked_partitions; }, {{kPartitionsChanged}}},
      {[](Facts&, Facts::Partition& one) { one.report.problem = "stopped"; }, {{kCopyProblem, 1}}},
      {[](Facts&, Facts::Partition& one) { one.is_unverified = true; }, {{kUnverified, 1}}},
      {[](Facts&, Facts::Partition& one) { one.report.needs_verification = true; },
       {{kUnverified, 1}}},
      {[](Facts&, Facts::Partition& one) { one.source_end = Offset{8}; }, {{kBehind, 1}}},
      {[](Facts&, Facts::Partition& one) { one.source_end = Offset{6}; }, {{kBehind, 1}}},
      {[](Facts&, Facts::Partition& one) { one.source_end.reset(); }, {{kBehind, 1}}},
      {[](Facts&, Facts::Partition& one) { one.report.is_checked = false; }, {{kBehind, 1}}},
      {[](Facts&, Facts::Partition& one) { one.report.is_settled = false; }, {{kBehind, 1}}}};
  for (const auto& row : rows) {
    Facts facts = ready_for_promotion();
    row.change(facts, facts.partitions[1]);
    EXPECT_EQ(promotion_blockers(facts), row.blockers) << &row - rows;
  }
}

TEST(LinkRules, ARequestedVerificationMustReachTheEndWithoutADifference) {
  const struct {
    int64_t verified_end;
    const char* difference;
    size_t blockers;
  } rows[] = {{7, "", 0}, {6, "", 1}, {-1, "", 2}, {7, "offset 3", 1}};
  for (const auto& row : rows) {
    PromotionFacts facts = ready_for_promotion();
    facts.wants_verification = facts.partitions[1].is_unverified = true;
    facts.partitions[0].report.verified_end = 7;
    facts.partitions[1].report.verified_end = row.verified_end;
    facts.partitions[1].report.difference = row.difference;
    EXPECT_EQ(promotion_blockers(facts).size(), row.blockers) << &row - rows;
  }
}

TEST(LinkRules, AReversalTrustsAMissingLastRecordOnlyInAFullyCopiedTopic) {
  using enum ReversalVerdict;
  const wire::CopyReport equal{.is_checked = true}, gone{.needs_verification = true},
      diverged{.has_diverged = true}, unknown{};
  const struct {
    std::vector<wire::CopyReport> reports;
    bool is_fully_copied;
    std::vector<ReversalVerdict> verdicts;
  } rows[] = {{{equal, equal}, false, {kContinues, kContinues}},
              {{equal, gone}, true, {kContinues, kNeedsVerification}},
              {{equal, gone}, false, {kContinues, kMayHaveMore}},
              {{diverged, gone}, false, {kDiverged, kMayHaveMore}},
              {{gone, unknown}, true, {kUndecided, kUnsettled}},
              {{diverged}, true, {kDiverged}}};
  for (const auto& row : rows) {
    const auto copied = row.is_fully_copied ? std::set{TopicId{}} : std::set<TopicId>();
    EXPECT_EQ(judge_reversal(row.reports, copied), row.verdicts) << &row - rows;
  }
}

TEST(LinkRules, AGroupHasMovedOnlyIfTheSourceIsKnownToHaveStoodStill) {
  using enum GroupOwner;
  const GroupDigest one{1}, two{2}, both{1, 2};
  EXPECT_EQ(judge_group({false, false, one}, one, two), kSource);
  EXPECT_EQ(judge_group({true, false, one}, {}, one), kThisCluster);
  EXPECT_EQ(judge_group({true, false, {}}, one, one), kThisCluster);
  EXPECT_EQ(judge_group({true, false, {}}, both, one), kThisCluster);
  EXPECT_EQ(judge_group({true, true, {}}, {}, two), kThisCluster);
  EXPECT_EQ(judge_group({true, false, one}, {}, two), kBoth);
  EXPECT_EQ(judge_group({true, false, one}, {}, both), kBoth);
  EXPECT_EQ(judge_group({true, false, two}, one, two), kBoth);
  EXPECT_EQ(judge_group({true, false, {}}, {}, one), kBoth);
}

}  // namespace
}  // namespace strandlog::broker

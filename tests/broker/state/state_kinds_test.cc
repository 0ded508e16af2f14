// The pure parts of restores and forced recoveries. The simulator's StateMoves runs them whole.
#include "broker/state/state_kinds.h"

#include <gtest/gtest.h>

#include <random>

#include "base/text_file.h"
#include "broker/backup/groups_recovery.h"
#include "broker/catalog/row_classes.h"
#include "broker/state/access_state.h"
#include "broker/state/retention_check.h"

namespace strandlog::broker {
namespace {

TEST(StateKinds, GuaranteesHasTheirTable) {
  const auto page = read_text_file(STRANDLOG_SOURCE_DIR "/docs/GUARANTEES.md", "the page");

  EXPECT_NE(page.value().find("\n\n" + state_table() + "\n"), std::string::npos) << state_table();
}

AccessTables random_access(std::mt19937& random) {
  AccessTables tables;
  for (const std::string name : {"a", "b", "c"}) {
    security::User user{name};
    for (const char* key : {"1", "2"}) {
      if (random() % 2 == 0)
        user.keys.push_back(
            security::PublicKey{security::digest(security::Hash::kSha256, name + key)});
    }
    if (random() % 2 == 0) user.passwords.push_back({{}, 1, std::to_string(random() % 2), "", ""});
    user.accepts_certificate = random() % 2 == 0;
    if (random() % 4 != 0) tables.add(user);
    for (const bool is_deny : {false, true}) {
      if (random() % 2 == 0)
        tables.add(security::Acl{.user = name, .name = "t", .is_deny = is_deny});
    }
    if (random() % 3 == 0) {
      tables.add(security::Quota{name, 1 + random() % 2});
    } else if (random() % 2 == 0) {
      tables.add(security::Quota{.user = name, .connections = 5});
    }
  }
  return tables;
}

bool may_use_topic(const AccessTables& tables, const std::string& user) {
  return tables.acls().contains(security::Acl{.user = user, .name = "t"}) &&
         !tables.acls().contains(security::Acl{.user = user, .name = "t", .is_deny = true});
}

TEST(StateKinds, AccessBecomesEqualWithoutARightThatNeitherSideGives) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  for (int round = 0; round < 2000; ++round) {
    const AccessTables wanted = random_access(random), before = random_access(random);
    AccessTables present = before;
    AccessChanges unused;
    for (const wire::ChangeAccess& command : plan_equal_access(wanted, before)) {
      present.apply(command, unused);
      for (const char* user : {"a", "b", "c"})
        ASSERT_TRUE(!may_use_topic(present, user) || may_use_topic(wanted, user) ||
                    may_use_topic(before, user))
            << round;
    }
    ASSERT_TRUE(plan_equal_access(wanted, present).empty() &&
                plan_equal_access(present, wanted).empty())
        << round;
    ASSERT_EQ(present.quotas(), wanted.quotas());
    ASSERT_TRUE(std::ranges::equal(present.acls(), wanted.acls()));
  }
}

TEST(StateKinds, RowChangesMakeRowsEqualInCommandsOfLimitedSize) {
  const wire::ConfigEntity large{wire::ConfigEntity::Kind::kGroup, "large"}, old{large.kind, "old"};
  DynamicConfigs wanted, present({{old, {{"a", "1"}}}, {large, {{"gone", "1"}}}});
  for (int i = 0; i < 20; ++i)
    wanted.apply({large, {{std::to_string(i), std::string(40'000, 'x')}}});

  const auto commands = plan_row_changes(wanted, present, rows_of(RowClass::kClusterConfigs), true);
  for (const wire::ChangeConfigs& command : commands) {
    EXPECT_LE(command.set.size(), 7U);
    present.apply(command);
  }

  EXPECT_EQ(present.rows(), wanted.rows());
}

TEST(StateKinds, PendingOffsetsCommitOnlyWithTheirOwnTransaction) {
  using enum wire::TransactionPhase;
  const wire::WriteMarkersRequest pending{.producer = 1, .serial = 5, .group = "g"};
  const auto commits = [&](wire::TransactionPhase phase, uint64_t serial,
                           std::vector<std::string> groups = {}) {
    const wire::TransactionState state{
        .id = "t", .phase = phase, .producer = 1, .serial = serial, .groups = std::move(groups)};
    const auto marker = marker_for_orphan(pending, &state);
    return marker ? std::optional(marker->commits) : std::nullopt;
  };

  EXPECT_EQ(marker_for_orphan(pending, nullptr), pending);
  EXPECT_EQ(commits(kCompleteCommit, 5), true);
  EXPECT_EQ(commits(kCompleteCommit, 4), false);
  EXPECT_EQ(commits(kCompleteCommit, 6), false);
  EXPECT_EQ(commits(kCompleteAbort, 5), false);
  EXPECT_EQ(commits(kOngoing, 5, {"g"}), std::nullopt);
}

TEST(StateKinds, OnlyWhatRetentionHadTimeToDeleteIsEvidenceOfANewerConfig) {
  constexpr int64_t kHourMs = 3'600'000, kNowMs = 1000 * kHourMs;
  const RetentionCheck by_size{.bytes = 1 << 20},
      by_age{.ms = kHourMs, .policy = {.segment_ms = 5 * kHourMs}};
  const auto log = [&](int64_t oldest_hours, int64_t newest_hours, uint64_t checked_bytes) {
    return wire::ReplicaSurvey{.bytes = 3U << 20,
                               .oldest_ms = kNowMs - oldest_hours * kHourMs,
                               .newest_ms = kNowMs - newest_hours * kHourMs,
                               .checked_ms = kNowMs,
                               .checked_bytes = checked_bytes};
  };

  EXPECT_FALSE(by_size.was_exceeded(log(0, 0, 1U << 20)));  // a fast producer
  EXPECT_TRUE(by_size.was_exceeded(log(0, 0, 2U << 20)));
  EXPECT_TRUE(by_size.was_exceeded({.bytes = 16U << 20, .oldest_ms = kNowMs}));
  EXPECT_FALSE(by_age.was_exceeded(log(3, 0, 0)));  // the leader's segment may have been longer
  EXPECT_TRUE(by_age.was_exceeded(log(7, 0, 0)));
  EXPECT_TRUE(by_age.was_exceeded(log(2, 2, 0)));
  EXPECT_EQ(by_age.deleting_config(log(3, 0, 0), kNowMs), "retention.ms=3600000");
  EXPECT_EQ(by_age.deleting_config(log(0, 0, 0), kNowMs), "");
}

TEST(StateKinds, OnlyAPassThatWasLongOverdueIsEvidenceOfAnotherCleanupPolicy) {
  const RetentionCheck check{.policy = {.compacts = true, .segment_ms = 1000},
                             .segment_bytes = 100};
  const auto is_evidence = [&](int64_t age_ms, uint64_t bytes, uint64_t compacted_bytes) {
    return check.was_exceeded({.oldest_ms = 1,
                               .checked_ms = 1 + age_ms,
                               .checked_bytes = bytes,
                               .compacted_bytes = compacted_bytes});
  };
  EXPECT_FALSE(is_evidence(900, 200, 0));
  EXPECT_TRUE(is_evidence(1100, 0, 0));
  EXPECT_TRUE(is_evidence(0, 300, 0));
  EXPECT_FALSE(is_evidence(5000, 3000, 1000));
  EXPECT_TRUE(is_evidence(5000, 3300, 1000));
}

TEST(StateKinds, AHugePlanFitsAResponseAndSaysWhatItLacks) {
  std::vector<wire::PlanEffect> all(50'000,
                                    {"repeated", "group", "g", std::string(200, 't'), {{"topic"}}});

  limit_effects(all);

  EXPECT_LT(all.size() * 300, wire::kMaxControlFrame);
  EXPECT_FALSE(all.front().ranges.empty());
  EXPECT_NE(all.back().text.find(std::to_string(50'001 - all.size())), std::string::npos);
}

TEST(StateKinds, ALossMarkerOfAnEarlierReleaseHoldsNothing) {
  Catalog catalog;
  catalog.apply(Index{1}, wire::catalog::SetFeatureLevel{kLevelStateImage - 1});
  catalog.lose(Index{2});
  catalog.apply(Index{3}, wire::catalog::SetFeatureLevel{kLevelStateImage});
  EXPECT_FALSE(catalog.awaits_recovery());

  catalog.lose(Index{4});
  EXPECT_TRUE(catalog.awaits_recovery());
}

}  // namespace
}  // namespace strandlog::broker

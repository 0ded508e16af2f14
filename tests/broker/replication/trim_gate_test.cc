// What the TrimGate lets through, refuses and delays.
#include "broker/replication/trim_gate.h"

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"
#include "broker/partition/retention.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

class TrimGateTest : public BrokerOne {
 protected:
  TrimGateTest() {
    elect();
    for (int i = 0; i < 5; ++i) {
      const auto last = replicas_.propose(replica(), EntryKind::kData, 1, view_of("x"), 1).value();
      starts_.push_back({last.index, last.term, last.next_offset(), last.chain});
    }
    follow();
  }
  std::optional<Code> refusal(const TrimGate::Proposal& proposal) {
    const auto proposed = gate_.propose(replica(), proposal);
    return proposed.ok() ? std::nullopt : std::optional(proposed.error().code);
  }
  bool trim_to(size_t offset, TrimReason reason = TrimReason::kRetention) {
    const bool is_accepted = !refusal({reason, replica().stored->start, starts_[offset]});
    follow();
    return is_accepted;
  }
  void set_topic(SettingMap settings, const wire::ChangeConfigs& row = {}) {
    CatalogState state = catalog_with({spec_.group});
    state.topics.at(spec_.topic).settings = std::move(settings);
    if (!row.set.empty()) state.configs[row.entity] = row.set;
    catalog_ = Catalog::from(state).value();
  }
  uint64_t stored_start() { return replica().stored->start.offset.value; }

  TrimGate& gate_ = replicas_.trim_gate();
  std::vector<store::LogStart> starts_{replica().stored->start};  ///< by offset
};

TEST_F(TrimGateTest, RefusesConcurrentStaleAndBackwardTrims) {
  constexpr TrimReason kAsked = TrimReason::kRequest;
  EXPECT_EQ(refusal({kAsked, starts_[0], starts_[2]}), std::nullopt);
  EXPECT_EQ(refusal({kAsked, starts_[0], starts_[3]}), Code::kBusy);
  follow();
  ASSERT_EQ(stored_start(), 2U);
  EXPECT_EQ(refusal({kAsked, starts_[0], starts_[3]}), Code::kBusy);
  EXPECT_EQ(refusal({kAsked, starts_[2], starts_[1]}), Code::kConflict);
  store::LogStart reviving = starts_[3];
  reviving.remote = std::make_shared<const store::RemoteLog>(store::RemoteLog{.start = {1}});
  EXPECT_EQ(refusal({kAsked, starts_[2], reviving}), Code::kConflict);
  EXPECT_TRUE(trim_to(3));
}

TEST_F(TrimGateTest, TheLowestHoldStopsExpiryButNoOperator) {
  gate_.hold(kShared, {.name = "a", .from = {3}});
  gate_.hold(kShared, {.name = "b", .from = {1}});
  for (const auto reason : {TrimReason::kRetention, TrimReason::kDiskBudget, TrimReason::kTiering})
    EXPECT_FALSE(trim_to(2, reason));
  EXPECT_TRUE(trim_to(1));
  gate_.release(kShared, "b");
  EXPECT_FALSE(trim_to(4));
  EXPECT_TRUE(trim_to(3));
  EXPECT_TRUE(trim_to(4, TrimReason::kRequest));
}

TEST_F(TrimGateTest, RefusesAPlannerThatIgnoresAQueuesHold) {
  set_topic({{kRetentionMs, "1"}, {kRetentionBytes, "1"}});
  gate_.hold(kShared, {"queue q", TrimGate::Hold::Effect::kStopsAging, Time{INT64_MAX}, {2}});
  for (const auto reason : {TrimReason::kRetention, TrimReason::kTiering, TrimReason::kCompaction})
    EXPECT_EQ(refusal({reason, starts_[0], starts_[3], {}, {3}}), Code::kBusy);
  // A limit on size may pass the hold.
  EXPECT_EQ(refusal({TrimReason::kRetention, starts_[0], starts_[3], {}, {2}}), std::nullopt);
}

TEST_F(TrimGateTest, WithoutALimitOnSizeEveryExpiryIsByAge) {
  set_topic({{kRetentionMs, "1"}});
  gate_.hold(kShared, {"queue q", TrimGate::Hold::Effect::kStopsAging, Time{INT64_MAX}, {2}});
  EXPECT_FALSE(trim_to(3));
  EXPECT_FALSE(trim_to(3, TrimReason::kTiering));
  EXPECT_TRUE(trim_to(2));
  EXPECT_TRUE(trim_to(3, TrimReason::kDiskBudget));
  gate_.release(kShared, "queue q");
  set_topic({{kRetentionMs, "-1"}});
  EXPECT_FALSE(trim_to(4));
}

TEST_F(TrimGateTest, ARestoresPauseStopsExpiryByAge) {
  set_topic({{kRetentionMs, "1"}}, RestoredTopic{1000, {}}.change(catalog_, spec_.topic));
  turn_.wall_ms = 999;
  EXPECT_FALSE(trim_to(1));
  turn_.wall_ms = 1000;
  EXPECT_TRUE(trim_to(1));
}

TEST_F(TrimGateTest, NothingExpiresFromALinkedTopicOrDuringARestore) {
  for (const char* owner : {kLinkId, kRestoreId}) {
    set_topic({{kRetentionMs, "1"}, {kRetentionBytes, "1"}, {owner, "7"}});
    for (const auto reason :
         {TrimReason::kRetention, TrimReason::kDiskBudget, TrimReason::kTiering})
      EXPECT_FALSE(trim_to(1, reason)) << owner;
  }
  set_topic({{kLinkId, "7"}});
  replica().deleted_below = {2};  // the source has deleted them
  EXPECT_TRUE(trim_to(2));
}

TEST_F(TrimGateTest, RetentionPlansOnlyUpToAHold) {
  std::vector<store::LogPiece> pieces;
  for (size_t i = 1; i < starts_.size(); ++i)
    pieces.push_back({{starts_[i].index, starts_[i].term, starts_[i].offset, starts_[i].chain}, 1});
  const RetentionRule rule{.ms = 0, .held_from = Offset{2}};
  EXPECT_TRUE(decide_trim(rule, *replica().stored, pieces, replica().commit, 9) == starts_[2]);
}

TEST_F(TrimGateTest, HoldsAreReplacedAndExpireAndEndWithTheirReplica) {
  gate_.hold(kShared, {"a"});
  gate_.hold(kShared, {.name = "a", .until = Time{1000}});
  EXPECT_FALSE(trim_to(1));
  replicas_.settle(Time{1000});
  EXPECT_TRUE(trim_to(1));
  gate_.hold(kShared, {"b"});
  replicas_.close(kShared);
  EXPECT_TRUE(gate_.holds(kShared).empty());
}

TEST_F(TrimGateTest, ADelayedRemovalWaitsAtMostAMinute) {
  gate_.hold(kShared, {"backup", TrimGate::Hold::Effect::kDelaysRemoval});
  EXPECT_TRUE(trim_to(2));
  EXPECT_EQ(replicas_.log_start(replica()), Offset{2});
  replicas_.settle(Time{}.plus_ms(TrimGate::kMaxDelayMs - 1));
  EXPECT_EQ(stored_start(), 0U);
  replicas_.settle(Time{}.plus_ms(TrimGate::kMaxDelayMs));
  EXPECT_EQ(stored_start(), 2U);
}

}  // namespace
}  // namespace strandlog::broker

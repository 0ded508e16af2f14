// Leader epochs across feature levels, deletions and undeletions.
#include "broker/catalog/leader_epochs.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class EpochsOfAName : public testing::Test {
 protected:
  void apply(const wire::catalog::Command& command) {
    catalog_.apply(catalog_.applied().plus(1), command);
  }
  uint64_t planned_base() const { return epoch_base_for(catalog_, leaders_, "t", now_ms_); }
  TopicId create(uint8_t number) {
    const TopicId id{{number}};
    const wire::catalog::CreateTopic::Partition partition{
        GroupId{{number}}, catalog_.next_creation(), {{catalog_.next_uid(), BrokerId{1}, {}}}};
    apply(wire::catalog::CreateTopic{id, "t", {}, {partition}, now_ms_, planned_base()});
    return id;
  }
  /// Returns the epoch of that term.
  int32_t elect(const TopicId& id, uint64_t term) {
    leaders_.learn({catalog_.topic(id)->partitions.at(0).group, Term{term}, Uid{1}, BrokerId{1}});
    return LeaderEpochs(catalog_, id).of(Term{term});
  }
  uint64_t base_after(const TopicId& id) const {
    return epoch_base_after(catalog_, leaders_, *catalog_.topic(id));
  }

  int64_t now_ms_ = 1'800'000'000'000;
  Catalog catalog_;
  Leaders leaders_;
};

TEST_F(EpochsOfAName, NoFeatureLevelLowersOneOrLetsABatchDifferFromMetadata) {
  const TopicId id = create(1);
  int32_t before = 0;
  for (const uint32_t level : {kLevelLinks - 1, kLevelLinks, kLevelEpochBases}) {
    apply(wire::catalog::SetFeatureLevel{level});
    const LeaderEpochs epochs(catalog_, id);
    EXPECT_GE(epochs.of(Term{3}), before);
    before = epochs.of(Term{3});
    EXPECT_EQ(epochs.of_batch(Term{3}), level == kLevelLinks ? LeaderEpochs::kNone : before);
    EXPECT_EQ(LeaderEpochs(catalog_, id, true).of_batch(Term{3}),
              level == kLevelLinks ? 3 : before);
    EXPECT_EQ(planned_base() != 0, level == kLevelEpochBases);
  }
}

TEST_F(EpochsOfAName, TheyRiseAfterAPurgeWhateverTheClockAndTheTerms) {
  apply(wire::catalog::SetFeatureLevel{kLevelEpochBases});
  const TopicId first = create(1);
  const int32_t highest = elect(first, 3'000'000);
  apply(wire::catalog::DeleteTopic{first, base_after(first)});
  now_ms_ -= 3'600'000;
  EXPECT_GT(elect(create(2), 0), highest);
}

TEST_F(EpochsOfAName, AnUndeletionPassesATopicThatWasDeletedBeforeTheUpgrade) {
  using wire::catalog::ChangeDeletion;
  apply(wire::catalog::SetFeatureLevel{kLevelLinks});
  const TopicId first = create(1);
  apply(ChangeDeletion{first});
  const Index deletion = catalog_.applied();
  const TopicId second = create(2);
  const int32_t highest = elect(second, 1'000'002);
  apply(ChangeDeletion{.topic = second, .next_epoch_base = base_after(second)});

  apply(wire::catalog::SetFeatureLevel{kLevelEpochBases});
  apply(ChangeDeletion{first, ChangeDeletion::Step::kUndelete, deletion, planned_base()});
  EXPECT_GT(elect(first, 1), highest);
}

TEST_F(EpochsOfAName, TheyStopAtTheLimitOfTheField) {
  apply(wire::catalog::SetFeatureLevel{kLevelEpochBases});
  EXPECT_EQ(elect(create(1), uint64_t{1} << 40), INT32_MAX);
}

}  // namespace
}  // namespace strandlog::broker

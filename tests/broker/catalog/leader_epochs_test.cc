// Leader epochs across deletions and undeletions.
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
  /// Releases below feature level 18 stored no base.
  TopicId create(uint8_t number, bool has_base = true) {
    const TopicId id{{number}};
    const wire::catalog::CreateTopic::Partition partition{
        GroupId{{number}}, catalog_.next_creation(), {{catalog_.next_uid(), BrokerId{1}, {}}}};
    apply(wire::catalog::CreateTopic{
        id, "t", {}, {partition}, now_ms_, has_base ? planned_base() : 0});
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

TEST_F(EpochsOfAName, ATopicWithoutABaseTakesItFromItsCreationTime) {
  EXPECT_EQ(LeaderEpochs(catalog_, create(1, false)).base(), epoch_base_at(now_ms_));
}

TEST_F(EpochsOfAName, TheyRiseAfterAPurgeWhateverTheClockAndTheTerms) {
  const TopicId first = create(1);
  const int32_t highest = elect(first, 3'000'000);
  apply(wire::catalog::DeleteTopic{first, base_after(first)});
  now_ms_ -= 3'600'000;
  EXPECT_GT(elect(create(2), 0), highest);
}

TEST_F(EpochsOfAName, AnUndeletionPassesATopicThatWasDeletedBeforeTheUpgrade) {
  using wire::catalog::ChangeDeletion;
  const TopicId first = create(1, false);
  apply(ChangeDeletion{first});
  const Index deletion = catalog_.applied();
  const TopicId second = create(2, false);
  const int32_t highest = elect(second, 1'000'002);
  apply(ChangeDeletion{second});

  apply(ChangeDeletion{first, ChangeDeletion::Step::kUndelete, deletion, planned_base()});
  EXPECT_GT(elect(first, 1), highest);
}

TEST_F(EpochsOfAName, TheyStopAtTheLimitOfTheField) {
  EXPECT_EQ(elect(create(1), uint64_t{1} << 40), INT32_MAX);
}

}  // namespace
}  // namespace strandlog::broker

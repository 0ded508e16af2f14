// Placement: distinct brokers, balanced replicas, rotating first choices.
#include "broker/controller/placement.h"

#include <gtest/gtest.h>

#include <set>

namespace strandlog::broker {
namespace {

TEST(Placement, NeverPutsTwoReplicasOfAPartitionOnOneBroker) {
  auto places = place({{BrokerId{1}, 0}, {BrokerId{2}, 5}, {BrokerId{3}, 1}}, 20, 3);

  ASSERT_TRUE(places.ok());
  for (const auto& partition : *places) {
    EXPECT_EQ(std::set<BrokerId>(partition.begin(), partition.end()).size(), 3u);
  }
}

TEST(Placement, EvensOutWhatIsThereAlready) {
  auto places = place({{BrokerId{1}, 4}, {BrokerId{2}, 0}, {BrokerId{3}, 0}}, 6, 1);

  ASSERT_TRUE(places.ok());
  std::map<BrokerId, int> added;
  for (const auto& partition : *places) ++added[partition[0]];
  EXPECT_EQ(added[BrokerId{1}], 0);
  EXPECT_EQ(added[BrokerId{2}], 3);
  EXPECT_EQ(added[BrokerId{3}], 3);
}

TEST(Placement, SpreadsTheFirstChoices) {
  auto places = place({{BrokerId{1}, 0}, {BrokerId{2}, 0}, {BrokerId{3}, 0}}, 6, 3);

  ASSERT_TRUE(places.ok());
  std::map<BrokerId, int> first;
  for (const auto& partition : *places) ++first[partition[0]];
  for (uint64_t b = 1; b <= 3; ++b) EXPECT_EQ(first[BrokerId{b}], 2) << b;
}

TEST(Placement, NamesBothNumbersWhenThereAreTooFewBrokers) {
  auto places = place({{BrokerId{1}, 0}, {BrokerId{2}, 0}}, 1, 3);

  ASSERT_FALSE(places.ok());
  EXPECT_EQ(places.error().code, Code::kInvalidArgument);
  EXPECT_NE(places.error().text.find("replication 3"), std::string::npos);
  EXPECT_NE(places.error().text.find("2 are alive"), std::string::npos);
}

TEST(Placement, BeginsWithAMajorityWhereSomeBrokersAreDown) {
  EXPECT_EQ(replicas_at_first(3, 5), 3u);
  EXPECT_EQ(replicas_at_first(3, 2), 2u);
  EXPECT_EQ(replicas_at_first(3, 1), 3u) << "for place() to refuse";
  EXPECT_EQ(replicas_at_first(2, 1), 2u) << "one disk is no majority of two";
  EXPECT_EQ(replicas_at_first(5, 3), 3u);
  EXPECT_EQ(replicas_at_first(1, 1), 1u);
}

TEST(Placement, UsesEveryRackBeforeOneTwice) {
  const std::map<BrokerId, uint64_t> load = {{{1}, 0}, {{2}, 0}, {{3}, 0}, {{4}, 50}, {{5}, 90}};
  const std::map<BrokerId, std::string> racks = {
      {{1}, "a"}, {{2}, "a"}, {{3}, "a"}, {{4}, "b"}, {{5}, "c"}};
  const auto places = place(load, 6, 3, racks);
  ASSERT_TRUE(places.ok());
  for (const auto& brokers : *places) {
    std::set<std::string> used;
    for (const BrokerId broker : brokers) used.insert(racks.at(broker));
    EXPECT_EQ(used.size(), 3U);
  }
}

TEST(Placement, PrefersLeadersOnBrokersThatLeadLeast) {
  const BrokerId a{1}, b{2}, c{3};

  const auto places = place({{a, 0}, {b, 0}, {c, 0}}, 3, 3, {}, {{a, 9}, {b, 5}, {c, 0}});

  EXPECT_EQ(places->at(0).front(), c);
  EXPECT_EQ(places->at(1).front(), b);
  EXPECT_EQ(places->at(2).front(), a);
}

}  // namespace
}  // namespace strandlog::broker

// Catalog: what each command changes, and what stale or repeated ones do not.
#include "broker/catalog/catalog.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

StoreId store(uint8_t n) {
  StoreId id;
  id.bytes[0] = n;
  return id;
}

TopicId topic_id(uint8_t n) {
  TopicId id;
  id.bytes[0] = n;
  return id;
}

wire::FoundingDocument three_brokers() {
  wire::FoundingDocument document;
  document.cluster.bytes[0] = 9;
  for (uint8_t i = 1; i <= 3; ++i) {
    std::string port = std::to_string(7400 + i);
    document.founders.push_back(
        {{BrokerId{i}, store(i), "127.0.0.1:" + port, "127.0.0.1:1" + port}, Uid{i}});
  }
  return document;
}

wire::catalog::CreateTopic orders(uint64_t first_uid, uint64_t creation) {
  wire::catalog::CreateTopic command{topic_id(1), "orders", {}, {}, 0};
  wire::catalog::CreateTopic::Partition partition;
  partition.creation = creation;
  for (uint8_t i = 1; i <= 3; ++i) {
    partition.replicas.push_back({Uid{first_uid + i - 1}, BrokerId{i}, store(i)});
  }
  command.partitions.push_back(partition);
  return command;
}

class CatalogTest : public testing::Test {
 protected:
  CatalogTest() { apply(wire::catalog::Found{three_brokers()}); }
  void apply(const wire::catalog::Command& command) {
    catalog_.apply(catalog_.applied().plus(1), command);
  }
  Catalog catalog_;
};

TEST_F(CatalogTest, NeverHandsOutAFoundersUidAgain) { EXPECT_EQ(catalog_.next_uid(), Uid{4}); }

TEST_F(CatalogTest, ASecondFoundingChangesNothing) {
  wire::FoundingDocument other = three_brokers();
  other.cluster.bytes[0] = 77;

  apply(wire::catalog::Found{other});

  EXPECT_EQ(catalog_.founding()->cluster.bytes[0], 9);
}

TEST_F(CatalogTest, APartitionIsCreatedOnlyWhenEveryReplicaWasMade) {
  apply(orders(4, 1));
  apply(wire::catalog::ReplicaCreated{Uid{4}, store(1), 1});
  apply(wire::catalog::ReplicaCreated{Uid{5}, store(2), 1});
  EXPECT_FALSE(catalog_.topic_named("orders")->partitions[0].created);

  apply(wire::catalog::ReplicaCreated{Uid{6}, store(3), 1});

  EXPECT_TRUE(catalog_.topic_named("orders")->partitions[0].created);
}

TEST_F(CatalogTest, AReportFromAnotherStoreOrCreationDoesNotCount) {
  apply(orders(4, 1));

  apply(wire::catalog::ReplicaCreated{Uid{4}, store(9), 1});
  apply(wire::catalog::ReplicaCreated{Uid{4}, store(1), 2});

  EXPECT_TRUE(catalog_.topic_named("orders")->partitions[0].made.empty());
}

TEST_F(CatalogTest, ACreationPlannedFromAnOlderCatalogIsVoid) {
  apply(orders(4, 1));
  wire::catalog::CreateTopic late = orders(4, 1);
  late.name = "late";
  late.topic = topic_id(2);

  apply(late);

  EXPECT_EQ(catalog_.topic_named("late"), nullptr);
}

wire::catalog::RestartCreation restart(uint64_t creation, uint64_t first_uid, uint64_t next) {
  return {topic_id(1), 0, creation, orders(first_uid, next).partitions[0]};
}

TEST_F(CatalogTest, ACreationThatBeginsAnewForgetsWhatWasMade) {
  apply(orders(4, 1));
  apply(wire::catalog::ReplicaCreated{Uid{4}, store(1), 1});

  apply(restart(1, 7, 2));
  apply(wire::catalog::ReplicaCreated{Uid{5}, store(2), 1});
  apply(wire::catalog::ReplicaCreated{Uid{6}, store(3), 1});

  const CatalogPartition& partition = catalog_.topic_named("orders")->partitions[0];
  EXPECT_EQ(partition.creation, 2u);
  EXPECT_TRUE(partition.made.empty());
  EXPECT_EQ(catalog_.next_uid(), Uid{10});
}

TEST_F(CatalogTest, ACreatedPartitionNeverBeginsAnew) {
  apply(orders(4, 1));
  for (uint8_t i = 1; i <= 3; ++i) {
    apply(wire::catalog::ReplicaCreated{Uid{3u + i}, store(i), 1});
  }

  apply(restart(1, 7, 2));

  EXPECT_EQ(catalog_.topic_named("orders")->partitions[0].creation, 1u);
}

TEST_F(CatalogTest, OnlyThePresentCreationBeginsAnewAndOnlyUnderFreshNumbers) {
  apply(orders(4, 1));
  apply(restart(9, 7, 2));
  apply(restart(1, 6, 2));
  EXPECT_EQ(catalog_.topic_named("orders")->partitions[0].creation, 1u);

  apply(restart(1, 7, 2));
  apply(restart(1, 10, 3));

  EXPECT_EQ(catalog_.topic_named("orders")->partitions[0].creation, 2u);
}

/// Topic 1 gets a second partition, and a setting.
wire::catalog::AlterTopic alteration(uint64_t first_uid, uint64_t creation, uint32_t first = 1) {
  return {topic_id(1), {{"b", "2"}}, {}, first, orders(first_uid, creation).partitions};
}

TEST_F(CatalogTest, WhatIsSetAndUnsetChangesAndTheRestStays) {
  wire::catalog::CreateTopic create = orders(4, 1);
  create.settings = {{"a", "1"}, {"b", "1"}, {"c", "1"}};
  apply(create);

  apply(wire::catalog::AlterTopic{topic_id(1), {{"b", "2"}, {"d", "2"}}, {"a", "none"}, 9, {}});

  std::map<std::string, std::string> wanted{{"b", "2"}, {"c", "1"}, {"d", "2"}};
  EXPECT_EQ(catalog_.topic_named("orders")->settings, wanted);
  EXPECT_EQ(catalog_.topic_named("orders")->partitions.size(), 1u);
}

TEST_F(CatalogTest, AnAddedPartitionIsCreatedLikeOneOfANewTopic) {
  apply(orders(4, 1));

  apply(alteration(7, 2));
  ASSERT_EQ(catalog_.topic_named("orders")->partitions.size(), 2u);
  const CatalogPartition& added = catalog_.topic_named("orders")->partitions[1];
  EXPECT_FALSE(added.created);
  EXPECT_EQ(catalog_.next_uid(), Uid{10});
  EXPECT_EQ(catalog_.next_creation(), 3u);
  apply(wire::catalog::RestartCreation{topic_id(1), 1, 2, orders(10, 3).partitions[0]});
  for (uint8_t i = 1; i <= 3; ++i) {
    apply(wire::catalog::ReplicaCreated{Uid{9u + i}, store(i), 3});
  }

  EXPECT_TRUE(added.created);
}

TEST_F(CatalogTest, AnAlterationPlannedFromAnOlderCatalogIsVoidAsAWhole) {
  apply(orders(4, 1));
  const CatalogTopic before = *catalog_.topic_named("orders");

  apply(alteration(6, 2));     // a uid is taken
  apply(alteration(7, 1));     // a creation number is
  apply(alteration(7, 2, 0));  // a partition is there
  apply(alteration(7, 2, 2));  // another one would be missing

  EXPECT_EQ(*catalog_.topic_named("orders"), before);
  EXPECT_EQ(catalog_.next_uid(), Uid{7});
}

TEST_F(CatalogTest, ATopicThatIsGoneIsNotAltered) {
  apply(orders(4, 1));
  apply(wire::catalog::DeleteTopic{topic_id(1)});

  apply(alteration(7, 2));

  EXPECT_TRUE(catalog_.topics().empty());
  EXPECT_EQ(catalog_.next_uid(), Uid{7});
}

TEST_F(CatalogTest, ATombstoneWaitsForEveryStoreAndThenGoes) {
  apply(orders(4, 1));
  apply(wire::catalog::DeleteTopic{topic_id(1)});
  EXPECT_EQ(catalog_.topic_named("orders"), nullptr);
  ASSERT_EQ(catalog_.tombstones().at(topic_id(1)).waiting.size(), 3u);

  apply(wire::catalog::ReplicaDestroyed{Uid{4}, store(1)});
  apply(wire::catalog::ReplicaDestroyed{Uid{5}, store(2)});
  EXPECT_TRUE(catalog_.tombstones().contains(topic_id(1)));
  apply(wire::catalog::ReplicaDestroyed{Uid{6}, store(3)});

  EXPECT_TRUE(catalog_.tombstones().empty());
}

TEST_F(CatalogTest, AReplicaIsLostOnceItsBrokerHasAnotherStore) {
  apply(orders(4, 1));
  wire::CatalogReplica replica{Uid{5}, BrokerId{2}, store(2)};
  EXPECT_FALSE(catalog_.is_lost(replica));

  apply(wire::catalog::RegisterBroker{{BrokerId{2}, store(8), "127.0.0.1:1", "127.0.0.1:2"},
                                      BootEpoch{1}});

  EXPECT_TRUE(catalog_.is_lost(replica));
}

TEST_F(CatalogTest, ATombstoneDoesNotWaitForAStoreThatIsGone) {
  apply(orders(4, 1));
  apply(wire::catalog::DeleteTopic{topic_id(1)});
  apply(wire::catalog::ReplicaDestroyed{Uid{4}, store(1)});
  apply(wire::catalog::ReplicaDestroyed{Uid{6}, store(3)});

  apply(wire::catalog::RegisterBroker{{BrokerId{2}, store(8), "127.0.0.1:1", "127.0.0.1:2"},
                                      BootEpoch{1}});

  EXPECT_TRUE(catalog_.tombstones().empty());
}

TEST_F(CatalogTest, AnEarlierBootOfTheSameStoreDoesNotMoveItsAddressBack) {
  apply(wire::catalog::RegisterBroker{{BrokerId{2}, store(2), "127.0.0.1:9", "127.0.0.1:8"},
                                      BootEpoch{5}});

  apply(wire::catalog::RegisterBroker{{BrokerId{2}, store(2), "127.0.0.1:1", "127.0.0.1:2"},
                                      BootEpoch{4}});

  EXPECT_EQ(catalog_.brokers().at(BrokerId{2}).address.client_address, "127.0.0.1:9");
}

TEST(TopicName, RefusesWhatCouldEscapeOrConfuse) {
  for (const char* bad : {"", ".", "..", "../x", "a/b", "a b", "tab\t", "__groups", "__catalog",
                          "__consumer_offsets", "é"}) {
    EXPECT_FALSE(check_topic_name(bad).ok()) << bad;
  }
  EXPECT_FALSE(check_topic_name(std::string(300, 'x')).ok());
  EXPECT_FALSE(check_topic_name(std::string("a\0b", 3)).ok());
  for (const char* good : {"orders", "a", "A.b_c-9", "..."}) {
    EXPECT_TRUE(check_topic_name(good).ok()) << good;
  }
  EXPECT_TRUE(check_topic_name(std::string(249, 'x')).ok());
}

TEST_F(CatalogTest, CountsTheReplicasOfEachBroker) {
  apply(orders(4, 1));
  EXPECT_EQ(catalog_.replica_count(BrokerId{3}), 1u);

  wire::GroupMembers fewer;
  fewer.where = {topic_id(1), 0};
  fewer.creation = 1;
  fewer.configuration = Index{5};
  fewer.voters = orders(4, 1).partitions.front().replicas;
  fewer.voters.pop_back();
  apply(fewer);
  EXPECT_EQ(catalog_.replica_count(BrokerId{3}), 0u);
  EXPECT_EQ(catalog_.replica_count(BrokerId{2}), 1u);

  apply(wire::catalog::DeleteTopic{topic_id(1)});
  EXPECT_EQ(catalog_.replica_count(BrokerId{2}), 0u);
}

TEST_F(CatalogTest, ANewTopicConcernsNoOtherPartitionAndNoFetchSession) {
  const Index before = catalog_.applied();
  apply(orders(4, 1));
  apply(wire::catalog::ReplicaCreated{Uid{4}, store(1), 1});
  EXPECT_EQ(catalog_.serving_version(), before);

  apply(wire::catalog::AlterTopic{});
  EXPECT_EQ(catalog_.serving_version(), catalog_.applied());
  EXPECT_EQ(catalog_.shared_version(), before);

  apply(wire::ChangeConfigs{});
  EXPECT_EQ(catalog_.shared_version(), catalog_.applied());
}

}  // namespace
}  // namespace strandlog::broker

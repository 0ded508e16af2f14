// ControlPlane: topics altered by its leader, from the request to the answer.
#include <gtest/gtest.h>

#include "broker/controller/control_plane.h"
#include "store/state/memory_state_store.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

/// Leads a founded catalog of three brokers that has topic "orders" with two partitions.
class TopicChangesTest : public BrokerOne {
 protected:
  TopicChangesTest() {
    wire::FoundingDocument document;
    document.catalog_group = spec_.group;
    for (uint64_t n = 1; n <= 3; ++n) {
      wire::BrokerAddress address{BrokerId{n}, store_of(n), "h:1", "h:2"};
      document.founders.push_back({n == 1 ? self_.address : address, Uid{n}});
    }
    control_.begin(document);
    elect();
    commit();
    turn();
    CHECK(catalog_.founding());
    control_.change_topic(client(1), wire::CreateTopicRequest{"orders", 2, 3, {}}, 1000);
    commit();
    CHECK(answers().size() == 1 && catalog_.topic_named("orders"));
  }
  /// What is proposed is committed and applied.
  void commit() {
    follow();
    control_.advanced();
  }
  /// A later turn, with what it proposes.
  void turn() {
    turn_.now = turn_.now.plus_ms(100);
    control_.tick();
    commit();
  }
  /// A majority says that this broker leads still.
  void confirm() {
    events_.clear();
    follow();
    for (const auto& event : std::exchange(events_, {})) {
      if (event.kind == ReplicaEvent::Kind::kReadReady) control_.on_read_index(event.read);
    }
  }
  void ask(const wire::AlterTopicRequest& request) {
    control_.change_topic(client(2), request, 1000);
  }
  /// Of the only answer; kInternal when that is no failure.
  Code failure() {
    auto all = answers();
    EXPECT_EQ(all.size(), 1u);
    return all.empty() || !all[0].error ? Code::kInternal : all[0].error->code;
  }
  const CatalogTopic& topic() { return *catalog_.topic_named("orders"); }

  store::MemoryStateStore state_;
  ControlPlane control_{context_with(state_)};
};

TEST_F(TopicChangesTest, AnAlterationIsAnsweredOnceItIsCommitted) {
  ask({"orders", {{"retention.ms", "5"}}, {}, 3});
  confirm();
  EXPECT_TRUE(answers().empty());
  EXPECT_EQ(topic().partitions.size(), 2u);

  commit();

  auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  ASSERT_TRUE(std::holds_alternative<wire::DoneAnswer>(all[0].body));
  EXPECT_EQ(std::get<wire::DoneAnswer>(all[0].body).catalog_index, catalog_.applied().value);
  EXPECT_EQ(topic().settings.at("retention.ms"), "5");
  ASSERT_EQ(topic().partitions.size(), 3u);
  EXPECT_EQ(topic().partitions[2].replicas.size(), 3u) << "as many as the others have";
}

TEST_F(TopicChangesTest, AskedAgainAnAlterationIsDoneAlready) {
  for (int i = 0; i < 2; ++i) {
    ask({"orders", {}, {}, 3});
    confirm();
    commit();
    EXPECT_EQ(failure(), Code::kInternal) << "no failure";
  }
  EXPECT_EQ(topic().partitions.size(), 3u);
}

TEST_F(TopicChangesTest, TheTopicOfGroupsIsNeitherAlteredNorDeletedNorDenied) {
  ask({wire::kGroupsTopic, {{"retention.ms", "5"}}, {}, 0});
  EXPECT_EQ(failure(), Code::kInvalidArgument);

  control_.change_topic(client(2), wire::DeleteTopicRequest{wire::kGroupsTopic}, 1000);
  EXPECT_EQ(failure(), Code::kInvalidArgument);
}

TEST_F(TopicChangesTest, ThePartitionsOfATopicOnlyGrow) {
  ask({"orders", {{"retention.ms", "5"}}, {}, 1});
  confirm();

  EXPECT_EQ(failure(), Code::kConflict);
  EXPECT_TRUE(topic().settings.empty());
}

TEST_F(TopicChangesTest, WhatCannotBeIsRefusedBeforeItWaits) {
  ask({"orders", {{"retention.hours", "5"}}, {}, 0});
  EXPECT_EQ(failure(), Code::kInvalidArgument);
  ask({"orders", {}, {"retention.hours"}, 0});
  EXPECT_EQ(failure(), Code::kInvalidArgument);
  ask({"orders", {}, {}, config_.max_partitions + 1});
  EXPECT_EQ(failure(), Code::kInvalidArgument);
  ask({std::string(4u << 20, 'x'), {}, {}, 3});
  EXPECT_EQ(failure(), Code::kNotFound);
}

TEST_F(TopicChangesTest, ATopicDoesNotExistOnceAMajorityHasSaidThatThisBrokerLeads) {
  ask({"none", {}, {}, 3});
  EXPECT_TRUE(answers().empty());
  confirm();

  EXPECT_EQ(failure(), Code::kNotFound);
}

TEST_F(TopicChangesTest, AnAlterationWhoseNumbersWereTakenIsPlannedAgain) {
  ask({"orders", {}, {}, 3});
  wire::catalog::CreateTopic other{
      {{77}}, "other", {}, {{{{78}}, catalog_.next_creation(), {}}}, 0};
  other.partitions[0].replicas = {{catalog_.next_uid(), BrokerId{1}, store_of(1)}};
  ASSERT_TRUE(replicas_.propose(replica(), EntryKind::kCatalog, 0, wire::encode(other), 0).ok());
  confirm();
  commit();
  EXPECT_TRUE(answers().empty());
  ASSERT_TRUE(catalog_.topic_named("other"));
  EXPECT_EQ(topic().partitions.size(), 2u);

  turn();

  EXPECT_EQ(failure(), Code::kInternal) << "no failure";
  EXPECT_EQ(topic().partitions.size(), 3u);
}

TEST_F(TopicChangesTest, NobodyKnowsWhatBecomesOfAnAlterationWhenTheLeadershipEnds) {
  ask({"orders", {}, {}, 3});
  confirm();
  replicas_.step_down_all();
  settle();
  control_.lost_leadership();

  EXPECT_EQ(failure(), Code::kStale);
}

TEST_F(TopicChangesTest, AnAlterationExpires) {
  ask({"orders", {}, {}, 3});
  confirm();
  turn_.now = turn_.now.plus_ms(1000);
  control_.tick();

  EXPECT_EQ(failure(), Code::kTimeout);
}

TEST_F(TopicChangesTest, AnAssignedPartitionIsPinnedUntilAUserChangesItsReplicas) {
  Catalog catalog = catalog_;
  const auto apply = [&](const wire::catalog::Command& command) {
    catalog.apply(catalog.applied().plus(1), command);
  };
  const auto on_broker = [&](uint64_t broker, bool is_pinned) {
    return wire::catalog::CreateTopic::Partition{
        GroupId{{99}},
        catalog.next_creation(),
        {{catalog.next_uid(), BrokerId{broker}, store_of(broker)}},
        1,
        is_pinned};
  };
  const wire::TopicPartition where{TopicId{{77}}, 0};
  apply(wire::catalog::CreateTopic{where.topic, "pinned", {}, {on_broker(2, true)}});
  apply(wire::catalog::RestartCreation{where.topic, 0, catalog.partition(where)->creation,
                                       on_broker(3, false)});
  EXPECT_TRUE(catalog.partition(where)->is_pinned());
  EXPECT_EQ(catalog.partition(where)->assigned, std::vector{BrokerId{2}});

  apply(wire::catalog::Reassign{
      {{.where = where, .action = wire::Reassignment::Action::kSetCopies, .copies = 2}}, 5000});
  EXPECT_EQ(catalog.partition(where)->held_until_ms, 5000);
}

}  // namespace
}  // namespace strandlog::broker

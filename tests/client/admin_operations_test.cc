// What an operator is told of moves and brokers, and whom the library asks for them.
#include <gtest/gtest.h>

#include "client/admin/admin_core.h"
#include "client/admin/restoration.h"
#include "tests/client/fake_port.h"
#include "tests/client/fake_world.h"

namespace strandlog::client {
namespace {

/// Brokers 1 to 4; partition 0 of "t" is on 1, 2 and 3 and led by 2.
struct Operator {
  Operator() {
    for (uint64_t i = 1; i <= 4; ++i) {
      metadata.brokers.push_back(
          {{BrokerId{i}, uuid_of<StoreId>(static_cast<uint8_t>(i)), address_of(i), ""}, true});
      port.brokers[address_of(i)] = [this, i](const wire::RequestBody& body) {
        return answer(i, body);
      };
    }
    wire::MetadataAnswer::Topic topic;
    topic.name = "t";
    topic.id = kTopic;
    topic.partitions.push_back({0, group_of(0), true, BrokerId{2}, Term{4}, {}});
    for (uint64_t i = 1; i <= 3; ++i) {
      topic.partitions[0].replicas.push_back({BrokerId{i}, Uid{10 + i}, false});
    }
    metadata.topics.push_back(topic);
  }
  wire::AnswerBody answer(uint64_t broker, const wire::RequestBody& body) {
    asked.emplace_back(broker, body);
    if (std::holds_alternative<wire::MetadataRequest>(body)) return metadata;
    if (std::holds_alternative<wire::DescribePartitionsRequest>(body)) {
      wire::DescribePartitionsAnswer::Item item;
      item.where = {kTopic, 0};
      item.bytes = 900;
      item.replicas = {{BrokerId{2}, Uid{12}, wire::ReplicaCondition::kInSync, Index{90}, 900},
                       {BrokerId{4}, Uid{14}, wire::ReplicaCondition::kBehind, Index{30}, 300}};
      return wire::DescribePartitionsAnswer{{item}};
    }
    if (not_leader_answers-- > 0) refusal = strandlog::Code::kNotLeader;
    if (refusal) port.error = wire::WireError{*std::exchange(refusal, {}), "", {}, ""};
    return wire::DoneAnswer{7};
  }
  AdminCore admin() { return AdminCore(port, {1000, 1000}); }
  wire::MetadataAnswer::Partition& partition() { return metadata.topics[0].partitions[0]; }
  wire::MetadataAnswer::Broker& broker(size_t number) { return metadata.brokers[number - 1]; }
  /// The state of the only move.
  std::string state() {
    const auto moves = moves_of(metadata);
    EXPECT_EQ(moves.size(), 1u);
    return moves.empty() ? "" : moves[0].shown.state;
  }

  FakePort port;
  wire::MetadataAnswer metadata;
  int not_leader_answers = 0;
  std::optional<strandlog::Code> refusal;
  std::vector<std::pair<uint64_t, wire::RequestBody>> asked;
};

TEST(Moves, ThereAreNoneWhereEverythingIsInItsPlace) {
  Operator one;
  EXPECT_TRUE(one.admin().list_moves().value().empty());
}

TEST(Moves, TheLeaderTellsHowFarANewcomerIs) {
  Operator one;
  one.partition().move = {BrokerId{4}, Uid{14}, Uid{13}, true, false};

  const auto moves = one.admin().list_moves();

  ASSERT_TRUE(moves.ok());
  ASSERT_EQ(moves->size(), 1u);
  const MoveDescription& move = moves->front();
  EXPECT_EQ(move.from, 3);
  EXPECT_EQ(move.to, 4);
  EXPECT_TRUE(move.under_way);
  EXPECT_EQ(move.state, "catching_up");
  EXPECT_EQ(move.entries, 30u);
  EXPECT_EQ(move.entries_wanted, 90u);
  EXPECT_EQ(move.bytes, 300u);
  EXPECT_EQ(move.bytes_wanted, 900u);
  EXPECT_EQ(one.asked.back().first, 2u);
}

TEST(Moves, SayWhatTheyWaitFor) {
  Operator one;
  auto& move = one.partition().move;
  move = {BrokerId{4}, Uid{14}, Uid{13}, false, false};
  EXPECT_EQ(one.state(), "not_made");
  one.broker(4).alive = false;
  EXPECT_EQ(one.state(), "newcomer_silent");
  move->cancelled = true;
  EXPECT_EQ(one.state(), "cancelled");
  move = {BrokerId{}, Uid{}, Uid{13}, false, false};
  EXPECT_EQ(one.state(), "leaving");
  one.broker(3).alive = false;
  one.partition().replicas[0].faulty = true;
  const auto moves = moves_of(one.metadata);
  ASSERT_EQ(moves.size(), 2u) << "the damaged one waits, too";
  for (const auto& known : moves) EXPECT_EQ(known.shown.state, "no_majority");
}

TEST(Moves, AreMissedWhereNothingMovesYet) {
  Operator one;
  one.partition().replicas[2].lost = true;
  EXPECT_EQ(one.state(), "queued");
  one.broker(3).alive = false;
  EXPECT_EQ(one.state(), "broker_silent");
  one.broker(3).wanted = wire::Wanted::kLeaving;
  EXPECT_EQ(one.state(), "queued") << "elsewhere";
  one.broker(4).wanted = wire::Wanted::kDraining;
  EXPECT_EQ(one.state(), "no_broker");
}

TEST(Losses, SayWhoIsMissedAndWhoHasDamage) {
  Operator one;
  one.metadata.catalog_leader = BrokerId{1};
  one.partition().leader = BrokerId{};
  one.partition().replicas[0].lost = true;
  one.partition().replicas[2].faulty = true;
  const auto state = [&] { return one.admin().list_stranded().value().at(0).state; };
  EXPECT_EQ(state(), "ready") << "the controller would give up the faulty replica";
  one.refusal = strandlog::Code::kConflict;
  EXPECT_EQ(state(), "damaged");
  one.broker(3).alive = false;
  EXPECT_EQ(state(), "broker_silent");
  one.partition().replicas[2].lost = true;
  EXPECT_EQ(state(), "ready");
}

TEST(Losses, WaitForALeaderThatHasNotNoticedItsLostMajority) {
  Operator one;
  one.metadata.catalog_leader = BrokerId{2};
  one.broker(1).alive = one.broker(3).alive = false;
  const Time steps_down = one.port.now().plus_ms(600);
  for (auto& [address, broker] : one.port.brokers) {
    broker = [&one, steps_down, respond = broker](const wire::RequestBody& body) {
      if (one.port.now() >= steps_down) one.partition().leader = BrokerId{};
      return respond(body);
    };
  }

  const auto stranded = one.admin().list_stranded();

  ASSERT_TRUE(stranded.ok());
  ASSERT_EQ(stranded->size(), 1u);
  EXPECT_EQ(stranded->front().silent, std::vector({1, 3}));
}

TEST(Losses, OmitAPartitionWhoseLeaderStays) {
  Operator one;
  one.metadata.catalog_leader = BrokerId{2};
  const Time start = one.port.now();
  EXPECT_TRUE(one.admin().list_stranded().value().empty());
  EXPECT_EQ(one.port.now(), start) << "a cluster with all its majorities needs no wait";

  one.broker(1).alive = one.broker(3).alive = false;  // only for the broker that is asked
  EXPECT_TRUE(one.admin().list_stranded().value().empty());
  EXPECT_EQ(one.port.now(), start.plus_ms(1000)) << "the request timeout";
}

TEST(Brokers, AreDescribedByWhatTheyHaveAndWhoCouldLeadItInstead) {
  Operator one;
  auto details = one.admin().describe_broker(2);
  ASSERT_TRUE(details.ok());
  ASSERT_EQ(details->replicas.size(), 1u);
  EXPECT_TRUE(details->replicas[0].leads);
  EXPECT_TRUE(details->replicas[0].replaceable);

  one.broker(1).alive = false;
  one.broker(3).wanted = wire::Wanted::kDraining;

  EXPECT_FALSE(one.admin().describe_broker(2).value().replicas[0].replaceable);
  EXPECT_EQ(one.admin().describe_broker(9).error().code, Code::kNotFound);
}

TEST(Brokers, WhatIsWantedOfThemIsThereForWhoAsksNext) {
  Operator one;
  ASSERT_TRUE(one.admin().want_broker(3, wire::Wanted::kLeaving).ok());

  EXPECT_EQ(std::get<wire::WantBrokerRequest>(one.asked.back().second),
            (wire::WantBrokerRequest{BrokerId{3}, wire::Wanted::kLeaving}));
  EXPECT_EQ(one.port.required, 7u);
}

TEST(Brokers, ThatAreGoneAfterAnUnansweredAttemptWereRemovedByIt) {
  Operator one;
  one.refusal = strandlog::Code::kNotFound;
  EXPECT_EQ(one.admin().want_broker(3, wire::Wanted::kLeaving).error().code, Code::kNotFound);
  one.port.repeated = true;
  one.refusal = strandlog::Code::kNotFound;
  EXPECT_TRUE(one.admin().want_broker(3, wire::Wanted::kLeaving).ok());
}

TEST(Leaderships, AreHandedOverByTheLeaderOfTheMoment) {
  Operator one;
  one.not_leader_answers = 2;

  ASSERT_TRUE(one.admin().transfer_leader("t", 0, 3).ok());

  EXPECT_EQ(one.asked.back().first, 2u);
  EXPECT_EQ(one.admin().transfer_leader("t", 1, 3).error().code, Code::kNotFound);
  one.partition().leader = {};
  EXPECT_EQ(one.admin().transfer_leader("t", 0, 3).error().code, Code::kNoLeader);
}

TEST(FloorLevel, AChangeWaitsUntilANewClusterHasReachedIt) {
  Operator one;
  one.broker(1).software = {"new", kSupportedFeatureLevel, kSupportedFeatureLevel};
  one.port.brokers[address_of(1)] = [&one](const wire::RequestBody&) -> wire::AnswerBody {
    if (one.port.time > Time{}.plus_ms(1500)) one.metadata.feature_level = kFloorFeatureLevel;
    return one.metadata;
  };

  EXPECT_EQ(one.admin().require_floor_level().error().code, Code::kNoLeader);
  EXPECT_TRUE(one.admin().require_floor_level().ok());
}

TEST(FloorLevel, ACappedBrokerEndsAChangeAtOnce) {
  Operator one;
  one.broker(2).software = {"0.5.0", kFloorFeatureLevel, 17};

  const Error error = one.admin().require_floor_level().error();

  EXPECT_EQ(error.code, Code::kUnsupported);
  EXPECT_TRUE(error.text.ends_with(kUpgradeRoutes));
  EXPECT_EQ(one.port.time, Time{1});
}

TEST(FloorLevel, AChangeOfTheFirstVersionWaitsNoLongerThanItsTimeout) {
  Operator one;

  EXPECT_EQ(one.admin().require_floor_level().error().code, Code::kUnsupported);
  EXPECT_LT(one.port.time, Time{}.plus_ms(1100));
}

}  // namespace
}  // namespace strandlog::client

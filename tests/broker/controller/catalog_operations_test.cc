// What the catalog's leader makes of an operator's wishes.
#include <gtest/gtest.h>

#include "broker/controller/control_plane.h"
#include "store/state/memory_state_store.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

/// Broker 1 leads the catalog; 2 and 3 are heard from, 4 is silent. "t/0" has replicas on 1, 2 and
/// 3, "t/1" on 1 and 2.
class OperationsTest : public BrokerOne {
 protected:
  OperationsTest() {
    wire::FoundingDocument document;
    document.catalog_group = spec_.group;
    store_->set_life(kShared, store::Life::kLive);
    control_.begin(document);
    elect();
    follow();
    know();
  }
  /// `move`: of "t/1", whose newcomer was made.
  void know(const std::set<uint64_t>& with_other_disks = {},
            const std::optional<CatalogMove>& move = {}) {
    CatalogState state;
    for (uint64_t n = 1; n <= 4; ++n) {
      StoreId store = store_of(with_other_disks.contains(n) ? 10 * n : n);
      state.brokers[BrokerId{n}] = {{BrokerId{n}, store, "", ""}, BootEpoch{1}};
    }
    CatalogTopic& topic = state.topics[spec_.topic];
    topic = {spec_.topic, "t", {}, {}, 0};
    topic.partitions = {{{}, 1, replicas(10, 3), {}, true}, {{}, 2, replicas(20, 2), {}, true}};
    topic.partitions[1].move = move;
    if (move) topic.partitions[1].made.insert(move->to.uid);
    state.next_uid = Uid{30};
    state.applied = replica().commit;
    catalog_ = *Catalog::from(std::move(state));
  }
  static std::vector<wire::CatalogReplica> replicas(uint64_t first, uint64_t count) {
    std::vector<wire::CatalogReplica> out;
    for (uint64_t n = 1; n <= count; ++n) out.push_back({Uid{first + n}, BrokerId{n}, store_of(n)});
    return out;
  }
  /// Asks, and lets a majority confirm and commit.
  template <class Request>
  wire::Answer ask(const Request& request) {
    control_.operate(client(1), request, 1000);
    for (int i = 0; i < 3; ++i) {
      events_.clear();
      follow();
      for (const auto& event : std::exchange(events_, {})) {
        if (event.kind == ReplicaEvent::Kind::kReadReady) control_.on_read_index(event.read);
      }
      control_.advanced();
    }
    auto all = answers();
    EXPECT_EQ(all.size(), 1u);
    return all.empty() ? wire::Answer{} : all[0];
  }
  template <class Request>
  wire::WireError refusal(const Request& request) {
    return ask(request).error.value_or(wire::WireError{});
  }

  store::MemoryStateStore state_;
  ControlPlane control_{context_with(state_)};
};

TEST_F(OperationsTest, AWishIsAnsweredOnceItIsApplied) {
  wire::Answer answer = ask(wire::WantBrokerRequest{BrokerId{4}, wire::Wanted::kDraining});

  ASSERT_FALSE(answer.error) << answer.error->text;
  EXPECT_EQ(catalog_.wanted(BrokerId{4}), wire::Wanted::kDraining);
  EXPECT_EQ(std::get<wire::DoneAnswer>(answer.body).catalog_index, catalog_.applied().value);
}

TEST_F(OperationsTest, NobodyWantsABrokerThatIsNotThere) {
  EXPECT_EQ(refusal(wire::WantBrokerRequest{BrokerId{9}, wire::Wanted::kDraining}).code,
            Code::kNotFound);
}

TEST_F(OperationsTest, ABrokerWithoutWhomTooFewAreLeftStays) {
  ask(wire::WantBrokerRequest{BrokerId{4}, wire::Wanted::kDraining});

  wire::WireError refused = refusal(wire::WantBrokerRequest{BrokerId{3}, wire::Wanted::kLeaving});

  EXPECT_EQ(refused.code, Code::kConflict);
  EXPECT_NE(refused.text.find("3 replicas of each partition, but without broker 3 only 2 brokers"),
            std::string::npos)
      << refused.text;
}

TEST_F(OperationsTest, ABrokerThatCanBeSparedMayLeave) {
  EXPECT_FALSE(ask(wire::WantBrokerRequest{BrokerId{3}, wire::Wanted::kLeaving}).error);
  EXPECT_EQ(catalog_.wanted(BrokerId{3}), wire::Wanted::kLeaving);
}

TEST_F(OperationsTest, ASilentBrokerWithCopiesThatNobodyElseHasStays) {
  replicas_.disconnected(BrokerId{2});

  wire::WireError refused = refusal(wire::WantBrokerRequest{BrokerId{2}, wire::Wanted::kLeaving});

  EXPECT_EQ(refused.code, Code::kConflict);
  EXPECT_NE(refused.text.find("1 partitions have no majority"), std::string::npos) << refused.text;
  EXPECT_NE(refused.text.find("t/1"), std::string::npos) << refused.text;
}

TEST_F(OperationsTest, AReplicaGoesWhereItIsWantedAndBackWhenCancelled) {
  wire::MoveReplicaRequest move{partition(1), BrokerId{2}, BrokerId{3}, true};
  EXPECT_FALSE(ask(move).error);
  EXPECT_FALSE(catalog_.partition(partition(1))->move) << "a dry run";
  move.dry_run = false;

  EXPECT_FALSE(ask(move).error);

  const auto& begun = catalog_.partition(partition(1))->move;
  ASSERT_TRUE(begun);
  EXPECT_EQ(begun->from, Uid{22});
  EXPECT_EQ(begun->to, (wire::CatalogReplica{Uid{30}, BrokerId{3}, store_of(3)}));
  EXPECT_FALSE(ask(move).error) << "asked again, it is on its way";

  EXPECT_FALSE(ask(wire::CancelMoveRequest{partition(1)}).error);
  EXPECT_FALSE(catalog_.partition(partition(1))->move);
  EXPECT_EQ(refusal(wire::CancelMoveRequest{partition(1)}).code, Code::kNotFound);
}

TEST_F(OperationsTest, AMoveThatCannotEndIsNotBegun) {
  auto refused = [this](uint32_t number, uint64_t from, uint64_t to) {
    return refusal(wire::MoveReplicaRequest{partition(number), BrokerId{from}, BrokerId{to}}).code;
  };
  EXPECT_EQ(refused(7, 1, 3), Code::kNotFound) << "no such partition";
  EXPECT_EQ(refused(1, 3, 4), Code::kNotFound) << "nothing is there";
  EXPECT_EQ(refused(1, 1, 9), Code::kNotFound) << "no such broker";
  EXPECT_EQ(refused(1, 1, 2), Code::kConflict) << "it has one already";
  EXPECT_EQ(refused(1, 1, 4), Code::kConflict) << "it is silent";
}

TEST_F(OperationsTest, NothingIsGivenUpThatMayComeBack) {
  EXPECT_NE(refusal(wire::WriteOffRequest{partition(0)}).text.find("has a majority"),
            std::string::npos);
  for (uint64_t n : {2, 3}) replicas_.disconnected(BrokerId{n});

  wire::WireError refused = refusal(wire::WriteOffRequest{partition(0)});

  EXPECT_EQ(refused.code, Code::kConflict);
  EXPECT_NE(refused.text.find("unreachable broker 2, 3"), std::string::npos) << refused.text;
}

TEST_F(OperationsTest, WhatIsGoneForGoodIsGivenUp) {
  know({2, 3});
  EXPECT_FALSE(ask(wire::WriteOffRequest{partition(0), true}).error);
  EXPECT_TRUE(catalog_.partition(partition(0))->written_off.empty()) << "a dry run";

  EXPECT_FALSE(ask(wire::WriteOffRequest{partition(0)}).error);

  EXPECT_EQ(catalog_.partition(partition(0))->written_off, (std::set<Uid>{Uid{12}, Uid{13}}));
}

// Both that the catalog names for "t/1" are there; the group may need who came beside them.
TEST_F(OperationsTest, ANewcomerThatIsLostMayBeGivenUp) {
  know({3}, CatalogMove{{Uid{23}, BrokerId{3}, store_of(3)}, Uid{22}, true});

  EXPECT_FALSE(ask(wire::WriteOffRequest{partition(1)}).error);

  EXPECT_EQ(catalog_.partition(partition(1))->written_off, std::set<Uid>{Uid{23}});
}

TEST_F(OperationsTest, WhatWaitsIsToldWhenTheLeadershipMoves) {
  control_.operate(client(1), wire::WantBrokerRequest{BrokerId{4}, wire::Wanted::kDraining}, 1000);
  events_.clear();
  follow();
  for (const auto& event : std::exchange(events_, {})) {
    if (event.kind == ReplicaEvent::Kind::kReadReady) control_.on_read_index(event.read);
  }
  ASSERT_TRUE(answers().empty()) << "it is proposed";

  control_.lost_leadership();

  auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(all[0].error->code, Code::kStale);
}

}  // namespace
}  // namespace strandlog::broker

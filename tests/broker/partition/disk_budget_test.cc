// disk.budget: what of a broker's logs counts, and what goes beyond it.
#include <gtest/gtest.h>

#include "base/record_batch.h"
#include "broker/partition/retention.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

constexpr Uid kSuccessor{10};

/// Leads "t" with eleven records of 4 KiB, and has just enough room for them.
class DiskBudget : public BrokerOne {
 protected:
  DiskBudget() : BrokerOne(small_segments()) {
    create_topic({spec_.group});
    elect();
    for (int i = 0; i < 11; ++i) {
      CHECK(replicas_.propose(replica(), EntryKind::kData, 1, batch(), 0).ok());
      follow();
      poll();
    }
    config_.disk_budget = store_->replicas().at(kShared).bytes;
  }
  static std::vector<uint8_t> batch() {
    BatchBuilder builder;
    CHECK(builder.add({.value = view_of(std::string(4096, 'x'))}).ok());
    return *builder.build(Codec::kNone);
  }
  /// Another replica on this disk, as long as the first.
  void make_beside(GroupId group, uint32_t number = 0) {
    store::ReplicaSpec spec = spec_;
    spec.uid = kSuccessor;
    spec.group = group;
    spec.partition = number;
    store_->make(spec, Bytes::copy("configuration"));
    fill(kSuccessor);
    replicas_.open(kSuccessor, true);
    write();
  }
  void fill(Uid uid) {
    const auto body = batch();
    for (int i = 0; i < 11; ++i) store_->append(uid, {EntryKind::kData, Term{1}, 1, 1, body});
  }
  size_t trims() {
    retention_.tick();
    return store_->replicas().at(kShared).trims.size();
  }

  Retention retention_{config_,  self_,    turn_,   broker_state_, *store_,  replicas_,
                       catalog_, locator_, health_, metrics_,      reporter_};
};

TEST_F(DiskBudget, LetsGoOfRecordsWhenALogIsAdded) {
  make_beside({{77}});
  EXPECT_EQ(trims(), 1u);
}

// Once a follower that caught up on many trims made a round twice as long as any should be.
TEST_F(DiskBudget, ALogIsTrimmedOnceARound) {
  const store::ReplicaState& state = store_->replicas().at(kShared);
  const std::vector<store::LogPiece> pieces = store_->pieces(kShared);
  for (size_t n : {0, 1}) {
    const store::LogPoint& end = pieces.at(n).end;
    const auto body = store::encode_log_start({end.index, end.term, end.next_offset, end.chain});
    ASSERT_TRUE(replicas_.propose(replica(), EntryKind::kTrim, 0, body, 0).ok());
  }
  settle();
  write();
  for (Index last : {state.last.previous(), state.last}) {
    wire::RaftMessage append;
    append.kind = wire::RaftMessage::Kind::kAppend;
    append.to = Uid{2};
    append.term = state.term;
    append.last = last;
    answer_for_2({append});
    settle();
    EXPECT_EQ(state.start.index, pieces[0].end.index);
  }
  write();
  settle();
  EXPECT_EQ(state.start.index, pieces[1].end.index);
}

TEST_F(DiskBudget, NothingGoesForANewcomerWhichIsToldToStayAway) {
  config_.disk_budget *= 2;
  EXPECT_EQ(trims(), 0u);
  EXPECT_FALSE(retention_.is_near_budget());
  make_beside({{77}}, 1);
  config_.disk_budget = config_.disk_budget / 10 * 9;
  CatalogState state = catalog_with({spec_.group, {{77}}});
  state.topics[spec_.topic].partitions[1].move = CatalogMove{{kSuccessor, BrokerId{1}, {}}, Uid{5}};
  catalog_ = *Catalog::from(std::move(state));
  turn_.now = turn_.now.plus_ms(config_.retention_check_ms);

  EXPECT_EQ(trims(), 0u);

  EXPECT_TRUE(retention_.is_near_budget());
}

TEST_F(DiskBudget, OfABrokerThatOnlyFollowsIsKeptByTheLeader) {
  health_.set_longest_log(BrokerId{2}, config_.disk_budget / 2);
  EXPECT_EQ(trims(), 1u);
}

TEST_F(DiskBudget, OfABrokerWithoutAReplicaCostsNoRecord) {
  replicas_.heard(BrokerId{4}, BootId{4}, 0);
  health_.set_longest_log(BrokerId{4}, config_.disk_budget / 2);
  EXPECT_EQ(trims(), 0u);
}

TEST_F(DiskBudget, OfABrokerThatIsAwayCostsNoRecord) {
  health_.set_longest_log(BrokerId{2}, config_.disk_budget / 2);
  replicas_.disconnected(BrokerId{2});
  EXPECT_EQ(trims(), 0u);

  replicas_.heard(BrokerId{2}, BootId{22}, 0);  // and has not said anything of its disk yet
  turn_.now = turn_.now.plus_ms(config_.retention_check_ms);
  EXPECT_EQ(trims(), 0u);
}

TEST_F(DiskBudget, NothingGoesForANewcomerThatTheCatalogDoesNotKnowYet) {
  make(kSuccessor, {2, 3});
  fill(kSuccessor);
  EXPECT_EQ(trims(), 0u);
}

TEST_F(DiskBudget, CountsALogThatIsBeingRepairedOnce) {
  make_beside(spec_.group);
  EXPECT_EQ(trims(), 0u);
}

TEST_F(DiskBudget, ADeletionIsAnEvent) {
  config_.disk_budget /= 2;
  EXPECT_EQ(trims(), 1u);
  EXPECT_EQ(broker_events_.answer({}).events.back().name, "budget-deleted");
  EXPECT_EQ(metrics_.counters["budget_deletions_recent"], 1u);
}

TEST_F(DiskBudget, WaitsForTheBalancerWhileAnotherBrokerHasRoom) {
  config_.disk_budget /= 2;
  config_.balance.is_enabled = true;
  broker_state_.is_registered = true;
  catalog_ = *Catalog::from(catalog_with({spec_.group}));
  for (const auto& [id, broker] : catalog_.brokers()) health_.set_space(id, {});
  health_.set_space(BrokerId{2}, {.disk_room = 1u << 30});
  EXPECT_EQ(trims(), 0u);
  EXPECT_GT(metrics_.counters["disk_over_budget_bytes"], 0u);

  health_.set_space(BrokerId{2}, {.disk_room = 1000});
  turn_.now = turn_.now.plus_ms(30'000);
  EXPECT_EQ(trims(), 0u);
  turn_.now = turn_.now.plus_ms(30'000);
  EXPECT_EQ(trims(), 1u);
}

TEST_F(DiskBudget, WaitsForACurrentCatalogAfterARestart) {
  broker_state_.is_registered = false;
  config_.disk_budget /= 2;
  config_.balance.is_enabled = true;
  for (const auto& [id, broker] : catalog_.brokers()) health_.set_space(id, {});
  EXPECT_EQ(trims(), 0u);

  broker_state_.is_registered = true;
  turn_.now = turn_.now.plus_ms(config_.retention_check_ms);
  EXPECT_EQ(trims(), 1u);
}

}  // namespace
}  // namespace strandlog::broker

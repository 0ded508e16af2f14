// ControlPlane: requests on topics when the catalog's leadership ends under them.
#include "broker/controller/control_plane.h"

#include <gtest/gtest.h>

#include "store/state/memory_state_store.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

class ControlPlaneTest : public BrokerOne {
 protected:
  /// The catalog's log has one entry more than is applied.
  ControlPlaneTest() {
    document_.catalog_group = spec_.group;
    control_.begin(document_);
    elect();
    follow();
    create_topic({});
    CHECK(replicas_.propose(replica(), EntryKind::kNoop, 0, {}, 0).ok());
    follow();
    CHECK(catalog_.applied() < replica().commit);
  }
  /// A majority confirms this leader, which loses its leadership before it applies what it must.
  void lose_before_applying() {
    events_.clear();
    follow();
    for (const auto& event : std::exchange(events_, {})) {
      if (event.kind == ReplicaEvent::Kind::kReadReady) control_.on_read_index(event.read);
    }
    ASSERT_TRUE(answers().empty()) << "it waits for the entry";
    replicas_.step_down_all();
    settle();
    control_.lost_leadership();
    control_.advanced();
  }
  Code failure() {
    auto all = answers();
    EXPECT_EQ(all.size(), 1u);
    return all.empty() || !all[0].error ? Code::kInternal : all[0].error->code;
  }

  void pass_ms(int64_t ms) {
    turn_.now = turn_.now.plus_ms(ms);
    control_.tick();
    follow();
    control_.advanced();
  }

  wire::FoundingDocument document_;
  store::MemoryStateStore state_;
  ControlPlane control_{context_with(state_)};
};

TEST_F(ControlPlaneTest, DoesNotDenyATopicToWhoDeletesItWhenItLeadsNoMore) {
  control_.change_topic(client(1), wire::DeleteTopicRequest{"none"}, 1000);
  lose_before_applying();

  EXPECT_EQ(failure(), Code::kNoLeader);
}

// Another leader may have deleted that topic and made one of its name since.
TEST_F(ControlPlaneTest, DeletesNoTopicBeforeItKnowsWhatWasCommitted) {
  Index last = replica().group->last();

  control_.change_topic(client(1), wire::DeleteTopicRequest{"t"}, 1000);

  EXPECT_EQ(replica().group->last(), last);
}

// Whoever has room again says so only a while later.
TEST_F(ControlPlaneTest, GivesUpOneNewcomerAndWaitsWhetherTheRestFits) {
  CatalogState state = catalog_with({});
  state.founding = document_;
  state.applied = replica().commit;
  CatalogTopic& topic = state.topics[TopicId{{2}}];
  topic.id = TopicId{{2}};
  for (uint64_t number : {0, 1}) {
    topic.partitions.push_back({GroupId{{70}}, 1 + number, {}, {}, true});
    topic.partitions.back().move =
        CatalogMove{{Uid{80 + number}, BrokerId{2}, store_of(2)}, Uid{5}};
  }
  catalog_ = *Catalog::from(std::move(state));
  health_.hear_of_space(BrokerId{2}, true, true);
  auto moving_after = [this](int seconds) {
    for (int i = 0; i < 10 * seconds; ++i) pass_ms(100);
    return catalog_.moving().size();
  };
  EXPECT_EQ(moving_after(2), 1u);
  EXPECT_EQ(moving_after(5), 1u);
  EXPECT_EQ(moving_after(10), 0u) << "the rest did not fit either";
}

TEST_F(ControlPlaneTest, LetsNoNameWaitThatNoTopicCanHave) {
  control_.change_topic(client(1), wire::DeleteTopicRequest{std::string(4u << 20, 'x')}, 1000);

  EXPECT_EQ(failure(), Code::kNotFound);
}

TEST_F(ControlPlaneTest, DoesNotSayThatATopicExistsWhenItLeadsNoMore) {
  wire::CreateTopicRequest again;
  again.name = "t";
  control_.change_topic(client(1), again, 1000);
  lose_before_applying();

  EXPECT_EQ(failure(), Code::kNoLeader);
}

TEST_F(ControlPlaneTest, LetsRequestsExpireInTheTurnOfTheirDeadline) {
  control_.change_topic(client(1), wire::DeleteTopicRequest{"none"}, 1000);
  for (int64_t ms : {998, 999}) {  // its other duties are done, and due again in 0.1 s
    turn_.now = Time{}.plus_ms(ms);
    control_.tick();
  }
  ASSERT_TRUE(answers().empty());
  turn_.now = Time{}.plus_ms(1000);
  control_.tick();

  EXPECT_EQ(failure(), Code::kTimeout);
}

// It was made, given up for another, and its topic deleted while this broker was away.
TEST_F(ControlPlaneTest, GivesUpAReplicaThatWasMadeForATopicThatIsNoMore) {
  const Uid gone{50}, to_come{60};
  for (Uid uid : {gone, to_come}) {
    store::ReplicaSpec spec = spec_;
    spec.uid = uid;
    spec.topic.bytes[0] = spec.group.bytes[0] = static_cast<uint8_t>(uid.value);
    store_->make(spec, {});
  }
  CatalogState state;
  state.next_uid = to_come;
  state.applied = Index{1};
  catalog_ = *Catalog::from(std::move(state));
  control_.tick();

  EXPECT_EQ(store_->replicas().at(gone).life, store::Life::kDead);
  EXPECT_EQ(store_->replicas().at(to_come).life, store::Life::kMade);
}

// What it said before its disk was replaced may come minutes late, while nobody hears from it.
TEST_F(ControlPlaneTest, GivesABrokersPlaceToNoDiskThatSpokeLongAgo) {
  const BrokerId broker{4};
  auto place_once_said = [&](uint64_t disk, Time after) {
    control_.on_registration({{broker, store_of(disk), "b:1", "b:2"}, BootEpoch{1}}, after);
    for (int i = 0; i < 30; ++i) pass_ms(100);
    return catalog_.brokers().at(broker).address.store;
  };
  pass_ms(100);  // it is founded
  const Time begin = turn_.now;
  ASSERT_EQ(place_once_said(4, turn_.now), store_of(4));
  ASSERT_EQ(place_once_said(5, turn_.now), store_of(5)) << "another disk";

  EXPECT_EQ(place_once_said(4, begin), store_of(5)) << "a late message";
  EXPECT_EQ(place_once_said(4, turn_.now), store_of(4)) << "somebody put it back";
}

// A link that breaks ends the session at once; and two processes may run as one broker.
TEST_F(ControlPlaneTest, GivesABrokersPlaceToNobodyBesideTheOneThatHasIt) {
  const BrokerId broker{4};
  auto say = [&](uint64_t disk) {
    control_.on_registration({{broker, store_of(disk), "b:1", "b:2"}, BootEpoch{1}}, turn_.now);
  };
  auto place = [&] { return catalog_.brokers().at(broker).address.store; };
  for (int i = 0; i < 50; ++i) {
    say(4);
    say(5);
    pass_ms(100);
    if (i > 0) {  // it is founded by then
      ASSERT_EQ(place(), store_of(4)) << i;
    }
  }

  for (int i = 0; i < 20; ++i, pass_ms(100)) say(5);
  EXPECT_EQ(place(), store_of(5)) << "the first one has ended";
}

// `broker remove` gave up its disk; its process may run on for as long as somebody lets it.
TEST_F(ControlPlaneTest, GivesTheNumberOfARemovedBrokerToTheNextOne) {
  const BrokerId broker{4};
  auto say = [&](uint64_t disk) {
    control_.on_registration({{broker, store_of(disk), "b:1", "b:2"}, BootEpoch{1}}, turn_.now);
  };
  pass_ms(100);  // it is founded
  say(4);
  pass_ms(100);
  const wire::catalog::WantBroker leave{broker, wire::Wanted::kLeaving};
  const wire::catalog::ForgetBroker forget{broker, store_of(4)};
  for (const Bytes& command : {wire::encode(leave), wire::encode(forget)}) {
    ASSERT_TRUE(replicas_.propose(replica(), EntryKind::kCatalog, 0, command, 0).ok());
  }
  pass_ms(100);
  ASSERT_FALSE(catalog_.brokers().contains(broker));

  for (int i = 0; i < 20; ++i, pass_ms(100)) {
    say(4);
    say(5);
  }

  ASSERT_TRUE(catalog_.brokers().contains(broker));
  EXPECT_EQ(catalog_.brokers().at(broker).address.store, store_of(5));
}

// Its broker is switched off: what it has may be all that is left of what was acknowledged.
TEST_F(ControlPlaneTest, TakesNoDiskForLostByWhatAnotherOneSaidLongAgo) {
  pass_ms(10'000);
  auto goes_on_without_two = [&](Time others_spoke_after) {
    for (uint64_t n : {2, 3}) {
      control_.on_registration({{BrokerId{n}, store_of(n + 4), "b:1", "b:2"}, BootEpoch{1}},
                               others_spoke_after);
    }
    for (uint64_t n : {2, 3}) {
      wire::PeerMessage message;
      message.from = BrokerId{n};
      control_.observe(message);
    }
    control_.force_recovery(client(1), wire::WriteOffRequest{kCatalogPartition, true}, 1000);
    return !answers().at(0).error;
  };

  EXPECT_FALSE(goes_on_without_two(Time{}));
  EXPECT_TRUE(goes_on_without_two(turn_.now));
}

/// Brokers 2 and 3 have new disks, and no controller exists. Broker 4 has no vote that is known
/// here.
class ForcedCatalogRecovery : public ControlPlaneTest {
 protected:
  ForcedCatalogRecovery() {
    turn_.now = turn_.now.plus_ms(60'000);
    CatalogState state = catalog_with({});
    state.brokers[BrokerId{4}].address = {BrokerId{4}, store_of(4), "", ""};
    catalog_ = *Catalog::from(std::move(state));
    replicas_.step_down_all();
    settle();
    for (uint64_t n : {2, 3}) {
      control_.on_registration({{BrokerId{n}, store_of(n + 4), "b:1", "b:2"}, BootEpoch{1}},
                               turn_.now);
      hear(n, {});
    }
  }
  void hear(uint64_t broker, wire::CatalogReport report) {
    wire::PeerMessage message;
    message.from = BrokerId{broker};
    message.catalog = report;
    control_.observe(message);
  }
  /// The error, and how many voters the local replica has afterwards.
  std::pair<std::optional<Code>, size_t> force() {
    control_.force_recovery(client(1), {kCatalogPartition, false}, 1000);
    const auto error = answers().at(0).error;
    return {error ? std::optional(error->code) : std::nullopt,
            replica().group->membership().voters.size()};
  }
  using Outcome = std::pair<std::optional<Code>, size_t>;
};

TEST_F(ForcedCatalogRecovery, RunsWhenNoBrokerObjects) {
  hear(4, {});
  EXPECT_EQ(force(), Outcome(std::nullopt, 1));
}

TEST_F(ForcedCatalogRecovery, IsRefusedWhileABrokerIsSilent) {
  EXPECT_EQ(force(), Outcome(Code::kConflict, 3));
}

TEST_F(ForcedCatalogRecovery, IsLeftToTheBrokerWithTheNewerConfiguration) {
  hear(4, {Index{9}, false});
  EXPECT_EQ(force(), Outcome(Code::kStale, 3));
}

TEST_F(ForcedCatalogRecovery, IsRefusedIfEvenAnUnknownBrokerReachesAController) {
  hear(4, {});
  hear(5, {Index{}, true});
  EXPECT_EQ(force(), Outcome(Code::kConflict, 3));
}

// So damage leaves one (store/memory/replica_table.cc).
class UnknownReplica : public ControlPlaneTest, public testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(Is, UnknownReplica, testing::Bool());

TEST_P(UnknownReplica, DestroyedByATombstoneAlone) {
  const bool is_doomed = GetParam();
  store::ReplicaSpec nameless;
  nameless.uid = Uid{50};
  store_->make(nameless, {});
  CatalogState state;
  state.next_uid = Uid{60};
  state.applied = Index{1};
  state.own.created = true;  // it is in no topic either
  if (is_doomed) {
    state.tombstones[spec_.topic].waiting.insert({nameless.uid, BrokerId{1}, store_of(1)});
  }
  catalog_ = *Catalog::from(std::move(state));
  control_.tick();

  EXPECT_EQ(store_->replicas().at(nameless.uid).life == store::Life::kDead, is_doomed);
}

// A deletion may be a mistake.
TEST_F(ControlPlaneTest, KeepsWhatADeletedTopicHadForAWhile) {
  config_.lifetimes.deleted_topic_ms = 5'000;
  const Uid full{50}, empty{60};
  CatalogState state;
  for (uint64_t n : {1, 2, 3})
    state.brokers[BrokerId{n}].address = {BrokerId{n}, store_of(n), "", ""};
  for (Uid uid : {full, empty}) {
    store::ReplicaSpec spec = make(uid, {1});
    store_->set_life(uid, store::Life::kLive);
    state.tombstones[spec.topic].waiting.insert({uid, BrokerId{1}, store_of(1)});
  }
  store_->append(full, {EntryKind::kData, Term{9}, 1, 0, view_of("a record")});
  write();
  state.applied = Index{1};
  state.next_uid = Uid{100};
  catalog_ = *Catalog::from(std::move(state));
  control_.tick();

  EXPECT_EQ(replicas_.find(full), nullptr) << "it serves no more";
  EXPECT_EQ(store_->replicas().at(full).life, store::Life::kLive);
  EXPECT_EQ(store_->replicas().at(empty).life, store::Life::kDead);
  pass_ms(4'000);
  EXPECT_EQ(store_->replicas().at(full).life, store::Life::kLive);
  pass_ms(1'000);
  EXPECT_EQ(store_->replicas().at(full).life, store::Life::kDead);
}

// Whoever reads it from there has the same catalog.
TEST_F(ControlPlaneTest, BeginsItsLogAnewBehindASnapshot) {
  config_.catalog_entries = 30;
  const auto& log = store_->replicas().at(kShared);
  for (int i = 0; i < 100 && log.start.index == Index{}; ++i) {
    CHECK(replicas_.propose(replica(), EntryKind::kNoop, 0, {}, 0).ok());
    pass_ms(100);  // what is under way is not in the catalog yet
    pass_ms(100);
  }
  ASSERT_GE(log.start.index.value, 29u);
  EXPECT_LE(log.last.value - log.start.index.value, 5u) << "it goes on from there";
  pass_ms(100);
  const Catalog before = catalog_;
  ASSERT_EQ(before.applied(), log.last);

  store::MemoryStateStore blank;
  ControlPlane other{context_with(blank)};
  other.begin(document_);
  ASSERT_EQ(catalog_.applied(), Index{});
  other.advanced();

  EXPECT_EQ(catalog_.applied(), before.applied());
  EXPECT_EQ(catalog_.chain(), before.chain());
  EXPECT_EQ(catalog_.founding(), before.founding());
  EXPECT_EQ(catalog_.brokers(), before.brokers());
  EXPECT_EQ(catalog_.topics(), before.topics());
  EXPECT_EQ(blank.applied("catalog").value(), before.applied());
}

TEST_F(ControlPlaneTest, StopsAtACommandThatItDoesNotKnowAndNeverSkipsIt) {
  control_.advanced();
  const Index before = catalog_.applied();
  ASSERT_TRUE(replicas_.propose(replica(), EntryKind::kCatalog, 0, view_of("unknown"), 0).ok());
  ASSERT_TRUE(replicas_.propose(replica(), EntryKind::kNoop, 0, {}, 0).ok());

  for (int i = 0; i < 3; ++i) pass_ms(1000);

  EXPECT_GT(replica().commit, before.plus(1));
  EXPECT_EQ(catalog_.applied(), before);
  EXPECT_EQ(broker_events_.counters().at("events_unsupported_entry_total"), 1u);
}

TEST_F(ControlPlaneTest, StopsAtAFeatureLevelThatItDoesNotSupport) {
  const Bytes body = wire::encode(wire::catalog::Command(wire::catalog::SetFeatureLevel{99}));
  const auto entry = replicas_.propose(replica(), EntryKind::kCatalog, 0, body, 0);

  pass_ms(1000);

  EXPECT_EQ(catalog_.applied(), entry->index.previous());
  EXPECT_NE(broker_state_.unsupported_entry.find("feature level 99"), std::string::npos);
}

TEST_F(ControlPlaneTest, CreatesTheReplicasOfAWideTopicInSteps) {
  CatalogState state = catalog_with({});
  state.founding = document_;
  state.applied = replica().commit;
  CatalogTopic& topic = state.topics[TopicId{{2}}];
  topic.id = TopicId{{2}};
  for (uint64_t number = 0; number < 600; ++number)
    topic.partitions.push_back(
        {GroupId{{70}}, 1 + number, {{Uid{1000 + number}, BrokerId{1}, store_of(1)}}, {}, false});
  catalog_ = *Catalog::from(std::move(state));
  const size_t before = replicas_.all().size();

  pass_ms(1);
  EXPECT_EQ(replicas_.all().size(), before + 256);
  EXPECT_TRUE(control_.has_work());

  for (int i = 0; i < 4; ++i) pass_ms(1);
  EXPECT_EQ(replicas_.all().size(), before + 600);
}

}  // namespace
}  // namespace strandlog::broker

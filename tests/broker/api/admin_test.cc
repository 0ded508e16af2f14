// Admin: what the catalog's leader says of topics that it does not know.
#include "broker/api/admin.h"

#include <gtest/gtest.h>

#include "broker/controller/control_plane.h"
#include "store/state/memory_state_store.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

class AdminTest : public BrokerOne {
 protected:
  AdminTest() {
    wire::FoundingDocument document;
    document.catalog_group = spec_.group;
    control_.begin(document);
    elect();
    follow();
    control_.advanced();
  }
  void ask(uint64_t request, std::vector<std::string> names, bool complete = false,
           uint32_t partitions = 0) {
    wire::MetadataRequest metadata;
    metadata.partitions = partitions;
    metadata.topics = std::move(names);
    metadata.complete = complete;
    admin_.handle(client(request), metadata, 1000);
  }
  /// All topics, and this one that it does not know.
  void ask_for_all_and(uint64_t request, const std::string& name) {
    wire::MetadataRequest metadata;
    metadata.topics = {name};
    metadata.all = true;
    admin_.handle(client(request), metadata, 1000);
  }
  void register_here() {
    CatalogState state;
    state.brokers[BrokerId{1}] = {self_.address, self_.boot_epoch};
    state.applied = replica().commit;
    catalog_ = *Catalog::from(std::move(state));
  }
  void confirm() {
    events_.clear();
    follow();
    for (const auto& event : events_) {
      if (event.kind == ReplicaEvent::Kind::kReadReady) control_.on_read_index(event.read);
    }
  }
  /// The error of the only answer, or of the only topic in it.
  wire::WireError error() {
    auto all = answers();
    EXPECT_EQ(all.size(), 1u);
    if (all.empty()) return {};
    if (all[0].error) return *all[0].error;
    const auto* metadata = std::get_if<wire::MetadataAnswer>(&all[0].body);
    EXPECT_TRUE(metadata && metadata->topics.size() == 1 && metadata->topics[0].error);
    return metadata ? metadata->topics[0].error.value_or(wire::WireError{}) : wire::WireError{};
  }

  store::MemoryStateStore state_;
  ControlPlane control_{context_with(state_)};
  CopyGuard copy_guard_{BrokerId{1}, replicas_, catalog_};
  Admin admin_{self_,
               turn_,
               broker_state_,
               *store_,
               replicas_,
               catalog_,
               locator_,
               health_,
               metrics_,
               broker_events_,
               control_,
               copy_guard_,
               reporter_.conditions()};
};

TEST_F(AdminTest, ATopicDoesNotExistOnceAMajorityHasSaidThatThisBrokerLeads) {
  ask(1, {"none"});
  ASSERT_TRUE(answers().empty());
  confirm();

  EXPECT_EQ(error().code, Code::kNotFound);
}

TEST_F(AdminTest, APartitionIsDeniedLikeATopicOnceAMajorityHasSaidThatThisBrokerLeads) {
  CatalogState state;
  CatalogTopic topic;
  topic.name = "t";
  topic.partitions.resize(2);
  state.topics[TopicId{}] = topic;
  state.applied = replica().commit;
  catalog_ = *Catalog::from(std::move(state));
  ask(1, {"t"}, false, 2);
  EXPECT_EQ(answers().size(), 1u) << "it has so many";

  ask(2, {"t"}, false, 3);
  EXPECT_TRUE(answers().empty());
  confirm();
  auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(std::get<wire::MetadataAnswer>(all[0].body).topics.at(0).partitions.size(), 2u);

  replicas_.step_down_all();
  settle();
  ask(3, {"t"}, false, 3);

  EXPECT_EQ(error().code, Code::kStale) << "some may have been added since";
}

TEST_F(AdminTest, ATopicNamedBesideAllOthersIsDeniedByNobodyWhoOnlyFollows) {
  register_here();
  replicas_.step_down_all();
  settle();
  ask_for_all_and(1, "none");

  EXPECT_EQ(error().code, Code::kNoLeader);
}

TEST_F(AdminTest, ATopicNamedBesideAllOthersDoesNotExistOnceAMajorityHasSaidWhoLeads) {
  register_here();
  ask_for_all_and(1, "none");
  ASSERT_TRUE(answers().empty());
  confirm();

  EXPECT_EQ(error().code, Code::kNotFound);
}

TEST_F(AdminTest, ATopicIsUnknownForTheReasonThatNobodyConfirmedIt) {
  ask(1, {"none"});
  turn_.now = Time{}.plus_ms(1000);
  control_.tick();

  EXPECT_EQ(error().code, Code::kTimeout);
}

TEST_F(AdminTest, ATopicIsUnknownForTheReasonThatTooManyWait) {
  for (uint64_t request = 0; request < 1000; ++request) ask(request, {"none"});
  ASSERT_TRUE(answers().empty());
  ask(1000, {"none"});

  EXPECT_EQ(error().code, Code::kBusy);
}

// Else a wiped broker would tell `restore plan` that a majority is there.
TEST_F(AdminTest, ABrokerWithANewDiskIsNotTheOneThatTheCatalogMeans) {
  const auto is_alive = [this](uint64_t request, StoreId store) {
    CatalogState state;
    state.brokers[BrokerId{1}] = {self_.address, self_.boot_epoch};
    state.brokers[BrokerId{1}].address.store = store;
    catalog_ = *Catalog::from(std::move(state));
    ask(request, {});
    const auto all = answers();
    return std::get<wire::MetadataAnswer>(all.back().body).brokers.at(0).alive;
  };
  StoreId former = self_.address.store;
  former.bytes[0] ^= 1;
  EXPECT_TRUE(is_alive(1, self_.address.store));
  EXPECT_FALSE(is_alive(2, former));
}

TEST_F(AdminTest, TheCatalogsOwnGroupIsLookedAtLikeAPartition) {
  CatalogState state;
  state.own = {spec_.group, 0, {}, {}, true};
  for (uint64_t n : {1, 2, 3}) state.own.replicas.push_back({Uid{n}, BrokerId{n}, store_of(n)});
  state.own.move = CatalogMove{{Uid{4}, BrokerId{4}, store_of(4)}, Uid{3}};
  state.applied = replica().commit;
  catalog_ = *Catalog::from(std::move(state));

  ask(1, {kCatalogName});
  admin_.handle(client(2), wire::DescribePartitionsRequest{{kCatalogPartition}});

  auto all = answers();
  ASSERT_EQ(all.size(), 2u);
  const auto& known = std::get<wire::MetadataAnswer>(all[0].body).topics.at(0).partitions.at(0);
  EXPECT_EQ(known.replicas.size(), 3u);
  EXPECT_TRUE(known.replicas[0].lost) << "no broker has registered its store";
  ASSERT_TRUE(known.move);
  EXPECT_EQ(known.move->to, BrokerId{4});
  const auto& told = std::get<wire::DescribePartitionsAnswer>(all[1].body).items.at(0);
  ASSERT_FALSE(told.error);
  ASSERT_EQ(told.replicas.size(), 4u) << "with the newcomer";
  EXPECT_EQ(told.replicas[1].match, replica().group->last());
  EXPECT_EQ(told.replicas[1].bytes, told.bytes);
  EXPECT_EQ(told.replicas[3].bytes, 0u);
}

TEST_F(AdminTest, ARequestNamesABoundedNumberOfTopics) {
  ask(1, std::vector<std::string>(wire::kMaxTopicsAsked, "none"));
  EXPECT_TRUE(answers().empty()) << "it waits";
  ask(2, std::vector<std::string>(wire::kMaxTopicsAsked + 1, "none"));

  wire::WireError refused = error();
  EXPECT_EQ(refused.code, Code::kTooLarge);
  EXPECT_EQ(refused.text, "a metadata request can name at most 1000 topics; this one names 1001");
}

TEST_F(AdminTest, TheNamesInARequestHaveABoundedLength) {
  ask(1, std::vector<std::string>(wire::kMaxTopicsAsked, std::string(kMaxTopicName + 1, 'x')));

  EXPECT_EQ(error().code, Code::kTooLarge);
}

TEST_F(AdminTest, DescribesNoMorePartitionsThanThereMayBe) {
  wire::DescribePartitionsRequest all;
  all.items.resize(16'385);
  admin_.handle(client(1), all);
  const auto told = answers();
  ASSERT_EQ(told.size(), 1u);
  ASSERT_TRUE(told[0].error);
  EXPECT_EQ(told[0].error->code, Code::kTooLarge);
}

}  // namespace
}  // namespace strandlog::broker

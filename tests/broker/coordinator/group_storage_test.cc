// Groups in the state store: what is saved, and what a start takes from it.
#include <gtest/gtest.h>

#include "tests/broker/coordinator/groups_tester.h"

namespace strandlog::broker {
namespace {

class GroupStorageTest : public GroupsTester {
 protected:
  /// A new process's log. It counts the commands that it applies.
  std::unique_ptr<GroupLog> restart() {
    auto log = std::make_unique<GroupLog>(turn_, broker_state_, *store_, state_, replicas_,
                                          reporter_, replicas_.find(kAlone)->spec,
                                          [this](Index, const auto&, const auto&) { ++replayed_; });
    log->advance();
    return log;
  }
  size_t replayed_ = 0;
};

TEST_F(GroupStorageTest, AStartAppliesOnlyWhatCameAfterTheLastSave) {
  Member a{"a"};
  beat(a);
  ASSERT_EQ(commit(a, 0, 10), "done");
  pass_ms(1000);
  ASSERT_EQ(commit(a, 1, 20), "done");

  const auto log = restart();

  EXPECT_EQ(replayed_, 1u);
  EXPECT_EQ(log->table().describe("g"), described());
  EXPECT_EQ(log->table().offsets_of("g").size(), 2u);
}

TEST_F(GroupStorageTest, ADeletedGroupLeavesNoOffsetBehind) {
  ASSERT_EQ(commit("", 0, 10), "done");
  pass_ms(1000);
  groups_.handle(client(++requests_), wire::DeleteGroupRequest{"g"});
  act();
  ASSERT_EQ(commit("", 1, 20), "done");
  pass_ms(1000);

  const auto offsets = restart()->table().offsets_of("g");

  EXPECT_EQ(replayed_, 0u);
  ASSERT_EQ(offsets.size(), 1u);
  EXPECT_EQ(offsets[0].offset, Offset{20});
}

TEST(StagedRows, KeepNothingInMemoryAfterALargeSave) {
  store::MemoryStateStore state;
  StagedRows rows(state, "m");
  for (int i = 0; i < 40; ++i)
    rows.put("k" + std::to_string(i), Bytes::copy(std::string(store::kMaxStateValue, 'x')));
  rows.erase("k7");

  ASSERT_TRUE(rows.save(Bytes::copy("head")));

  EXPECT_EQ(rows.unsaved_bytes(), 0u);
  const StagedRows reopened(state, "m");
  EXPECT_EQ(reopened.saved_head().text(), "head");
  EXPECT_EQ(reopened.scan("k").size(), 39u);
}

}  // namespace
}  // namespace strandlog::broker

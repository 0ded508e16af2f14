// ClassicGroup: rebalances, static members, timeouts, and what a new coordinator knows.
#include "broker/coordinator/classic_group.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class ClassicGroupTest : public testing::Test {
 protected:
  using Error = kafka::ErrorCode;
  static constexpr int32_t kSessionMs = 10'000, kRebalanceMs = 30'000;

  /// The member's ID is `id`. It joins for the first time if `is_new`.
  void join(const std::string& id, bool is_new, const std::optional<std::string>& instance = {},
            const std::string& protocol = "range") {
    joined_.erase(id);
    group_->join(
        {"g",
         kSessionMs,
         kRebalanceMs,
         is_new ? "" : id,
         instance,
         "consumer",
         {{protocol, "meta"}}},
        {"client", "host", version_}, id,
        [this, id](auto response) { joined_[id] = std::move(response); }, initial_delay_ms_);
  }
  /// A leader gives each member its own ID as the assignment.
  void sync(const std::string& id) {
    kafka::SyncGroupRequest request{"g", joined_.at(id).generation, id};
    for (const auto& member : joined_.at(id).members)
      request.assignments.push_back({member.member_id, member.member_id});
    synced_.erase(id);
    group_->sync(request, [this, id](auto response) { synced_[id] = std::move(response); });
  }
  void apply_log() { group_->on_applied(Index{log_.size()}); }
  /// Generation 2, with "a" as its leader.
  void form_pair(const std::optional<std::string>& instance_of_a = {}) {
    join("a", true, instance_of_a);
    join("b", true);
    join("a", false, instance_of_a);
    sync("b");
    sync("a");
    apply_log();
  }
  Error heartbeat(const std::string& id, int32_t generation,
                  const std::optional<std::string>& instance = {}) {
    return group_->heartbeat({"g", generation, id, instance});
  }
  void pass_ms(int64_t ms) {
    turn_.now = turn_.now.plus_ms(ms);
    group_->tick();
  }
  ClassicGroup::Log log() {
    return [this](wire::ClassicGeneration generation) -> Result<Index> {
      if (is_log_busy_) return strandlog::Error{Code::kBusy, "busy"};
      log_.push_back(std::move(generation));
      return Index{log_.size()};
    };
  }

  Turn turn_{0};
  bool is_log_busy_ = false;
  int64_t initial_delay_ms_ = 0;
  int16_t version_ = 3;
  std::vector<wire::ClassicGeneration> log_;
  GroupLimits limits_;
  std::optional<ClassicGroup> group_{std::in_place, turn_, limits_, log(),
                                     wire::ClassicGeneration{}};
  std::map<std::string, kafka::JoinGroupResponse> joined_;
  std::map<std::string, kafka::SyncGroupResponse> synced_;
};

TEST_F(ClassicGroupTest, GivesOutAssignmentsOnlyAfterTheyAreLogged) {
  join("a", true);
  join("b", true);
  EXPECT_FALSE(joined_.contains("b")) << "it waits for the other member";
  EXPECT_EQ(heartbeat("a", 1), Error::kRebalanceInProgress);
  join("a", false);
  EXPECT_EQ(joined_.at("a").members.size(), 2u);
  EXPECT_TRUE(joined_.at("b").members.empty());
  sync("b");
  sync("a");
  EXPECT_TRUE(synced_.empty());

  apply_log();

  EXPECT_EQ(synced_.at("b").assignment, "b");
  EXPECT_EQ(heartbeat("b", 2), Error::kNone);
}

TEST_F(ClassicGroupTest, ANewCoordinatorContinuesTheLoggedGeneration) {
  form_pair();
  turn_.now = turn_.now.plus_ms(kSessionMs);
  group_.emplace(turn_, limits_, log(), log_.back());
  pass_ms(kSessionMs - 1);

  EXPECT_EQ(heartbeat("b", 2), Error::kNone);
  sync("b");
  EXPECT_EQ(synced_.at("b").assignment, "b");
  pass_ms(1);
  EXPECT_EQ(heartbeat("a", 2), Error::kUnknownMemberId);
  EXPECT_EQ(heartbeat("b", 2), Error::kRebalanceInProgress);
}

TEST_F(ClassicGroupTest, TakesCommitsOfTheCurrentGenerationOnly) {
  form_pair();
  EXPECT_EQ(group_->check_commit("a", 1), Error::kIllegalGeneration);
  EXPECT_EQ(group_->check_commit("", -1), Error::kUnknownMemberId);
  EXPECT_EQ(group_->leave("b", {}), Error::kNone);
  EXPECT_EQ(group_->check_commit("a", 2), Error::kNone) << "before it joins again";
  join("a", false);
  EXPECT_EQ(group_->check_commit("a", 3), Error::kRebalanceInProgress);
}

TEST_F(ClassicGroupTest, ARestartedStaticLeaderKeepsItsAssignmentAndFencesItsPredecessor) {
  form_pair("host-1");
  join("a2", true, "host-1");
  apply_log();

  EXPECT_NE(joined_.at("a2").leader, "a2");
  sync("a2");
  EXPECT_EQ(synced_.at("a2").assignment, "a");
  EXPECT_EQ(heartbeat("b", 2), Error::kNone);
  EXPECT_EQ(heartbeat("a", 2, "host-1"), Error::kFencedInstanceId);
}

TEST_F(ClassicGroupTest, DropsAMemberThatHeartbeatsButNeverJoins) {
  form_pair();
  join("a", false);
  for (int64_t ms = 0; ms < kRebalanceMs; ms += 1000) {
    EXPECT_EQ(heartbeat("b", 2), Error::kRebalanceInProgress);
    pass_ms(1000);
  }
  EXPECT_EQ(joined_.at("a").members.size(), 1u);
}

TEST_F(ClassicGroupTest, RefusesAMemberWithoutACommonProtocol) {
  form_pair();
  join("c", true, {}, "other");
  EXPECT_EQ(joined_.at("c").error, Error::kInconsistentGroupProtocol);
  EXPECT_EQ(heartbeat("a", 2), Error::kNone);
}

TEST_F(ClassicGroupTest, RetriesToLogThatItIsEmpty) {
  form_pair();
  is_log_busy_ = true;
  pass_ms(kSessionMs);
  EXPECT_FALSE(group_->is_idle());
  is_log_busy_ = false;
  pass_ms(100);
  apply_log();
  EXPECT_TRUE(log_.back().members.empty());
  EXPECT_TRUE(group_->is_idle());
}

TEST_F(ClassicGroupTest, OnlyAnEmptyGroupWaitsForFurtherMembers) {
  initial_delay_ms_ = 3000;
  join("a", true);
  pass_ms(2000);
  join("b", true);
  pass_ms(2999);
  EXPECT_TRUE(joined_.empty());
  pass_ms(1);
  EXPECT_EQ(joined_.at("a").members.size(), 2u);
  EXPECT_EQ(joined_.at("b").generation, 1);

  join("c", true);
  join("a", false);
  join("b", false);
  EXPECT_EQ(joined_.at("c").generation, 2);
}

TEST_F(ClassicGroupTest, ARestartedStaticLeaderSkipsTheAssignment) {
  form_pair("one");
  version_ = 9;
  join("a2", true, "one");
  apply_log();
  EXPECT_EQ(joined_.at("a2").leader, "a2");
  EXPECT_EQ(joined_.at("a2").members.size(), 2u);
  EXPECT_TRUE(joined_.at("a2").skips_assignment);
}

}  // namespace
}  // namespace strandlog::broker

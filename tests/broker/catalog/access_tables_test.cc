// Changes of users, ACLs and quotas, and the controller's checks of them.
#include "broker/catalog/access_tables.h"

#include <gtest/gtest.h>

#include "broker/controller/access_changes.h"

namespace strandlog::broker {
namespace {

class AccessChange : public testing::Test {
 protected:
  using Action = wire::UserChange::Action;

  void apply(const wire::ChangeAccess& change) { tables_.apply(change, changes_); }
  Code refusal(const wire::ChangeAccess& change) {
    return check_access_change(tables_, keys_, change).error().code;
  }

  const security::PublicKey key_{std::string(32, 'k')};
  security::KeyFile keys_;
  AccessTables tables_;
  AccessChanges changes_;
};

TEST_F(AccessChange, ADeletedUserLeavesNoRightsBehind) {
  apply({.users = {{Action::kCreate, {"al", {}, {key_}}}},
         .added_acls = {{.user = "al", .name = "a"},
                        {.user = "alice", .name = "a"},
                        {.user = "*", .name = "a"}},
         .quotas = {{"al", 5}}});
  changes_ = {};
  apply({.users = {{Action::kDelete, {"al"}}}});
  EXPECT_EQ(tables_.owner_of(key_), nullptr);
  EXPECT_EQ(tables_.acls().size(), 2u);
  EXPECT_TRUE(tables_.quotas().empty());
  EXPECT_EQ(changes_.users.size() + changes_.acls.size() + changes_.quotas.size(), 3u);
}

TEST_F(AccessChange, TheSecondOfTwoConcurrentCommandsCannotTakeANameOrAKey) {
  apply({.users = {{Action::kCreate, {"alice", {}, {key_}}}}});
  const wire::UserChange same_name{Action::kCreate, {"alice", {}, {}, true}},
      same_key{Action::kCreate, {"bob", {}, {key_}}};
  EXPECT_EQ(refusal({.users = {same_name}}), Code::kConflict);
  EXPECT_EQ(refusal({.users = {same_key}}), Code::kConflict);
  apply({.users = {same_name, same_key}});
  EXPECT_FALSE(tables_.reflects(same_name));
  EXPECT_FALSE(tables_.reflects(same_key));
  EXPECT_EQ(tables_.owner_of(key_)->name, "alice");
}

TEST_F(AccessChange, TheKeyFilesAdministratorsAndBrokersAreReserved) {
  keys_.admins["admin"] = {"admin"};
  keys_.brokers[key_] = BrokerId{1};
  EXPECT_EQ(refusal({.users = {{Action::kUpsert, {"admin", {}, {}, true}}}}), Code::kConflict);
  EXPECT_EQ(refusal({.users = {{Action::kCreate, {"bob", {}, {key_}}}}}), Code::kConflict);
  EXPECT_EQ(refusal({.users = {{Action::kCreate, {"anonymous"}}}}), Code::kInvalidArgument);
}

TEST_F(AccessChange, AQuotaChangesLimitByLimit) {
  apply({.quotas = {{"alice", 1, 2}, {"alice", std::nullopt, 0, 3}}});
  EXPECT_EQ(*tables_.quota("alice"), (security::Quota{"alice", 1, std::nullopt, 3}));
  apply({.quotas = {{"alice", 0, 0, 0}}});
  EXPECT_EQ(tables_.quota("alice"), nullptr);
}

}  // namespace
}  // namespace strandlog::broker

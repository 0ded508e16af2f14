// Random changes on both sides of a link, whose rounds can end after any command.
#include "broker/state/followed_access.h"

#include <gtest/gtest.h>

#include <random>

#include "broker/catalog/link_rows.h"
#include "broker/catalog/old_link_rows.h"
#include "broker/state/access_state.h"
#include "broker/state/state_kinds.h"

namespace strandlog::broker {
namespace {

class LinkedAccess {
 public:
  LinkedAccess() {
    CatalogState state;
    state.feature_level = kLevelTypedLinks;
    catalog_ = Catalog::from(state).value();
    config.security.mode = SecurityMode::kRequired;
    for (const LinkRow& link : links_)
      apply(wire::ChangeLink{link.name, "", transition::Begin{link}});
  }

  void change_source(const wire::ChangeAccess& change) { image_.access.apply(change, unused_); }
  void apply(const wire::catalog::Command& command) {
    catalog_.apply(catalog_.applied().plus(1), command);
  }
  const AccessTables& here() const { return catalog_.access(); }
  const AccessTables& there() const { return image_.access; }

  /// Returns how many commands the round has.
  size_t run_round(size_t link = 0, size_t max_commands = SIZE_MAX) {
    StateChanges changes;
    LinkScope scope{&links_.at(link), true, true, true};
    scope.topics = {"t"};
    scope.own_groups = own_groups;
    follow_access({Move::kLink, image_, catalog_, config, 0, {}, std::move(scope)}, changes);
    noted.clear();
    reported.clear();
    for (const wire::PlanEffect& one : changes.effects)
      (one.effect == effects::kOmitted ? reported : noted).insert(one.name);
    return run(changes, max_commands);
  }

  /// The links are deleted, and created again.
  void replace_link() {
    for (const LinkRow& link : links_)
      apply(wire::ChangeLink{link.name, link.id, transition::Remove{}});
    for (const LinkRow& link : links_)
      apply(wire::ChangeLink{link.name, "", transition::Begin{link}});
  }

  /// An empty cluster restores this one, and gets its links again.
  void restore() {
    StateImage image = capture_state({catalog_, config});
    const StateImage links{.links = image.links, .has_typed_links = image.has_typed_links};
    image.links = StateImage::of(links.to_point(), {}).value().links;
    catalog_ = LinkedAccess().catalog_;
    StateChanges changes;
    restore_access({Move::kClusterRestore, image, catalog_, config}, changes);
    run(changes);
  }

  const SourceClaims& claims() const { return catalog_.links().claims_of("c"); }

  BrokerConfig config;
  GroupTopics own_groups;
  std::set<std::string> noted;     ///< the ACLs and users that the last round has only named
  std::set<std::string> reported;  ///< those for which it raises a condition

 private:
  size_t run(const StateChanges& changes, size_t max_commands = SIZE_MAX) {
    for (size_t i = 0; i < std::min(max_commands, changes.commands.size()); ++i) {
      if (const auto* access = std::get_if<wire::AlterAccessRequest>(&changes.commands[i])) {
        apply(access->change);
      } else {
        apply(std::get<wire::ChangeLink>(changes.commands[i]));
      }
    }
    return changes.commands.size();
  }

  const std::array<LinkRow, 2> links_{LinkRow{.name = "a", .id = "1", .cluster = "c"},
                                      LinkRow{.name = "b", .id = "2", .cluster = "c"}};
  Catalog catalog_;
  StateImage image_;
  AccessChanges unused_;
};

wire::UserChange password_of(const std::string& user, uint64_t version) {
  return {wire::UserChange::Action::kUpsert, {user, {{{}, 1, std::to_string(version), "", ""}}}};
}

wire::ChangeAccess random_access_change(std::mt19937& random) {
  const std::string user(1, static_cast<char>('a' + random() % 3));
  const security::Acl acl{.user = user, .name = "t", .is_deny = random() % 2 == 0};
  const std::array<wire::ChangeAccess, 5> all = {
      wire::ChangeAccess{.added_acls = {acl}},
      {.removed_acls = {acl}},
      {.users = {password_of(user, random())}},
      {.users = {{wire::UserChange::Action::kDelete, {user}}}},
      {.quotas = {{user, random() % 3}}}};
  return all.at(random() % all.size());
}

TEST(FollowedAccess, InterruptedRoundsOfTwoLinksConvergeAndKeepALocalRevocation) {
  for (uint32_t seed = 0; seed < 300; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    LinkedAccess link;
    const security::Acl revoked{.user = "revoked", .name = "t"};
    link.change_source({.added_acls = {revoked}});
    link.run_round();
    link.apply(wire::ChangeAccess{.removed_acls = {revoked}});
    for (int step = 0; step < 40; ++step) {
      link.change_source(random_access_change(random));
      link.run_round(random() % 2, random() % 8);
      ASSERT_FALSE(link.here().acls().contains(revoked));
    }
    for (const size_t one : {0, 1, 0}) link.run_round(one);

    EXPECT_EQ(link.run_round(0) + link.run_round(1), 0U);
    link.change_source({.removed_acls = {revoked}});
    ASSERT_EQ(link.here().acls(), link.there().acls());
    ASSERT_EQ(link.here().users(), link.there().users());
    ASSERT_EQ(link.here().quotas(), link.there().quotas());
  }
}

TEST(FollowedAccess, NoUserTakesALocalNameOrItsPrivileges) {
  LinkedAccess link;
  link.config.security.super_users = {"root"};
  link.apply(wire::ChangeAccess{{password_of("local", 1)}, {{.user = "granted", .name = "t"}}});
  for (const char* user : {"root", "local", "granted", "new"})
    link.change_source({{password_of(user, 2)}});

  link.run_round();

  EXPECT_EQ(link.here().users(),
            (std::map<std::string, security::User>{{"local", password_of("local", 1).added},
                                                   {"new", password_of("new", 2).added}}));
}

TEST(FollowedAccess, ARevocationStaysAlthoughNoRoundReachesItsEnd) {
  LinkedAccess link;
  const security::Acl acl{.user = "a", .name = "t"};
  link.change_source({.added_acls = {acl}});
  link.run_round(0, 2);
  ASSERT_TRUE(link.here().acls().contains(acl));
  link.change_source({.quotas = {{"a", 1}}});
  link.run_round(0, 1);

  link.apply(wire::ChangeAccess{.removed_acls = {acl}});
  link.run_round();

  EXPECT_FALSE(link.here().acls().contains(acl));
}

// Nothing says who has created these users, as after a restore of an older restore point.
TEST(FollowedAccess, AUserThatAnEarlierLinkHasCopiedFollowsAgain) {
  LinkedAccess link;
  const wire::ChangeAccess copied{
      {password_of("changed", 1), password_of("deleted", 1), password_of("granted", 1)}};
  link.change_source(copied);
  link.apply(copied);
  link.apply(wire::ChangeAccess{.added_acls = {{.user = "granted", .name = "own"}}});
  link.run_round();

  link.change_source({{password_of("changed", 2),
                       password_of("granted", 2),
                       {wire::UserChange::Action::kDelete, {"deleted"}}}});
  link.run_round();

  EXPECT_EQ(link.here().users(),
            (std::map<std::string, security::User>{{"changed", password_of("changed", 2).added},
                                                   {"granted", password_of("granted", 1).added}}));
}

TEST(FollowedAccess, NamesTheLoginsAndGrantsThatTheSourceLacks) {
  LinkedAccess link;
  const security::Acl left{.user = "left", .name = "t"}, common{.user = "common", .name = "t"};
  const security::Acl denial{.user = "left", .name = "t", .is_deny = true};
  link.apply(wire::ChangeAccess{{password_of("left", 1)},
                                {left, common, denial, {.user = "left", .name = "other"}}});
  link.change_source({.added_acls = {common}});

  link.run_round();
  EXPECT_EQ(link.noted, (std::set<std::string>{"left", left.text()}));

  link.change_source({.removed_acls = {common}});
  for (int round = 0; round < 2; ++round) {
    link.run_round();
    EXPECT_EQ(link.noted, (std::set<std::string>{"left", left.text(), common.text()}));
  }
}

TEST(FollowedAccess, AGroupThatHasAlwaysBeenHereKeepsNoUserFromFollowing) {
  LinkedAccess link;
  const security::Acl on_group{.user = "u", .resource = security::Resource::kGroup, .name = "g"};
  link.change_source({{password_of("u", 1)}, {on_group}});
  link.run_round();
  link.own_groups = {{"g", {"scratch"}}};

  link.change_source({{password_of("u", 2)}});
  link.run_round();

  EXPECT_EQ(*link.here().user("u"), password_of("u", 2).added);
}

TEST(FollowedAccess, AClaimOfLevel23GetsItsNameAndKeepsItsMeaning) {
  LinkedAccess link;
  const security::Acl kept{.user = "kept", .name = "t"}, revoked{.user = "revoked", .name = "t"};
  link.change_source({.added_acls = {kept, revoked}});
  link.apply(wire::ChangeAccess{.added_acls = {kept}});
  link.apply(wire::ChangeLink{
      "", "",
      transition::ChangeClaims{
          {"c", {{hashed_claim_key(kept.text()), {}}, {hashed_claim_key(revoked.text()), {}}}}}});

  link.run_round();

  EXPECT_EQ(link.claims().acls, (Claims{{kept.text(), {}}, {revoked.text(), {}}}));
  EXPECT_FALSE(link.here().acls().contains(revoked));
}

/// Each ends the link in another way, and keeps what it has copied.
class AfterAnEarlierLink : public testing::TestWithParam<void (*)(LinkedAccess&)> {};

TEST_P(AfterAnEarlierLink, ARevocationOnEitherSideStillCounts) {
  LinkedAccess link;
  const security::Acl there{.user = "there", .name = "t"}, here{.user = "here", .name = "t"};
  const security::Acl own{.user = "own", .name = "t"};
  const security::Acl of_cluster{
      .user = "operator", .resource = security::Resource::kCluster, .name = "kafka-cluster"};
  link.apply(wire::ChangeAccess{.added_acls = {own}});
  link.change_source({.added_acls = {there, here, own, of_cluster}});
  link.run_round();
  link.apply(wire::ChangeAccess{.removed_acls = {here}});
  GetParam()(link);

  link.change_source({.removed_acls = {there, own, of_cluster}});
  link.run_round();

  EXPECT_EQ(link.here().acls().size(), 1U);
  EXPECT_TRUE(link.here().acls().contains(own));
  EXPECT_EQ(link.noted, (std::set{own.text(), here.text()}));
  EXPECT_EQ(link.claims().acls.size(), 1U);
  EXPECT_TRUE(link.claims().acls.contains(here.text()));
}

TEST_P(AfterAnEarlierLink, AGroupThatHasMovedKeepsItsUserAndTheGrantsThatItNeeds) {
  using enum security::Operation;
  LinkedAccess link;
  const security::Acl on_group{
      .user = "moved", .resource = security::Resource::kGroup, .name = "g", .operation = kRead};
  const security::Acl reads{.user = "moved", .name = "t", .operation = kRead};
  const security::Acl writes{.user = "moved", .name = "t", .operation = kWrite};
  const security::Acl of_other{.user = "other", .name = "t", .operation = kRead};
  link.change_source({{password_of("moved", 1)}, {on_group, reads, writes, of_other}});
  link.run_round();
  GetParam()(link);
  link.own_groups = {{"g", {"t"}}};
  link.apply(
      wire::ChangeLink{"a", "1", transition::Take{{}, {{"g", {MovedGroup::Reason::kPromoted}}}}});

  security::Acl fence = reads;
  fence.is_deny = true;
  link.change_source({{{wire::UserChange::Action::kDelete, {"moved"}}}, {}, {of_other}});
  link.change_source({.added_acls = {fence}});
  for (int round = 0; round < 2; ++round) link.run_round();
  EXPECT_EQ(link.here().acls().size(), 2U);
  EXPECT_TRUE(link.here().acls().contains(on_group) && link.here().acls().contains(reads));
  EXPECT_NE(link.here().user("moved"), nullptr);

  link.own_groups.clear();  // as after a rehearsal, whose link and topics are deleted
  link.replace_link();
  for (int round = 0; round < 3; ++round) link.run_round();
  EXPECT_EQ(link.here().acls(), link.there().acls());
  EXPECT_EQ(link.here().user("moved"), nullptr);
}

TEST_P(AfterAnEarlierLink, AUserFollowsOrIsReportedUnlessItWasChangedHere) {
  LinkedAccess link;
  const std::vector<std::string> changed{"changed", "changed with a grant"};
  const std::vector<std::string> deleted{"deleted", "deleted with a grant", "changed here"};
  for (const auto& names : {changed, deleted}) {
    for (const std::string& name : names) link.change_source({{password_of(name, 1)}});
  }
  link.run_round();
  GetParam()(link);
  link.apply(wire::ChangeAccess{{password_of("changed here", 3)},
                                {{.user = "changed with a grant", .name = "own"},
                                 {.user = "deleted with a grant", .name = "own"}}});

  for (const std::string& name : changed) link.change_source({{password_of(name, 2)}});
  for (const std::string& name : deleted)
    link.change_source({{{wire::UserChange::Action::kDelete, {name}}}});
  for (int round = 0; round < 3; ++round) link.run_round();

  EXPECT_EQ(*link.here().user("changed"), password_of("changed", 2).added);
  EXPECT_EQ(link.here().user("deleted"), nullptr);
  EXPECT_EQ(link.reported, (std::set<std::string>{"changed with a grant", "deleted with a grant"}));
  EXPECT_EQ(link.noted, std::set<std::string>{"changed here"});
  EXPECT_EQ(link.run_round(), 0U);
}

INSTANTIATE_TEST_SUITE_P(FollowedAccess, AfterAnEarlierLink,
                         testing::Values(
                             +[](LinkedAccess& link) { link.replace_link(); },
                             +[](LinkedAccess& link) { link.restore(); },
                             +[](LinkedAccess& link) {
                               link.replace_link();
                               link.restore();
                             }));

}  // namespace
}  // namespace strandlog::broker

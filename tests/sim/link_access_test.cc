// Who owns the ACLs, users and quotas that a link copies.
#include "broker/catalog/link_rows.h"
#include "tests/sim/small_link.h"
#include "wire/stream/principal_rules.h"

namespace strandlog::sim {
namespace {

security::Acl grant_on(const std::string& topic, const std::string& user = "app") {
  return {.user = user, .name = topic};
}

void change_access(SimCluster& cluster, const wire::ChangeAccess& change) {
  EXPECT_FALSE(cluster.port().ask_any(wire::AlterAccessRequest{change}, 5000, 5000).failure);
}

bool has_acl(SimCluster& cluster, const security::Acl& acl) {
  return catalog_of(cluster).access().acls().contains(acl);
}

/// The link copies ACLs. East begins with these.
struct SecureLink : SmallLink {
  explicit SecureLink(const std::vector<security::Acl>& acls,
                      const wire::LinkRequest& request = {.copies_acls = true})
      : SmallLink([&](SmallLink& early) { change_access(early.east, {.added_acls = acls}); },
                  request,
                  [](broker::BrokerConfig& config, bool) {
                    config.security.mode = broker::SecurityMode::kPrepare;
                    config.security.user_of_subject = [](const std::string& subject) {
                      return wire::PrincipalRules().user_of_subject(subject);
                    };
                  }) {
    settle();
  }
};

TEST(LinkAccess, ALocalRevocationStaysUntilTheAclIsCreatedAgain) {
  const security::Acl acl = grant_on("plain");
  SecureLink story({acl});
  ASSERT_TRUE(has_acl(story.west, acl));

  change_access(story.west, {.removed_acls = {acl}});
  story.restart_copy();
  story.settle();
  EXPECT_FALSE(has_acl(story.west, acl));
  EXPECT_THAT(story.ask(story.west, {}).notes, has_line("deleted here: " + acl.text()));

  for (const auto& change : {wire::ChangeAccess{.removed_acls = {acl}}, {.added_acls = {acl}}}) {
    change_access(story.east, change);
    story.settle();
    EXPECT_FALSE(has_acl(story.west, acl));
  }

  change_access(story.west, {.added_acls = {acl}});
  change_access(story.east, {.removed_acls = {acl}});
  story.settle();
  EXPECT_FALSE(has_acl(story.west, acl));
  story.west.expect_healthy();
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkAccess, AnotherLinkLeavesTheAclsOfAPromotedTopicAlone) {
  const security::Acl revoked = grant_on("plain"), kept = grant_on("plain", "other"),
                      everything = grant_on("*", "audit");
  security::Acl fence = grant_on("plain", "*");
  fence.is_deny = true;
  SecureLink story({revoked, kept, everything});
  story.reach(story.west, LinkAction::kPromote, "promoted");
  ASSERT_TRUE(story.east.admin().create_topic({"rest", 1, 0, {}}).ok());
  ASSERT_TRUE(story.west.admin()
                  .link({.action = LinkAction::kCreate,
                         .name = "rest",
                         .source = "l",
                         .topics = {"rest"},
                         .copies_acls = true})
                  .ok());
  story.settle();
  story.reach(story.west, LinkAction::kDelete, "promoted");

  change_access(story.west, {.removed_acls = {revoked}});
  change_access(story.east, {.added_acls = {fence}, .removed_acls = {kept, everything}});
  story.settle();

  EXPECT_FALSE(has_acl(story.west, revoked));
  EXPECT_FALSE(has_acl(story.west, fence));
  EXPECT_TRUE(has_acl(story.west, kept));
  EXPECT_FALSE(has_acl(story.west, everything)) << "it covers a topic that follows";
}

TEST(LinkAccess, AGrantThatADeletedLinkHasCopiedGoesWhenTheSourceRevokesIt) {
  const security::Acl acl = grant_on("plain");
  SecureLink story({acl});
  story.reach(story.west, LinkAction::kFailOver, "failed-over");
  story.reach(story.west, LinkAction::kDelete, "failed-over");
  for (const char* topic : {"plain", "keyed"})
    ASSERT_TRUE(story.west.admin().delete_topic(topic).ok());
  change_access(story.east, {.removed_acls = {acl}});
  story.restart_copy();

  story.ask(story.west, {.action = LinkAction::kCreate, .copies_acls = true});
  story.settle();
  story.expect(!has_acl(story.west, acl), "a revoked grant remains");
  story.west.expect_healthy();
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkAccess, APromotionListsAndKeepsTheGrantsThatItsGroupNeeds) {
  const security::Acl on_topic = grant_on("plain"), unneeded = grant_on("keyed");
  const security::Acl on_group{.user = "app", .resource = security::Resource::kGroup, .name = "g"};
  SecureLink story({on_topic, on_group, unneeded});
  ASSERT_TRUE(story.east.admin().set_offsets("g", {{{"plain", 0}, 1}}).ok());
  const auto promoted =
      story.repeat(story.west, {.action = LinkAction::kPromote, .promoted_groups = {"g"}},
                   [](const auto& link) { return link.waits.empty(); });
  EXPECT_THAT(promoted.notes, has_line(on_topic.text()));
  EXPECT_THAT(promoted.notes, testing::Not(has_line(unneeded.text())));

  change_access(story.east, {.removed_acls = {on_topic, on_group, unneeded}});
  story.restart_copy();
  story.settle();
  EXPECT_TRUE(has_acl(story.west, on_topic) && has_acl(story.west, on_group));
  EXPECT_FALSE(has_acl(story.west, unneeded));
}

TEST(LinkAccess, AReversalBringsBackTheRevocationsOfBothClusters) {
  const security::Acl revoked_there = grant_on("plain"), revoked_here = grant_on("keyed"),
                      own = grant_on("plain", "later");
  SecureLink story({revoked_there, revoked_here});
  story.reach(story.west, LinkAction::kPromote, "promoted");
  change_access(story.west, {.removed_acls = {revoked_there}});
  change_access(story.east, {.added_acls = {own}, .removed_acls = {revoked_here}});

  story.ask(story.east, {.action = LinkAction::kReverse, .copies_acls = true});
  story.settle();

  EXPECT_FALSE(has_acl(story.east, revoked_there));
  EXPECT_FALSE(has_acl(story.east, revoked_here));
  EXPECT_TRUE(has_acl(story.east, own));
}

TEST(LinkAccess, PrincipalsPassThroughTheMappingRules) {
  security::Acl denial = grant_on("keyed", "CN=twin,OU=a");
  denial.is_deny = true;
  SecureLink story({grant_on("plain", "CN=shop,O=Shop\\, Inc."), grant_on("plain", "CN=twin,OU=b"),
                    denial, grant_on("plain", "CN=ANONYMOUS"), grant_on("plain", "OU=nameless")});

  denial.user = "twin";
  EXPECT_TRUE(has_acl(story.west, grant_on("plain", "shop")));
  EXPECT_TRUE(has_acl(story.west, denial));
  EXPECT_FALSE(has_acl(story.west, grant_on("plain", "twin")));
  EXPECT_FALSE(has_acl(story.west, grant_on("plain", "ANONYMOUS")));
  const auto notes = story.ask(story.west, {.action = LinkAction::kCreate, .dry_run = true}).notes;
  EXPECT_THAT(notes, has_line("several principals map: CN=twin,OU=a; CN=twin,OU=b"));
  EXPECT_THAT(notes, has_line("mapping.rules: CN=ANONYMOUS; OU=nameless"));
  EXPECT_THAT(notes, has_line("shop; twin"));
}

TEST(LinkAccess, APlanNamesWhatNoAclOfKafkaCovers) {
  SecureLink story({{.user = "app", .is_prefix = true, .name = "pl"}});
  ASSERT_TRUE(story.east.admin().set_offsets("readers", {{{"plain", 0}, 1}}).ok());
  story.reach(story.west, LinkAction::kFailOver, "failed-over");
  for (const char* topic : {"plain", "keyed"})
    ASSERT_TRUE(story.west.admin().delete_topic(topic).ok());
  story.disguise_source();

  const auto plan = story.west.admin().link(
      {.action = LinkAction::kCreate, .name = "kafka", .dry_run = true, .copies_acls = true});

  EXPECT_THAT(plan.value().notes,
              testing::Contains(testing::MatchesRegex("no ACL .* topics.*: keyed")));
  EXPECT_THAT(plan.value().notes,
              testing::Contains(testing::MatchesRegex("no ACL .* groups.*: readers")));
}

TEST(LinkAccess, QuotasFollowUnlessTheyAreChangedHere) {
  const wire::ConfigEntity client{wire::ConfigEntity::Kind::kClient, "batch"};
  for (const bool is_kafka : {false, true}) {
    SmallLink story(
        [&](SmallLink& early) {
          if (is_kafka) early.disguise_source();
        },
        {.copies_quotas = true},
        [](broker::BrokerConfig& config, bool) {
          config.security.mode = broker::SecurityMode::kPrepare;
        });
    const auto set_at_source = [&](uint64_t rate) {
      change_access(story.east, {.quotas = {{"app", rate}, {"tuned", rate}}});
      const wire::ChangeConfigs row{client, {{"consumer_byte_rate", std::to_string(rate + 1)}}};
      EXPECT_FALSE(story.east.port().ask_any(row, 5000, 5000).failure);
      story.settle();
    };
    const broker::Catalog& copy = catalog_of(story.west);

    set_at_source(1000);
    ASSERT_NE(copy.access().quota("app"), nullptr);
    EXPECT_EQ(copy.access().quota("app")->produce_bytes_per_second, 1000U);
    change_access(story.west, {.quotas = {{"tuned", 7}}});
    set_at_source(0);

    EXPECT_EQ(copy.access().quota("app"), nullptr);
    EXPECT_EQ(copy.access().quota("tuned")->produce_bytes_per_second, 7U);
    EXPECT_EQ(copy.configs().of(client), (broker::SettingMap{{"consumer_byte_rate", "1"}}));
  }
}

TEST(LinkAccess, UsersNeedALoginOverTls) {
  SecureLink story({});
  EXPECT_THAT(story.ask(story.west, {.action = LinkAction::kCreate, .copies_users = true}).problems,
              has_line("users: the link must log in at the source, over TLS"));
}

TEST(LinkAccess, ARevokedGrantOnAPromotedGroupStaysRevokedAfterItsLinkIsDeleted) {
  const security::Acl acl{.user = "app", .resource = security::Resource::kGroup, .name = "billing"};
  SecureLink story({acl});
  ASSERT_TRUE(story.east.admin().set_offsets("billing", {{{"plain", 0}, 1}}).ok());
  story.reach(story.west, LinkAction::kPromote, "promoted");
  story.reach(story.west, LinkAction::kDelete, "promoted");
  ASSERT_TRUE(has_acl(story.west, acl));
  change_access(story.west, {.removed_acls = {acl}});

  ASSERT_TRUE(story.east.admin().create_topic({"rest", 1, 0, {}}).ok());
  story.ask(story.west, {.action = LinkAction::kCreate, .topics = {"rest"}, .copies_acls = true});
  story.settle();

  EXPECT_FALSE(has_acl(story.west, acl));
  EXPECT_THAT(story.ask(story.west, {}).notes, has_line("this cluster owns what they cover"));
}

}  // namespace
}  // namespace strandlog::sim

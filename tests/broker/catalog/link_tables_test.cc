// The state machine of links, and its rows of feature level 23.
#include <gtest/gtest.h>

#include "broker/catalog/link_rows.h"
#include "broker/catalog/old_link_rows.h"
#include "tests/dice.h"

namespace strandlog::broker {
namespace {

constexpr auto kLinkRow = wire::ConfigEntity::Kind::kLink;

LinkRow link_in(LinkRow::State state, std::string id = "1") {
  return {.name = "l", .id = std::move(id), .state = state, .source = "s", .cluster = "c"};
}

TEST(LinkTables, EachStateAllowsOnlyItsTransitions) {
  using enum LinkRow::State;
  LinkRow other_source = link_in(kCopying), other_topics = link_in(kPromoted);
  other_source.source = "other";
  other_topics.topics = {"t"};
  const MovedGroup promoted{MovedGroup::Reason::kPromoted};
  const struct {
    wire::ChangeLink::Transition transition;
    bool when_absent, when_copying, when_ended;
  } rows[] = {{transition::Begin{link_in(kCopying, "2")}, true, false, true},
              {transition::Begin{link_in(kCopying)}, true, false, false},
              {transition::Begin{link_in(kPromoted, "2")}, false, false, false},
              {transition::SetOptions{link_in(kCopying)}, false, true, false},
              {transition::SetOptions{other_source}, false, false, false},
              {transition::SetOptions{link_in(kPromoted)}, false, false, false},
              {transition::Take{{{"new", {}}}, {{"new", promoted}}}, false, true, false},
              {transition::Take{{{"taken", {}}}}, false, false, false},
              {transition::Take{{}, {{"taken", {}}}}, false, false, false},
              {transition::Return{{"taken"}}, false, true, false},
              {transition::NoteQueues{}, false, true, false},
              {transition::NoteFindings{}, false, true, false},
              {transition::SetCut{}, false, true, false},
              {transition::End{link_in(kPromoted)}, false, true, false},
              {transition::End{link_in(kCopying)}, false, false, false},
              {transition::End{other_topics}, false, false, false},
              {transition::Remove{}, false, true, true}};
  const LinkProgress progress{{{"taken", {}}}, {{"taken", promoted}}};
  const LinkTables copying{{{"l", link_in(kCopying)}}, {{"l", progress}}};
  const LinkTables ended{{{"l", link_in(kFailedOver)}}, {{"l", progress}}};
  for (const auto& row : rows) {
    SCOPED_TRACE(&row - rows);
    EXPECT_EQ(LinkTables{}.check({"l", "", row.transition}).ok(), row.when_absent);
    EXPECT_EQ(copying.check({"l", "1", row.transition}).ok(), row.when_copying);
    EXPECT_EQ(ended.check({"l", "1", row.transition}).ok(), row.when_ended);
    EXPECT_FALSE(copying.check({"l", "0", row.transition}).ok());
  }
}

TEST(LinkTables, TheCatalogIgnoresAnIllegalCommand) {
  Catalog catalog;
  const auto apply = [&](const wire::catalog::Command& command) {
    catalog.apply(catalog.applied().plus(1), command);
    return catalog.link_outcome().ok();
  };
  apply(wire::catalog::SetFeatureLevel{kLevelTypedLinks});
  EXPECT_TRUE(
      apply(wire::ChangeLink{"l", "", transition::Begin{link_in(LinkRow::State::kCopying)}}));
  EXPECT_TRUE(
      apply(wire::ChangeLink{"l", "1", transition::End{link_in(LinkRow::State::kFailedOver)}}));
  const LinkTables before = catalog.links();

  EXPECT_FALSE(
      apply(wire::ChangeLink{"l", "1", transition::End{link_in(LinkRow::State::kPromoted)}}));
  EXPECT_FALSE(apply(wire::ChangeLink{"l", "1", transition::SetCut{wire::LinkCut{}}}));
  EXPECT_FALSE(apply(wire::ChangeConfigs{{kLinkRow, "l"}, {{"state", "0"}}}));
  EXPECT_EQ(catalog.links(), before);
}

/// As 0.5.0 has written them.
DynamicConfigs::Rows rows_of_last_release() {
  const std::string topic = TopicId{}.text();
  return {{{kLinkRow, "l"},
           {{"id", "1"},
            {"state", "2"},
            {"since.ms", "3"},
            {"source", "s"},
            {"cluster", "c"},
            {"topics", "a*,b"},
            {"excluded", ""},
            {"acls", "1"},
            {"replication", "3"},
            {"unseen.ms", "4"},
            {"max.lag", "5"},
            {"missing", "x\ny\n"},
            {"users", "1"}}},
          {{kLinkRow, "l/acls"}, {{"5", "0,1"}, {"18446744073709551615", ""}}},
          {{kLinkRow, "l/users"}, {{"6", "7,7"}}},
          {{kLinkRow, "l/quotas"}, {{"8", "18446744073709551615,18446744073709551615"}}},
          {{kLinkRow, "l/queues"}, {{"q", "9"}}},
          {{kLinkRow, "l/ends"}, {{topic, "12"}}},
          {{kLinkRow, "l/topics"}, {{"t", topic + ",9,10,0"}}},
          {{kLinkRow, "l/groups"}, {{"g", "1,11"}}},
          {{kLinkRow, "l/findings"}, {{"gaps", "a\nb\n"}, {"notes", "c\n"}, {"groups", "12"}}},
          {{kLinkRow, "~old/acls"}, {{std::to_string(wire::queue_hash("name")), ""}}}};
}

TEST(LinkTables, TheRowsOfLevel23KeepTheirStoredForm) {
  const LinkTables tables = decode_link_rows(rows_of_last_release());
  EXPECT_EQ(tables.rows.at("l"), (LinkRow{"l",
                                          "1",
                                          LinkRow::State::kFailedOver,
                                          3,
                                          "s",
                                          "c",
                                          {"a*", "b"},
                                          {},
                                          true,
                                          3,
                                          4,
                                          5,
                                          {"x", "y"},
                                          false,
                                          true}));
  EXPECT_EQ(tables.progress_of("l"), (LinkProgress{{{"t", {{}, 9, {{10}, {0}}}}},
                                                   {{"g", {MovedGroup::Reason::kPromoted, {11}}}},
                                                   {{{}, 12}},
                                                   {},
                                                   {{"q", "9"}},
                                                   {{"a", "b"}, {"c"}, 12}}));
  EXPECT_EQ(tables.claims_of("c").acls.size(), 2U);
  EXPECT_EQ(tables.claims_of("old").acls, (Claims{{hashed_claim_key("name"), {1, 1, true}}}));
  EXPECT_EQ(encode_link_rows(tables), rows_of_last_release());
}

TEST(LinkTables, TheRowsAreMigratedWhenTheLevelRises) {
  CatalogState state;
  state.configs = rows_of_last_release();
  Catalog catalog = Catalog::from(state).value();
  catalog.apply(Index{1}, wire::catalog::SetFeatureLevel{kLevelTypedLinks});

  EXPECT_TRUE(catalog.configs().rows().empty());
  EXPECT_EQ(catalog.links(), decode_link_rows(state.configs));
  EXPECT_EQ(catalog.changes().links.sources, (std::set<std::string>{"c", "old"}));
  EXPECT_EQ(catalog.changes().configs.size(), state.configs.size());
}

TEST(LinkTables, AMalformedRowOfLevel23IsNamed) {
  const std::string id = TopicId{}.text();
  const wire::ChangeConfigs malformed[] = {
      {{kLinkRow, "l"}, {{"state", "3"}}},      {{kLinkRow, "l/acls"}, {{"x", ""}}},
      {{kLinkRow, "l/users"}, {{"1", "2"}}},    {{kLinkRow, "l/topics"}, {{"t", id + ",1,x"}}},
      {{kLinkRow, "l/groups"}, {{"g", "3,1"}}}, {{kLinkRow, "l/ends"}, {{id, "-"}}}};
  for (const wire::ChangeConfigs& change : malformed) {
    DynamicConfigs configs(rows_of_last_release());
    configs.apply(change);
    EXPECT_TRUE(
        decode_link_rows(configs.rows()).malformed.contains('"' + change.entity.name + '"'));
  }
}

wire::ChangeLink random_link_change(Dice& dice, const LinkTables& tables) {
  const std::string name = std::to_string(dice.below(3)),
                    cluster = "c" + std::to_string(dice.below(2));
  const std::string subject = std::to_string(dice.below(5));
  LinkRow row = tables.rows.contains(name) ? tables.rows.at(name) : LinkRow{name};
  const std::string id = row.id;
  row.state = LinkRow::State::kPromoted;
  const wire::ChangeLink::Transition all[] = {
      transition::Begin{{.name = name, .id = std::to_string(dice.next()), .cluster = cluster},
                        false,
                        dice.percent(50)},
      transition::Take{{{subject, {{}, 1, {{dice.next()}}}}}, {{subject, {{}, {dice.next()}}}}},
      transition::Return{{subject}, {subject}},
      transition::NoteQueues{{subject}, {{subject, "1"}}},
      transition::NoteFindings{{{subject}, {}, dice.below(2)}},
      transition::End{row, {{{}, dice.next()}}},
      transition::Remove{},
      transition::ChangeClaims{
          {row.cluster, {{hashed_claim_key(subject), {dice.below(2), 1, id.empty()}}}}}};
  return {name, id, all[dice.below(std::size(all))]};
}

TEST(LinkTables, TheRowsOfLevel23FollowEveryTransition) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    Dice dice(seed);
    LinkTables tables;
    LinkChanges unused;
    DynamicConfigs configs;
    for (int step = 0; step < 100; ++step) {
      const wire::ChangeLink change = random_link_change(dice, tables);
      if (!tables.check(change).ok()) continue;
      tables.apply(change, unused);
      for (const wire::ChangeConfigs& row : plan_link_rows(tables, configs)) configs.apply(row);
      ASSERT_EQ(decode_link_rows(configs.rows()), tables) << "seed " << seed << ", step " << step;
    }
    LinkTables copy;
    for (const wire::ChangeLink& change : tables.commands()) copy.apply(change, unused);
    EXPECT_EQ(copy, tables);
  }
}

}  // namespace
}  // namespace strandlog::broker

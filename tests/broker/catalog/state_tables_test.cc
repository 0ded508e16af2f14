// The typed state of backups and queues, from the rows that store it.
#include "broker/catalog/state_tables.h"

#include <gtest/gtest.h>

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"
#include "broker/catalog/queue_registry.h"
#include "broker/catalog/row_classes.h"
#include "broker/controller/config_changes.h"
#include "tests/dice.h"

namespace strandlog::broker {
namespace {

Catalog catalog_with_rows(const std::vector<wire::ChangeConfigs>& changes) {
  DynamicConfigs configs;
  for (const wire::ChangeConfigs& change : changes) configs.apply(change);
  CatalogState state;
  state.configs = configs.rows();
  return Catalog::from(state).value();
}

TEST(StateTables, ReadsWhatWasWritten) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Dice dice(seed);
    TopicId topic;
    for (uint8_t& byte : topic.bytes) byte = static_cast<uint8_t>(dice.next());
    std::vector<Offset> ends(dice.next() % 5000);
    for (Offset& end : ends) end = {dice.next()};
    const ArchiveRow archive{"a", dice.next(), "t", dice.next(), dice.next(), -1};
    const RestoreRow restore{RestoreRow::Phase::kRecords, "r", "p", "t", "u", INT64_MAX, "o"};
    const RestoredTopic restored{7, {dice.next()}};
    auto changes = plan_restored_ends(topic, ends);
    changes.insert(changes.end(), {archive.change(), restore.change(),
                                   restored.change(Catalog(), topic), plan_producer_range(seed)});
    changes.push_back({queue_entity("q"), {{"/", ",9"}, {topic.text(), "t,3,9"}}});

    const Catalog catalog = catalog_with_rows(changes);
    EXPECT_TRUE(catalog.configs().tables().errors.empty());
    EXPECT_EQ(ArchiveRow::of(catalog).change().set, archive.change().set);
    EXPECT_EQ(RestoreRow::of(catalog).change().set, restore.change().set);
    EXPECT_EQ(RestoredTopic::of(catalog, topic).min_offset, restored.min_offset);
    EXPECT_EQ(producer_range_of(catalog), seed);
    EXPECT_EQ(find_subscription(catalog, "q", topic).value().id, Index{9});
    for (uint32_t i = 0; i < ends.size(); ++i) ASSERT_EQ(restored_end(catalog, topic, i), ends[i]);
    EXPECT_FALSE(restored_end(catalog, topic, static_cast<uint32_t>(ends.size())));
  }
}

TEST(StateTables, TheRowsOfOtherArchivesKeepTheirStoredForm) {
  constexpr auto kBackup = wire::ConfigEntity::Kind::kBackup;
  const Catalog catalog = catalog_with_rows(
      {plan_pinned_archive("p", "s3://a"), plan_adopted_archive("gone", "s3://b"),
       plan_adopted_archive("a", "s3://c"), plan_adopted_archive("gone", {}),
       plan_archive_successor("old", "new"), plan_restore_locations({"s3://d"}, "r"),
       plan_copied_digest(Catalog(), {}, "77")});
  const DynamicConfigs::Rows stored = {
      {{kBackup, "pinned"}, {{"p", "s3://a"}}},
      {{kBackup, "adopted"}, {{"a", "s3://c"}}},
      {{kBackup, "successors"}, {{"old", "new"}}},
      {{kBackup, "locations"}, {{"s3://d", "r"}}},
      {{kBackup, "topics-0"}, {{TopicId{}.text() + ".copied", "77"}}}};
  EXPECT_EQ(catalog.configs().rows(), stored);
  const OtherArchives& archives = other_archives(catalog);
  EXPECT_EQ(archives.pinned.at("p"), "s3://a");
  EXPECT_EQ(archives.adopted, (OtherArchives::Roots{{"a", "s3://c"}}));
  EXPECT_EQ(archives.successors.at("old"), "new");
  EXPECT_EQ(archives.locations, std::vector<std::string>{"s3://d"});
  EXPECT_EQ(copied_digest(catalog, {}), "77");
  EXPECT_TRUE(plan_whole_rows(catalog.configs(), rows_of(RowClass::kClusterConfigs)).empty());
}

TEST(StateTables, TheConfigsOfALinkedTopicKeepTheirStoredForm) {
  CatalogTopic topic;
  topic.settings = {{"link.id", "1"},
                    {"link.source.topic.id", "ab"},
                    {"link.stopped", "t/0"},
                    {"link.unverified", "true"}};
  const CopyState state = CopyState::of(topic);
  EXPECT_EQ(state.stopped_at, "t/0");
  EXPECT_EQ(state.configs(), topic.settings);
  topic.settings["retention.ms"] = "1";
  EXPECT_EQ(plan_released_topic(topic).unset.size(), 4U);
  EXPECT_TRUE(CopyState{}.configs().empty());
}

TEST(StateTables, AnEndedSessionStaysEndedWhenItsEntryIsDropped) {
  DynamicConfigs configs;
  const auto ended = [&] { return configs.tables().ended_sessions_of("ann"); };
  for (int id = 100; id < 300; id += 2) configs.apply(ended().plan_end("ann", std::to_string(id)));
  for (int id = 100; id < 300; id += 2) EXPECT_TRUE(ended().contains(std::to_string(id))) << id;
  EXPECT_FALSE(ended().contains("297"));
  EXPECT_FALSE(configs.tables().ended_sessions_of("bob").contains("100"));
  const SettingMap& row = configs.of({wire::ConfigEntity::Kind::kEndedSessions, "ann"});
  EXPECT_EQ(row.size(), EndedSessions::kMaxListed);
  EXPECT_EQ(row.begin()->second, "and older");
}

TEST(StateTables, AMalformedNumberIsAnErrorUntilItsRowChanges) {
  constexpr auto kBackup = wire::ConfigEntity::Kind::kBackup;
  const std::string id = TopicId{}.text();
  const wire::ChangeConfigs malformed[] = {
      {{kBackup, "archive"}, {{"claim", "1x"}}},         {{kBackup, "restore"}, {{"phase", "5"}}},
      {{kBackup, "producers"}, {{"range", ""}}},         {{kBackup, "topics-0"}, {{id, "5"}}},
      {{kBackup, "topics-0"}, {{id + ".ends", "1,,2"}}}, {queue_entity("q"), {{id, "t,-1"}}}};
  for (const wire::ChangeConfigs& change : malformed) {
    EXPECT_EQ(check_config_change(Catalog(), change).error().code, Code::kInvalidArgument);
    DynamicConfigs configs;
    configs.apply(change);
    EXPECT_FALSE(configs.tables().check(change.entity.kind).ok()) << change.entity.name;
    configs.apply({change.entity, {}, {change.set.begin()->first}});
    EXPECT_TRUE(configs.tables().errors.empty());
  }
  const Catalog catalog = catalog_with_rows({malformed[3]});
  EXPECT_TRUE(is_expiry_paused(catalog, {}, 9));
  EXPECT_FALSE(is_expiry_paused(catalog, TopicId{{0, 1}}, 9));
}

}  // namespace
}  // namespace strandlog::broker

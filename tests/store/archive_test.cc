// The names and contents of an archive's objects.
#include <gmock/gmock.h>

#include <random>

#include "base/crc32c.h"
#include "store/archive/restore_point.h"

namespace strandlog::store {
namespace {

LogObject between(uint64_t previous, uint64_t last) {
  return {{{previous}, previous}, {{last}, last}, {last}};
}

TEST(Archive, UrlsCannotLeaveTheirRootOrHoldCredentials) {
  EXPECT_EQ(normalize_archive_url("s3://b/p q//").value(), "s3://b/p q");
  EXPECT_EQ(normalize_archive_url("file:///x").value(), "file:///x");
  for (const char* url : {"", "/x", "s3://", "file:///", "file://x", "file:///a/../b", "s3://b//p",
                          "s3://id:secret@b", "s3://b?x", "http://b", "s3://b/\n"})
    EXPECT_FALSE(normalize_archive_url(url).ok()) << url;
  EXPECT_FALSE(points_url("s3://b", "../x").ok());
}

TEST(Archive, NamesParseBackAndSortByTheirNumbers) {
  std::mt19937_64 random(1);
  const Archive archive{"s3://b/points/x", std::string(32, 'a')};
  for (int i = 0; i < 1000; ++i) {
    const uint64_t index = random() >> (4 + i % 60);
    const LogObject object{{{index}, random()}, {{index + 1}, random()}, {random()}, i % 2 == 0};
    EXPECT_EQ(LogObject::parse("s3://b/" + object.name()), object);
    EXPECT_FALSE(LogObject::parse(object.name() + ".copy"));
    EXPECT_LT(object.name(), between(0, 10 * index + 2).name());
    const PointName point{archive, index, i};
    EXPECT_EQ(PointName::parse(point.url()), point);
  }
}

TEST(Archive, APathIgnoresOverlapsAndNamesWhatIsMissing) {
  ArchivedLog log(Index{3});
  const LogObject foreign{{{20}, 20}, {{30}, 99}, {30}};
  for (const LogObject& one :
       {between(0, 10), between(10, 15), between(10, 20), foreign, between(30, 40)})
    log.add(one.name());
  EXPECT_THAT(log.path_to({{20}, 20}, "f/").value(),
              testing::ElementsAre(between(0, 10), between(10, 20)));
  EXPECT_THAT(log.path_to({{40}, 40}, "f/").error().text,
              testing::StartsWith("f/00000000000000000030-30-"));
  EXPECT_EQ(log.end_of_gap(Index{20}), Index{30});
}

TEST(Archive, EveryChangeOfAnObjectIsNoticed) {
  const GroupId group{{1}};
  LogObject object = between(4, 4);
  std::string content;
  for (const std::string body : {"first", "", "third"}) {
    EntryHeader header;
    header.index = object.last.index.plus(1);
    header.body_bytes = static_cast<uint32_t>(body.size());
    header.body_crc = crc32c(view_of(body));
    header.chain = chain_after(object.last.chain, header);
    std::array<uint8_t, kEntryHeaderBytes> stored{};
    encode_entry_header(header, group, stored);
    content += std::string(text_of(stored)) + body;
    object.last = {header.index, header.chain};
  }
  ASSERT_TRUE(object.check(view_of(content), group).ok());
  EXPECT_FALSE(object.check(view_of(content), GroupId{{2}}).ok());
  for (size_t i = 0; i < content.size(); ++i) {
    std::string changed = content;
    changed[i] ^= 4;
    EXPECT_FALSE(object.check(view_of(changed), group).ok()) << i;
    EXPECT_FALSE(object.check(view_of(content).first(i), group).ok()) << i;
  }
}

TEST(Archive, RestorePointsDecodeOnlyUnchanged) {
  std::mt19937_64 random(2);
  RestorePoint point{{{7}}, random(), random()};
  for (uint64_t i = 0; i < 40; ++i) {
    PartitionPoint partition{{{3}}, random(), {1}, {i},          {2}, {{3}, {4}},      {i + 5},
                             {6},   {7},      {8}, {{random()}}, 9,   {{10}, random()}};
    if (i >= 20) {  // format 2
      point.steady_ms = 1;
      point.first_pack = random();
      point.origin = "fork";
      point.restored_from.emplace_back("s3://b");
      point.old_groups_ms = partition.old_ms = i % 4;
      partition.start_chain = random();
      if (i % 2 == 0) partition.deleted = {static_cast<int64_t>(i), -1, i % 4 == 0};
      for (LogLink at = partition.head; random() % 4 != 0; at = partition.tail.back().last)
        partition.tail.push_back(
            {at, {at.index.plus(2), random()}, {i}, false, {i, random()}, {i, 7}});
    }
    point.topics.push_back({{{2}},
                            std::string(i, 't'),
                            TopicPoint::State::kOptedOut,
                            3,
                            {{"a", "b"}},
                            {{"c", ""}},
                            {i % 3, partition},
                            {},
                            point.steady_ms});
    if (i >= 30) {  // format 3
      point.catalog = {{{4}}, {{i}, {random()}}};
      point.group_logs.push_back({{{static_cast<uint8_t>(i % 2)}}, {{random()}, {i}}});
      point.topics.back().epoch_base = i;
      point.topics.back().former_queues.assign(i % 3, {"q", {{5}}, {random()}});
    }
    if (i >= 35) point.is_secured = i % 2 == 0;  // format 4
    point.requests.emplace_back(random() % 50, '\0');
    std::string bytes(point.encode().text());
    EXPECT_EQ(RestorePoint::decode(view_of(bytes)).value(), point);
    EXPECT_FALSE(RestorePoint::decode(view_of(bytes).first(random() % bytes.size())).ok());
    bytes[random() % bytes.size()] ^= 1;
    EXPECT_FALSE(RestorePoint::decode(view_of(bytes)).ok());
  }
}

}  // namespace
}  // namespace strandlog::store

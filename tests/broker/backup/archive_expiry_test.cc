// The rules that delete from an archive, as tables.
#include "broker/backup/archive_expiry.h"

#include <gtest/gtest.h>

#include <random>

#include "broker/backup/packed_tail.h"

namespace strandlog::broker {
namespace {

TEST(ArchiveExpiry, KeepsTheLastPointBeforeTheRetention) {
  const struct {
    int64_t earlier_retention, retention;
    uint64_t kept;  // 0: all stay
  } rows[] = {{15, 15, 3}, {20, 20, 3}, {21, 21, 2}, {31, 31, 0},
              {1, 1, 4},   {25, 1, 2},  {1, 25, 2}};
  for (const auto& row : rows) {
    std::vector<store::PointName> names;
    for (uint64_t n = 1; n <= 5; ++n)
      names.push_back(
          {{}, n, static_cast<int64_t>(10 * n), n < 5 ? row.earlier_retention : row.retention});
    const auto kept = oldest_point_to_keep(names, names.back());
    EXPECT_EQ(kept ? kept->number : 0, row.kept) << &row - rows;
  }
}

TEST(ArchiveExpiry, TheSteadyClockAndTheLongestRetentionDecide) {
  using enum PointExpiry;
  const struct {
    int64_t first_retention, steady_ms, newest_steady_ms;
    PointExpiry verdict;
  } rows[] = {{10, 100, 110, kExpired},
              {10, 100, 109, kWithinRetention},
              {11, 100, 110, kWithinRetention},
              {1, 100, 109, kWithinRetention},
              {10, 0, 30, kExpired},
              {10, 0, 29, kWithinRetention},
              {10, 0, 0, kExpired}};
  for (const auto& row : rows) {
    const std::vector<store::PointName> names = {
        {{}, 1, 10, row.first_retention}, {{}, 2, 20, 999}, {{}, 3, 9000, 10}};
    EXPECT_EQ(judge_points_before(names, 1, row.steady_ms, names[2], row.newest_steady_ms),
              row.verdict)
        << &row - rows;
  }
}

TEST(ArchiveExpiry, AdoptedPointsAgeFromTheAdoption) {
  using enum PointExpiry;
  const std::vector<store::PointName> names = {{{}, 1, 0, 50}, {{}, 2, 0, 10}};
  const struct {
    AdoptionFacts facts;
    PointExpiry verdict;
  } rows[] = {{{true, 100, 101, 150}, kExpired},
              {{true, 100, 101, 149}, kWithinRetention},
              {{true, 100, 100, 150}, kOwnPointsTooEarly},
              {{false, 100, 101, 150}, kOwnNeedsUnknown}};
  for (const auto& row : rows)
    EXPECT_EQ(judge_adopted_points(row.facts, names), row.verdict) << &row - rows;
}

TEST(ArchiveExpiry, DeletesOnlyWhatNoPointAndNoPinNeeds) {
  enum Partition : uint8_t { kPlain, kRecovered, kTiered, kDeleted, kPurged, kPinned, kNew };
  const store::Archive archive{"file:///here", "own"};
  const auto name_of_object = [](uint64_t last) {
    return store::LogObject{{{last - 1}}, {{last}}, {last}}.name();
  };
  const auto log = [](Partition which, uint64_t start) {
    return store::PartitionPoint{{}, which, {start}};
  };
  store::PartitionPoint tiered = log(kTiered, 50);
  tiered.remote.sources = {{"file:///copied-from", "own", kTiered, {}, {1}, {40}}};
  tiered.remote.first.name = name_of_object(20);
  tiered.remote.nodes.emplace_back();
  store::RestorePoint oldest{.next_creation = kNew}, newest{.next_creation = kNew + 1};
  oldest.topics.emplace_back().partitions = {log(kPlain, 10), log(kRecovered, 30), tiered,
                                             log(kDeleted, 0)};
  newest.topics.emplace_back().partitions = {log(kPlain, 30), log(kRecovered, 10), log(kTiered, 90),
                                             log(kNew, 90)};
  const NeededObjects needed(
      archive, oldest, newest,
      {{"", "own", kPinned, {}, {5}, {6}}, {"", "other", kPurged, {}, {1}, {9}}});

  const struct {
    Partition partition;
    uint8_t last;
    bool is_needed;
  } rows[] = {{kPlain, 10, false},     {kPlain, 11, true},     {kPlain, 200, true},
              {kRecovered, 10, false}, {kRecovered, 11, true}, {kTiered, 19, false},
              {kTiered, 20, true},     {kTiered, 40, true},    {kTiered, 41, false},
              {kTiered, 51, true},     {kDeleted, 1, true},    {kPurged, 1, false},
              {kPinned, 4, false},     {kPinned, 5, true},     {kPinned, 6, true},
              {kPinned, 7, false},     {kNew, 1, true}};
  for (const auto& row : rows) {
    const std::string folder = archive.logs() + store::log_folder(row.partition, {});
    for (const std::string& file :
         {name_of_object(row.last), store::sortable(row.last) + "-page-0-0"})
      EXPECT_EQ(needed.contains(folder + file), row.is_needed) << folder << file;
    EXPECT_TRUE(needed.contains(folder + "notes.txt"));
  }
  EXPECT_TRUE(needed.contains(archive.logs() + "mine/" + name_of_object(1)));
  EXPECT_TRUE(needed.contains("file:///here/logs/two/" + store::log_folder(kPurged, {}) +
                              name_of_object(1)));
}

TEST(ArchiveExpiry, AListingSkipsTheHistoryAndNothingThatHasExpired) {
  const store::Archive archive{"file:///here", "own"};
  std::mt19937 random(1);
  store::RestorePoint point{.next_creation = 30};
  auto& logs = point.topics.emplace_back().partitions;
  std::set<std::string> objects;
  for (uint64_t creation = 0; creation < 30; ++creation) {
    logs.push_back({{}, creation});
    for (uint64_t last = 1; last <= 100; ++last) {
      objects.insert(archive.logs() + logs.back().folder() +
                     store::LogObject{{{last - 1}}, {{last}}, {last}}.name());
      objects.insert(archive.packs() + store::PackName{last}.name());
    }
  }
  const std::vector<store::RemoteSource> pins{{"", "own", 7, {}, {2}, {3}}};
  for (int round = 0; round < 50; ++round) {
    const NeededObjects earlier(archive, point, point, pins);
    const size_t chosen = random() % logs.size();
    logs[chosen].start.value += random() % 9;
    if (round % 10 == 0) logs.pop_back();
    ++point.first_pack;
    const NeededObjects needed(archive, point, point, pins);
    const auto changed = needed.changes_since(earlier).value();
    size_t kept = 0;
    for (auto at = objects.begin(); at != objects.end();) {
      const std::string url = *at;
      kept += needed.contains(url) ? 1 : 0;
      if (!needed.contains(url)) objects.erase(at);
      at = objects.upper_bound(needed.skip(url, &changed));
    }
    EXPECT_LE(kept, 6U);
    for (const std::string& url : objects) ASSERT_TRUE(needed.contains(url)) << url;
  }
}

TEST(PackedTail, StaysShortAndUploadsAnEntryAFewTimes) {
  PackedTail tail;
  uint64_t uploaded = 0, claim = 1;
  for (; !tail.is_old(claim, GroupId{{255}}); ++claim) {
    tail.begin_slice();
    const store::LogLink from = tail.empty() ? store::LogLink{} : tail.slices().back().last;
    tail.end_slice({from, {{claim}}, {}, false, {claim}});
    uploaded += claim - from.index.value;
    ASSERT_LE(tail.slices().size(), 21U);
  }
  EXPECT_EQ(claim, 512U);
  EXPECT_LE(uploaded, 3 * claim);
}

}  // namespace
}  // namespace strandlog::broker

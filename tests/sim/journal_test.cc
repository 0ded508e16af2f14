// The newest file of a follower's journal is gone, or its header is: what it promised there, it has
// forgotten, and must not act as if it had promised nothing.
#include <gtest/gtest.h>

#include <algorithm>

#include "store/journal/journal_scan.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using store::FakeDisk;
using Violations = std::vector<std::string>;

std::string newest_journal_file(Story& story, size_t broker) {
  FakeDisk image = story.disk(broker);
  auto scan = store::scan_journal(image, story.cluster.broker(broker).store_id());
  CHECK(scan.ok() && scan->files_in_use > 1);
  return scan->files[scan->files_in_use - 1].path;
}

using FileHarm = void (*)(FakeDisk&, const std::string&);

void loses_its_header(FakeDisk& disk, const std::string& path) {
  auto bytes = disk.bytes_of(path);
  std::fill_n(bytes.begin(), store::kJournalHeaderBytes, uint8_t{0});
  disk.put(path, bytes);
}

void is_deleted(FakeDisk& disk, const std::string& path) { disk.erase(path); }

void is_cut_off(FakeDisk& disk, const std::string& path) {
  const auto bytes = disk.bytes_of(path);
  disk.put(path, ByteView(bytes).first(store::kJournalHeaderBytes + 3 * store::kPageBytes));
}

broker::BrokerConfig long_journal_files() {
  broker::BrokerConfig config = Story::small_files();
  config.store.journal_file_bytes = 512u << 10;
  config.store.journal_max_bytes = 8u << 20;
  return config;
}

void send_until_a_file_begins(Story& story, size_t broker) {
  std::string before = newest_journal_file(story, broker);
  for (int i = 0; i < 100 && newest_journal_file(story, broker) == before; ++i) story.send(0, 5);
  story.send(0, 5);
}

// As strandlogd does with a journal that cannot be trusted.
void start_or_begin_anew(Story& story, size_t number) {
  SimBroker& broker = story.cluster.broker(number);
  if (broker.start()) return;
  story.expect(broker.ended()->code == Code::kCorruption, broker.ended()->text);
  broker.wipe();
  story.start(number);
}

// Only the leader has the rest of what it has acknowledged, and dies. Whether the other follower
// was there when the file began: if so, it remembers that there was more.
Violations a_follower_forgets(FileHarm harm, bool other_was_there) {
  Story story(3, long_journal_files());
  for (int i = 0; i < 2; ++i) story.send(0, 80);
  size_t leader = story.leader(0);
  auto [late, hurt] = story.followers(0);
  if (!other_was_there) story.kill(late);
  send_until_a_file_begins(story, hurt);
  story.wait_ms(2'000);  // who is there hears of it, and keeps it
  if (other_was_there) story.kill(late);
  const std::string file = newest_journal_file(story, hurt);
  story.send(0, 10);
  story.expect(newest_journal_file(story, hurt) == file, "another file has begun");
  story.kill(hurt);
  harm(story.disk(hurt), file);
  story.kill(leader);
  start_or_begin_anew(story, hurt);
  story.start(late);
  story.wait_ms(10'000);
  story.expect(story.leader_now(0) == 0, "somebody leads without what was acknowledged");
  story.start(leader);
  story.send(0, 10);
  story.cluster.expect_redundancy();
  story.read();
  return story.end();
}

TEST(Journal, AFollowerWhoseNewestFileIsGoneIsReplaced) {
  tell([] { return a_follower_forgets(is_deleted, true); });
  tell([] { return a_follower_forgets(is_deleted, false); });
}

TEST(Journal, AFollowerWhoseNewestFileHasNoHeaderIsReplaced) {
  tell([] { return a_follower_forgets(loses_its_header, true); });
  tell([] { return a_follower_forgets(loses_its_header, false); });
}

TEST(Journal, AFollowerWhoseNewestFileIsCutOffIsReplaced) {
  tell([] { return a_follower_forgets(is_cut_off, true); });
  tell([] { return a_follower_forgets(is_cut_off, false); });
}

void stop_without_a_journal(Story& story, int64_t disk_stalls_ms) {
  SimBroker& broker = story.cluster.broker(1);
  story.send(0, 5);
  for (const std::string& path : story.disk(1).files()) {
    if (path.ends_with(".jnl")) is_deleted(story.disk(1), path);
  }
  if (disk_stalls_ms > 0) broker.stall_disk(disk_stalls_ms);
  broker.begin_stop();
  story.expect(story.cluster.wait_for(60'000, [&] { return !broker.is_up(); }), "it does not stop");
}

TEST(Journal, ThatWasDeletedIsMadeAnewBeforeACleanStopEnds) {
  for (int64_t disk_stalls_ms : {0, 8000}) {
    tell([=] {
      Story story(1, long_journal_files());
      stop_without_a_journal(story, disk_stalls_ms);
      story.start(1);
      return story.end();
    });
  }
}

TEST(Journal, ThatCannotBeMadeAnewEndsAStopWithAnError) {
  Story story(1, long_journal_files());
  stop_without_a_journal(story, 600'000);
  const auto& why = story.cluster.broker(1).ended();
  ASSERT_TRUE(why.has_value());
  EXPECT_NE(why->text.find("be written within 30 s"), std::string::npos) << why->text;
}

// Else what rots there, in a backup perhaps, passes for a torn write that nobody was told of.
TEST(Journal, EndsWithASealAfterACleanStop) {
  tell([] {
    Story story(1, long_journal_files());
    SimBroker& broker = story.cluster.broker(1);
    story.send(0, 5);
    story.begin_send(0, 1);
    broker.begin_stop();
    story.expect_soon([&] { return !broker.is_up(); }, "it does not stop");
    FakeDisk image = story.disk(1);
    const auto scan = store::scan_journal(image, broker.store_id());
    const store::ScannedRound& last = *scan->chain.back().found;
    story.disk(1).flip(scan->files[last.file].path, last.position);
    story.start(1);
    return story.end();
  });
}

bool ends_with_a_seal(FakeDisk image, const StoreId& id) {
  const auto scan = store::scan_journal(image, id);
  const store::ScannedRound& last = *scan->chain.back().found;
  std::optional<store::Pages> memory;
  const auto round = store::read_round(image, *scan, last, memory);
  const auto head = store::decode_round_head(*round, *scan->files[last.file].header);
  return std::ranges::all_of(head->items.begin() + 1, head->items.end(), store::is_description,
                             &store::Item::kind) &&
         head->items[0].kind == store::ItemKind::kSeal;
}

TEST(Journal, EndsWithASealThoughAStopRunsOutOfPatience) {
  tell([] {
    broker::BrokerConfig config = long_journal_files();
    config.disk_stall_ms = 20'000;
    Story story(3, config);
    story.send(0, 5);
    const size_t leader = story.leader(0);
    SimBroker& broker = story.cluster.broker(leader);
    for (size_t n = 1; n <= 3; ++n) story.cluster.broker(n).stall_disk(n == leader ? 2700 : 5000);
    story.begin_send(0, 1);
    story.wait_ms(50);
    broker.begin_stop();
    story.wait_ms(2400);
    story.expect(broker.is_up(), "it waits for nothing");
    story.wait_ms(500);
    story.expect(!broker.is_up(), "it waits on, with no time left for a seal");
    story.expect(ends_with_a_seal(story.disk(leader), broker.store_id()), "there is no seal");
    story.start(leader);
    return story.end();
  });
}

}  // namespace
}  // namespace strandlog::sim

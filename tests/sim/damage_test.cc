// Damage on disks: what is wrong is refused, the others have it.
#include <gtest/gtest.h>

#include <algorithm>

#include "store/journal/journal_scan.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using store::FakeDisk;
using Violations = std::vector<std::string>;

// ------------------------------------------------------------------------------------ in segments

struct Damage {
  FakeDisk& disk;
  std::string segment;  ///< the one to hurt
  std::string other;    ///< one of another partition
};

size_t middle_of_a_value(const std::vector<uint8_t>& segment) {
  const std::string filler(64, '.');
  auto found = std::search(segment.begin() + static_cast<ptrdiff_t>(segment.size() / 2),
                           segment.end(), filler.begin(), filler.end());
  CHECK(found != segment.end());
  return static_cast<size_t>(found - segment.begin()) + filler.size() / 2;
}

void rots(const Damage& at) {
  at.disk.flip(at.segment, middle_of_a_value(at.disk.bytes_of(at.segment)), 1);
}

void cannot_be_read(const Damage& at) {
  size_t position = middle_of_a_value(at.disk.bytes_of(at.segment));
  at.disk.add_read_error(at.segment, position, position + 1);
}

void is_overwritten(const Damage& at) {
  auto bytes = at.disk.bytes_of(at.segment), others = at.disk.bytes_of(at.other);
  ptrdiff_t begin = 2 * FakeDisk::kAlignment, end = 3 * FakeDisk::kAlignment;
  std::copy(others.begin() + begin, others.begin() + end, bytes.begin() + begin);
  at.disk.put(at.segment, bytes);
}

void was_never_written(const Damage& at) {
  auto bytes = at.disk.bytes_of(at.segment);
  size_t sector = middle_of_a_value(bytes) / FakeDisk::kSector * FakeDisk::kSector;
  std::fill_n(bytes.begin() + static_cast<ptrdiff_t>(sector), FakeDisk::kSector, uint8_t{0});
  at.disk.put(at.segment, bytes);
}

using Harm = void (*)(const Damage&);

struct Hurt {
  size_t broker;
  Uid uid;
  Story::WholeFile was;
  Harm harm;
};

Hurt hurt(Story& story, size_t broker, Harm harm) {
  const Hurt one{broker, story.uid(broker, 0), story.remember(broker, story.segment(broker, 0)),
                 harm};
  harm({story.disk(broker), one.was.path, story.segment(broker, 1)});
  return one;
}

// In place, but for what the disk refuses to read: it is not asked again while others wait.
void expect_healed(Story& story, const Hurt& hurt) {
  if (hurt.harm == cannot_be_read) return story.expect_replaced(hurt.broker, 0, hurt.uid);
  story.expect_mended(hurt.broker, hurt.was);
}

Violations a_leaders_segment(Harm harm) {
  Story story;
  story.send(0, 60);
  story.send(1, 60);
  size_t leader = story.leader(0);
  const Hurt one = hurt(story, leader, harm);
  story.read();
  expect_healed(story, one);
  story.send(0, 10);
  story.send(1, 10);
  return story.end();
}

Violations a_followers_segment(Harm harm) {
  Story story;
  story.send(0, 60);
  story.send(1, 60);
  size_t follower = story.followers(0).first;
  const Hurt one = hurt(story, follower, harm);
  story.read();
  story.expect_out_of_service({});  // nobody asked for it
  story.make_leader(follower, 0);
  story.read();
  expect_healed(story, one);
  story.send(0, 10);
  return story.end();
}

Violations what_a_late_follower_needs(Harm harm) {
  Story story;
  auto [late, other] = story.followers(0);
  story.send(1, 60);
  story.kill(late);
  story.send(0, 60);
  size_t leader = story.leader(0);
  const Hurt one = hurt(story, leader, harm);
  story.start(late);
  expect_healed(story, one);
  story.expect_soon(
      [&, l = late, o = other] {
        return story.replica(l, 0).durable == story.replica(o, 0).durable;
      },
      "the late follower does not catch up");
  return story.end();
}

TEST(Damage, RotInALeadersSegmentIsNeverServed) {
  tell([] { return a_leaders_segment(rots); }, Mutant::kReadsUnverified);
}

TEST(Damage, RotInAFollowersSegmentIsNeverServedWhenItLeads) {
  tell([] { return a_followers_segment(rots); }, Mutant::kReadsUnverified);
}

TEST(Damage, RotIsNotSentToALateFollower) {
  tell([] { return what_a_late_follower_needs(rots); }, Mutant::kReadsUnverified);
}

TEST(Damage, ASegmentThatCannotBeReadIsReadElsewhere) {
  tell([] { return a_leaders_segment(cannot_be_read); });
  tell([] { return a_followers_segment(cannot_be_read); });
  tell([] { return what_a_late_follower_needs(cannot_be_read); });
}

TEST(Damage, APageOfAnotherPartitionIsNeverServed) {
  tell([] { return a_leaders_segment(is_overwritten); });
  tell([] { return a_followers_segment(is_overwritten); });
}

TEST(Damage, ALostWriteIsNeverServed) {
  tell([] { return a_leaders_segment(was_never_written); });
  tell([] { return a_followers_segment(was_never_written); });
}

// Nobody else has it, nor a majority ever had: who leads cannot send it, and others go on without.
Violations what_the_leader_alone_has() {
  Story story;
  story.send(0, 3);
  const size_t leader = story.leader(0);
  const auto [one, other] = story.followers(0);
  for (size_t follower : {one, other}) story.kill(follower);
  for (int i = 0; i < 4; ++i) {  // long enough to be in a segment at once
    story.expect(story.client.produce({"t", 0}, 2, 200'000), "the producer is full");
    story.wait_ms(20);
  }
  rots({story.disk(leader), story.segment(leader, 0, 1), {}});
  for (size_t follower : {one, other}) story.start(follower);
  story.expect(story.leader_now(0) == leader, "it does not lead any more");
  story.send(0, 10);
  story.wait_ms(10'000);
  story.expect(story.events(leader, "entries-damaged") > 0, "it found no damage");
  story.expect(story.events(leader, "move-done") == 0,
               "damage that was truncated cost its replica");
  return story.end();
}

TEST(Damage, OfWhatTheLeaderAloneHasLetsOthersLead) { tell(what_the_leader_alone_has); }

// Each replica lacks something else, and of each entry there is one good copy at least. Nobody asks
// for any of it.
Violations each_replica_is_hurt_elsewhere() {
  auto config = Story::small_files();
  config.scrub_interval_ms = 5'000;
  Story story(3, config);
  story.send(0, 120);
  story.send(1, 20);
  std::vector<Story::WholeFile> whole;
  for (size_t n : {1, 2, 3}) {
    std::string segment = story.segment(n, 0, 2 * (n - 1));
    whole.push_back(story.remember(n, segment));
    rots({story.disk(n), segment, segment});
  }
  for (size_t n : {1, 2, 3}) story.expect_mended(n, whole[n - 1]);
  story.send(0, 10);
  story.read();
  return story.end();
}

TEST(Damage, InAnotherPlaceOfEachReplicaIsMendedFromTheOthers) {
  tell(each_replica_is_hurt_elsewhere);
}

// The first damage once held up the search for more, in a small store for minutes.
Violations two_replicas_are_hurt_one_after_the_other() {
  auto config = Story::small_files();
  config.scrub_interval_ms = 5'000;
  Story story(3, config);
  const size_t hurt = story.followers(0).first;
  for (int partition : {0, 1}) {
    story.send(partition, 40);
    const auto whole = story.remember(hurt, story.segment(hurt, partition));
    rots({story.disk(hurt), whole.path, whole.path});
    story.expect_mended(hurt, whole);
  }
  return story.end();
}

TEST(Damage, InOneReplicaHoldsUpTheSearchInNoOther) {
  tell(two_replicas_are_hurt_one_after_the_other);
}

// ---------------------------------------------------------------------------------- in the journal

bool holds_entries_of(const store::RoundHead& head, Uid uid) {
  auto others = [&](const store::Item& item) {
    return item.uid != uid && !store::is_description(item.kind);
  };
  auto entries = [](const store::Item& item) { return item.kind == store::ItemKind::kEntries; };
  return std::any_of(head.items.begin(), head.items.end(), entries) &&
         std::none_of(head.items.begin(), head.items.end(), others);
}

// Flips a byte in the head of a round in the middle of those that hold entries of this replica
// alone and came after its entry `after`.
void rot_a_round_head(const SimBroker& broker, FakeDisk& disk, Uid uid, Index after) {
  FakeDisk image = disk;
  auto scan = store::scan_journal(image, broker.store_id());
  CHECK(scan.ok());
  std::vector<store::ScannedRound> rounds;
  std::optional<store::Pages> memory;
  for (const store::ChainLink& link : scan->chain) {
    auto bytes = store::read_round(image, *scan, *link.found, memory);
    auto head = store::decode_round_head(*bytes, *scan->files[link.found->file].header);
    if (holds_entries_of(*head, uid) && head->items[0].first > after) rounds.push_back(*link.found);
  }
  CHECK(rounds.size() > 4);
  const store::ScannedRound& victim = rounds[rounds.size() / 2];
  disk.flip(scan->files[victim.file].path, victim.position + 20);
}

// A replica may find the entries again, in its segments or after their lost head.
void expect_no_leader_without(Story& story, LogEnd acknowledged) {
  const size_t leader = story.leader_now(0);
  story.expect(leader == 0 || story.cluster.broker(leader).store().term_at(
                                  story.uid(leader, 0), acknowledged.last) == acknowledged.term,
               "somebody leads without what was acknowledged");
}

// What one follower and the leader acknowledged is in the follower's damaged journal; the leader
// dies, and the other follower never had it.
Violations rot_in_a_followers_journal() {
  auto config = Story::small_files();
  config.store.journal_file_bytes = 1u << 20;  // no base image knows what the rounds hold
  config.store.journal_max_bytes = 8u << 20;
  Story story(3, config);
  story.send(0, 20);
  story.send(1, 20);
  size_t leader = story.leader(0);
  auto [late, hurt] = story.followers(0);
  story.kill(late);
  Uid uid = story.uid(hurt, 0);
  Index before = story.replica(hurt, 0).last;
  story.send(0, 20);
  const LogEnd acknowledged = story.replica(hurt, 0).end();
  story.kill(hurt);
  rot_a_round_head(story.cluster.broker(hurt), story.disk(hurt), uid, before);
  story.kill(leader);
  story.start(hurt);
  story.start(late);
  story.expect(story.replica(hurt, 0).is_short(), "its log was not cut");
  story.wait_ms(10'000);
  expect_no_leader_without(story, acknowledged);
  story.start(leader);
  story.send(0, 10);
  story.expect(story.uid(hurt, 0) == uid, "a replica was replaced");
  story.send(1, 10);
  story.read();
  return story.end();
}

TEST(Damage, RotInAJournalTakesEntriesAndNoPromise) {
  tell(rot_in_a_followers_journal, Mutant::kCutAtDamage);
}

// Journals lose different rounds while everybody is away. A third one that is whole leads; where
// all are cut each has what another one lacks, and nobody waits for an administrator.
Violations rot_in_journals_of(const std::vector<size_t>& brokers, bool begins_with_two = false) {
  auto config = Story::small_files();
  config.store.journal_file_bytes = 1u << 20;
  config.store.journal_max_bytes = 8u << 20;
  Story story(3, config);
  std::vector<Uid> uids;
  for (size_t n : {1, 2, 3}) uids.push_back(story.uid(n, 0));
  for (size_t n : brokers) {
    const Index before = story.replica(n, 0).last;
    story.send(0, 20);
    story.wait_ms(1'000);
    rot_a_round_head(story.cluster.broker(n), story.disk(n), uids[n - 1], before);
  }
  for (size_t n : {1, 2, 3}) story.kill(n);
  if (begins_with_two) {  // which lack too much, and do not forget the rest when they begin again
    for (size_t n : {1, 2}) story.start(n);
    story.wait_ms(20'000);
    for (size_t n : {1, 2}) story.kill(n);
  }
  for (size_t n : {1, 2, 3}) story.start(n);
  for (size_t n : brokers) {
    story.expect(begins_with_two || story.replica(n, 0).is_short(), "a log was not cut");
  }
  story.send(0, 10);
  story.read();
  for (size_t n : {1, 2, 3}) {
    story.expect(story.uid(n, 0) == uids[n - 1], "a replica was replaced");
  }
  return story.end();
}

TEST(Damage, OfRoundsInTwoJournalsIsMendedFromTheThird) {
  tell([] { return rot_in_journals_of({1, 2}); });
}

TEST(Damage, OfRoundsInAllJournalsIsMendedFromEachOther) {
  tell([] { return rot_in_journals_of({1, 2, 3}); });
}

TEST(Damage, OfRoundsInAllJournalsIsMendedAfterStartsThatWereOfNoUse) {
  tell([] { return rot_in_journals_of({1, 2, 3}, true); });
}

// It goes on from where its journal is whole.
Violations rot_in_a_newcomers_journal() {
  auto config = Story::small_files();
  config.store.journal_file_bytes = 1u << 20;
  config.store.journal_max_bytes = 8u << 20;
  config.replication_append_bytes = 1;  // each entry comes alone, and slowly
  config.restore_bytes_per_second = 20'000;
  Story story(3, config);
  story.send(0, 200);
  size_t broker = story.followers(0).first;
  story.kill(broker);
  story.cluster.broker(broker).wipe();
  story.start(broker);
  auto is_half_way = [&] {
    const store::ReplicaState* newcomer = story.find_replica(broker, 0);
    return newcomer != nullptr && newcomer->durable > Index{40};
  };
  story.expect_soon(is_half_way, "it is given nothing");
  Uid uid = story.uid(broker, 0);
  story.kill(broker);
  rot_a_round_head(story.cluster.broker(broker), story.disk(broker), uid, Index{1});
  story.start(broker);
  story.expect(story.replica(broker, 0).is_short(), "its log was not cut");
  story.cluster.expect_redundancy();
  story.expect(story.uid(broker, 0) == uid, "it began again from nothing");
  story.send(0, 10);
  story.read();
  return story.end();
}

TEST(Damage, OfANewcomerDoesNotHoldUpItsPartition) { tell(rot_in_a_newcomers_journal); }

// One bit of what was sent as the nth record, wherever a journal has it.
void rot_a_record(Story& story, size_t broker, size_t nth) {
  const std::string& brief = story.cluster.history().sent.at(nth).value;
  const std::string value = brief.substr(0, brief.find('+')) + "...";
  FakeDisk& disk = story.disk(broker);
  size_t hits = 0;
  for (const std::string& path : disk.files()) {
    if (path.find("journal") == std::string::npos) continue;
    auto bytes = disk.bytes_of(path);
    auto found = std::search(bytes.begin(), bytes.end(), value.begin(), value.end());
    if (found == bytes.end()) continue;
    disk.flip(path, static_cast<size_t>(found - bytes.begin()), 1);
    ++hits;
  }
  CHECK(hits > 0);
}

// Of one record only the third broker has a good copy, of another only the first and the third.
Violations records_rot_in_two_journals() {
  auto config = Story::small_files();
  config.store.segment_bytes = 1u << 20;  // nothing is anywhere else
  config.store.journal_file_bytes = 1u << 20;
  config.store.journal_max_bytes = 8u << 20;
  Story story(3, config);
  story.send(0, 40);
  std::vector<Uid> uids = {story.uid(1, 0), story.uid(2, 0)};
  story.wait_ms(1'000);
  for (size_t n : {1, 2, 3}) story.kill(n);
  rot_a_record(story, 1, 20);
  rot_a_record(story, 2, 20);
  rot_a_record(story, 2, 30);
  for (size_t n : {1, 2, 3}) story.start(n);
  story.read();
  story.wait_ms(15'000);
  for (size_t n : {1, 2}) story.expect(story.uid(n, 0) == uids[n - 1], "a replica was replaced");
  story.send(0, 10);
  story.read();
  return story.end();
}

TEST(Damage, OfRecordsInTwoJournalsIsMendedFromTheThird) { tell(records_rot_in_two_journals); }

// The disk says that it wrote a round of a follower's journal, and did not, or over the one before.
// What came behind it shows the gap. The leader dies, and the other follower never had any of it.
Violations a_round_goes_astray(FakeDisk::Astray how) {
  auto config = Story::small_files();
  config.store.journal_file_bytes = 1u << 20;  // no base image knows what the rounds hold
  config.store.journal_max_bytes = 8u << 20;
  Story story(3, config);
  story.send(0, 20);
  size_t leader = story.leader(0);
  auto [late, hurt] = story.followers(0);
  story.kill(late);
  Uid uid = story.uid(hurt, 0);
  story.disk(hurt).lead_astray(how, 3, "journal");
  story.send(0, 20);
  const LogEnd acknowledged = story.replica(hurt, 0).end();
  story.kill(hurt);
  story.kill(leader);
  story.start(hurt);
  story.start(late);
  story.wait_ms(10'000);
  expect_no_leader_without(story, acknowledged);
  story.start(leader);
  story.send(0, 10);
  story.read();
  story.expect(story.uid(hurt, 0) == uid, "a replica was replaced");
  return story.end(false);
}

TEST(Damage, ARoundThatWentAstrayIsMissed) {
  tell([] { return a_round_goes_astray(FakeDisk::Astray::kLost); });
  tell([] { return a_round_goes_astray(FakeDisk::Astray::kMisdirected); });
}

// Nothing comes behind it: only the others know that there was more.
Violations the_last_round_goes_astray(FakeDisk::Astray how) {
  Story story;
  story.send(0, 20);
  story.wait_ms(3'000);
  size_t hurt = story.followers(0).first;
  story.disk(hurt).lead_astray(how, 1, "journal");
  story.send(0, 1);
  story.kill(hurt);
  story.start(hurt);
  story.send(0, 10);
  story.read();
  story.cluster.expect_redundancy();
  return story.end(false);
}

TEST(Damage, ALastRoundThatWentAstrayIsMadeUpFor) {
  tell([] { return the_last_round_goes_astray(FakeDisk::Astray::kLost); });
  tell([] { return the_last_round_goes_astray(FakeDisk::Astray::kMisdirected); });
}

// ---------------------------------------------------------------------------------- failed flushes

// The only replica: what it acknowledges is on its disk or nowhere.
Violations the_nth_flush_fails(int nth) {
  Story story(1);
  story.send(0, 20);
  story.cluster.watch().watch_promises(
      [&](const Promise& promise) { story.cluster.check_durable(promise); });
  story.disk(1).fail_flush(static_cast<uint64_t>(nth));
  for (int i = 0; i < 40 && story.cluster.broker(1).is_up(); ++i) {
    story.begin_send(0, 1);
    story.wait_ms(50);
  }
  const SimBroker& broker = story.cluster.broker(1);
  story.expect(!broker.is_up() && broker.ended()->code == Code::kIo, "the broker did not end");
  story.start(1);
  story.send(0, 10);
  return story.end();
}

TEST(Damage, AFailedFlushEndsTheProcessBeforeAnythingOfItIsAcknowledged) {
  for (int nth = 1; nth <= 12; ++nth) {  // of rounds, of new files, of segments
    SCOPED_TRACE("flush " + std::to_string(nth));
    tell([&] { return the_nth_flush_fails(nth); });
  }
}

// Its system counts as clean what it could not write. Leader and follower are the majority.
Violations a_flush_is_forgotten() {
  Story story;
  story.send(0, 20);
  size_t leader = story.leader(0);
  auto [late, forgetful] = story.followers(0);
  story.kill(late);
  SimBroker& broker = story.cluster.broker(forgetful);
  story.cluster.watch().watch_promises(
      [&](const Promise& promise) { story.cluster.check_durable(promise); });
  broker.disk().fail_flush(1, true);
  story.begin_send(0, 10);
  story.wait_ms(1'000);
  story.expect(!broker.is_up(), "the broker did not end");
  story.start(forgetful);
  story.send(0, 10);
  broker.kill();
  broker.disk().lose_unflushed();  // the power goes
  story.kill(leader);
  story.start(late);
  story.start(forgetful);
  story.send(0, 10);
  story.read();
  return story.end();
}

TEST(Damage, AForgottenFlushLosesNothingThatWasAcknowledged) {
  tell(a_flush_is_forgotten, Mutant::kFlushTriedAgain);
}

}  // namespace
}  // namespace strandlog::sim

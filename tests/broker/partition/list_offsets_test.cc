// ListOffsets: what came at a time.
#include "broker/partition/list_offsets.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"
#include "store/format/segment_format.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kBatches = 20;

/// Twenty batches of a record each, taken at 1000, 1010, …, in several segments.
class ListOffsetsTest : public BrokerOne {
 protected:
  ListOffsetsTest() : BrokerOne(small_segments()) {
    create_topic({spec_.group});
    elect();
    for (uint64_t i = 0; i < kBatches; ++i) append(time_of(i));
    for (int i = 0; i < 10; ++i) poll();
  }
  static int64_t time_of(uint64_t batch) { return 1000 + 10 * static_cast<int64_t>(batch); }
  void append(int64_t ms) {
    BatchBuilder builder;
    CHECK(builder.add({.value = view_of(std::string(4096, 'x'))}).ok());
    CHECK(replicas_.propose(replica(), EntryKind::kData, 1, *builder.build(Codec::kNone), ms).ok());
    follow();
  }
  /// What is said of the partition, once a majority has confirmed who leads.
  wire::ListOffsetsAnswer::Item ask(int64_t appended_ms) {
    list_.handle(client(1), {{{partition(0), appended_ms}}}, 60'000);
    follow();
    for (const ReplicaEvent& event : std::exchange(events_, {})) {
      if (event.kind == ReplicaEvent::Kind::kReadReady) list_.on_read_index(event.read);
    }
    for (int i = 0; i < 100 && responder_.answers.empty(); ++i) {
      poll();
      for (const auto& done : std::exchange(reads_, {})) list_.on_read(done);
    }
    auto all = answers();
    EXPECT_EQ(all.size(), 1u);
    return all.empty() ? wire::ListOffsetsAnswer::Item{}
                       : std::get<wire::ListOffsetsAnswer>(all[0].body).items.at(0);
  }
  std::pair<uint64_t, uint64_t> ends(int64_t appended_ms) {
    const auto item = ask(appended_ms);
    EXPECT_FALSE(item.error) << item.error->text;
    return {item.start.value, item.end.value};
  }
  /// On this broker's disk, of a batch in the first segment.
  void rot_header_of(uint64_t batch) {
    for (const std::string& file : disk_.files()) {
      if (!file.starts_with(store::segment_directory(kShared) + "/")) continue;
      const std::vector<uint8_t> bytes = disk_.bytes_of(file);
      for (uint64_t at = store::kSegmentHeaderBytes; at + kEntryHeaderBytes < bytes.size(); ++at) {
        auto header = decode_entry_header(ByteView(bytes).subspan(at), spec_.group);
        if (!header.ok() || header->record_count == 0 || header->base_offset != Offset{batch})
          continue;
        return disk_.flip(file, at + 20);
      }
    }
    FAIL() << "it is in no segment";
  }

  ListOffsets list_{config_, turn_, *store_, replicas_, locator_, partition_log_};
};

TEST_F(ListOffsetsTest, TellsWhatCameAtATime) {
  ASSERT_EQ(ends(0), std::pair(uint64_t{0}, kBatches));
  for (uint64_t batch = 0; batch < kBatches; ++batch) {
    EXPECT_EQ(ends(time_of(batch) - 9), std::pair(batch, kBatches));
    EXPECT_EQ(ends(time_of(batch)), std::pair(batch, kBatches));
  }
}

TEST_F(ListOffsetsTest, TellsTheEndOfALogThatIsOlder) {
  EXPECT_EQ(ends(time_of(kBatches)), std::pair(kBatches, kBatches));
}

// When it was appended nobody knows.
TEST_F(ListOffsetsTest, TellsWhereALostRecordWasThatMayBeMeant) {
  rot_header_of(1);
  EXPECT_EQ(ask(time_of(1)).error->code, Code::kFaulty) << "another one may have it";
  ASSERT_EQ(replicas_.damaged().size(), 1u);
  for (uint64_t other : {2, 3}) {
    wire::DamagedEntries lost = *replicas_.damaged().begin();
    lost.uid = Uid{other};
    report_damage(other, {lost});
  }
  EXPECT_EQ(ends(time_of(1)), std::pair(uint64_t{1}, kBatches));
  EXPECT_EQ(ends(time_of(3)), std::pair(uint64_t{3}, kBatches));
}

TEST_F(ListOffsetsTest, SaysWhenNoMajorityConfirmsTheEndInTime) {
  list_.handle(client(1), {{{partition(0)}}}, 10);
  turn_.now = Time{10'000};
  list_.expire();
  const auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(std::get<wire::ListOffsetsAnswer>(all[0].body).items.at(0).error->code, Code::kTimeout);
}

}  // namespace
}  // namespace strandlog::broker

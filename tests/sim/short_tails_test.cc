// Partitions whose records lie only in checkpoints.
#include <gtest/gtest.h>

#include "store/format/segment_format.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

/// Partition 0 has two records, and partition 1 has replaced the journal several times since.
struct TailStory : Story {
  static broker::BrokerConfig with_cache() {
    broker::BrokerConfig config = small_files();
    config.store.tail_cache_bytes = 64u << 10;
    return config;
  }
  TailStory() : Story(3, with_cache()) {
    send(0, 2);
    send(1, 400);
    wait_ms(5000);
    expect(!disk(1).exists(store::segment_directory(uid(1, 0))), "a short tail has a file");
  }

  /// Flips one byte of the last record of partition 0, in each checkpoint.
  void corrupt(size_t broker, size_t at_in_entry) {
    const store::ReplicaState state = replica(broker, 0);
    kill(broker);
    for (const std::string& path : disk(broker).files()) {
      const std::vector<uint8_t> bytes = disk(broker).bytes_of(path);
      for (size_t at = 0; at + kEntryHeaderBytes <= bytes.size(); ++at) {
        if (bytes[at] != (EntryHeader::kMagic & 0xff)) continue;
        const auto header = decode_entry_header(ByteView(bytes).subspan(at), state.spec.group);
        if (header.ok() && header->next_offset() == Offset{2} && header->record_count > 0)
          disk(broker).flip(path, at + at_in_entry);
      }
    }
    start(broker);
  }
};

TEST(ShortTails, OutliveALossOfPowerOnAllBrokers) {
  TailStory story;
  for (const auto& broker : story.cluster.brokers()) broker->lose_power({true, true});
  for (const size_t broker : {1U, 2U, 3U}) story.start(broker);
  story.wait_ms(20'000);  // until the clients have given up their old connections

  EXPECT_EQ(story.end(), std::vector<std::string>());
}

TEST(ShortTails, ThatAreCorruptAreRepairedInPlace) {
  for (const size_t at : {30U, 500U}) {  // in the header, and in the body
    TailStory story;
    const size_t hurt = story.followers(0).first;
    const Uid uid = story.uid(hurt, 0);

    story.corrupt(hurt, at);
    story.wait_ms(20'000);

    EXPECT_EQ(story.events(hurt, at < kEntryHeaderBytes ? "log-cut" : "entries-mended"), 1U);
    EXPECT_EQ(story.uid(hurt, 0), uid);
    EXPECT_EQ(story.end(), std::vector<std::string>());
  }
}

}  // namespace
}  // namespace strandlog::sim

// Produce requests whose batches travel in one frame.
#include <gtest/gtest.h>

#include "tests/sim/story.h"
#include "wire/codec.h"

namespace strandlog::sim {
namespace {

// After a reconnection, an older broker may have the address.
TEST(PackedRequests, FollowAResponseOnTheSameConnection) {
  std::set<uint64_t> answered;
  size_t packed = 0, packed_too_soon = 0;
  Story story;
  story.make_leader(story.leader(0), 1);
  story.cluster.network().set_tap([&](const Sighting& sighting) {
    story.cluster.watch().saw(sighting);
    if (sighting.kind != ListenerKind::kClient) return;
    if (!sighting.to_server) {
      answered.insert(sighting.connection);
    } else if (wire::decode_request(sighting.message.control).value().has_packed_frames) {
      ++(answered.contains(sighting.connection) ? packed : packed_too_soon);
    }
  });
  const auto send_to_both = [&story] {
    for (const int partition : {0, 1}) EXPECT_TRUE(story.client.produce({"t", partition}, 2, 1000));
    story.expect_soon([&story] { return story.client.open_sends() == 0; }, "no response");
  };

  for (int restarts = 0; restarts < 2; ++restarts) {
    for (int i = 0; i < 5; ++i) send_to_both();
    for (size_t broker = 1; broker <= 3; ++broker) story.kill(broker);
    story.wait_ms(100);  // the client learns of it
    for (size_t broker = 1; broker <= 3; ++broker) story.start(broker);
  }
  send_to_both();

  EXPECT_GT(packed, 0u);
  EXPECT_EQ(packed_too_soon, 0u);
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

}  // namespace
}  // namespace strandlog::sim

// Logs and offsets over long times, and on small disks.
#include <gtest/gtest.h>

#include "client/lookup/coordinator.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

bool commit_with_note(Story& story, const TopicId& topic, uint64_t offset) {
  wire::CommitOffsetsRequest request;
  request.commit = {"aged", "", {{{topic, 0}, Offset{offset}, std::string(4000, 'n')}}};
  return client::ask_coordinator(story.cluster.port(), "aged", request, 1000, true).ok();
}

/// Retries each commit for up to 30 s, as a client would.
void commit_often(Story& story, uint64_t count) {
  const TopicId topic = story.replica(1, 0).spec.topic;
  for (uint64_t offset = 1, failures = 0; offset <= count;) {
    failures = commit_with_note(story, topic, offset) ? 0 : failures + 1;
    ASSERT_LT(failures, 30u) << "commit " << offset;
    if (failures == 0) ++offset;
    if (failures > 0) story.wait_ms(1000);
  }
}

uint64_t bytes_of_groups(Story& story) {
  uint64_t bytes = 0;
  for (const auto& [uid, log] : story.cluster.broker(1).store().replicas())
    bytes += log.spec.topic_name == wire::kGroupsTopic ? log.bytes : 0;
  return bytes;
}

void set_days(Story& story, int64_t days) {
  for (const auto& broker : story.cluster.brokers()) broker->set_wall_offset(days * 86'400'000);
  story.wait_ms(10'000);
}

TEST(Ageing, CommitsTakeLimitedSpaceAndAQuietLogShrinks) {
  Story story(1, broker::BrokerConfig());
  commit_often(story, 3000);
  EXPECT_LT(bytes_of_groups(story), 9u << 20);
  set_days(story, 1);
  EXPECT_LT(bytes_of_groups(story), 512u << 10);
}

TEST(Ageing, CommitsThatFillTheDisksFreeThemAgain) {
  Story story;
  // The reserve and the store's margins take almost 5 MiB. The commits write 8 MB.
  for (size_t broker = 1; broker <= 3; ++broker) story.disk(broker).leave_free(7u << 20);
  commit_often(story, 2000);
}

TEST(Ageing, CommitsCostNoRecordsUnderABudget) {
  broker::BrokerConfig config = Story::small_files();
  config.disk_budget = 300'000;
  Story story(1, config);
  story.send(0, 200);
  commit_often(story, 100);
  story.wait_ms(20'000);
  EXPECT_EQ(story.replica(1, 0).start.offset, Offset{});
}

TEST(Ageing, ATrickleExpiresOnDefaultSettings) {
  broker::BrokerConfig config;
  config.own_lifetimes.values.clock_wait_ms = 0;  // the steps of the clock stand for days that pass
  Story story(1, config);
  for (int64_t day = 0; day <= 40; day += 5) {
    set_days(story, day);
    story.send(0, 1);
  }
  story.wait_ms(10'000);
  // Days 35 and 40 are within the retention, and day 30 may share their segment.
  EXPECT_GE(story.replica(1, 0).start.offset, Offset{6});
  EXPECT_LE(story.replica(1, 0).start.offset, Offset{7});
}

std::vector<std::string> a_topic_with_offsets_is_deleted() {
  broker::BrokerConfig config = Story::small_files();
  config.own_lifetimes.values.deleted_topic_ms = 60'000;
  Story story(3, config);
  client::AdminCore admin = story.cluster.admin();
  const auto stored_offsets = [&] {
    const auto answer = client::ask_coordinator(
        story.cluster.port(), "aged", wire::DescribeGroupsRequest{0, {"aged"}}, 10'000, true);
    return std::get<wire::DescribeGroupsAnswer>(answer.value()).groups.at(0).offsets.size();
  };
  story.expect(admin.create_topic({"short", 1, 3, {}}).ok(), "the topic was not created");
  story.expect(admin.set_offsets("aged", {{{"short", 0}, 0}, {{"t", 0}, 0}}).ok(), "no commit");
  story.expect(admin.delete_topic("short").ok(), "the topic was not deleted");
  story.wait_ms(20'000);
  story.expect(stored_offsets() == 2, "I49: a topic that can be undeleted has lost its offsets");
  story.wait_ms(60'000);
  story.expect(stored_offsets() == 1, "I49: the offsets are not those of the remaining topic");
  story.kill(static_cast<size_t>(admin.describe_group("aged").value().coordinator.value()));
  story.expect(stored_offsets() == 1, "I49: the next coordinator has other offsets");
  return story.end();
}

TEST(Ageing, OffsetsGoWhenTheirTopicIsPurged) {
  tell(a_topic_with_offsets_is_deleted, Mutant::kDropsOffsetsBeforePurge);
}

}  // namespace
}  // namespace strandlog::sim

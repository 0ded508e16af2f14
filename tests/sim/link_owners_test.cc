// Topics, groups and queues that move one at a time.
#include "broker/catalog/link_rows.h"
#include "tests/sim/small_link.h"

namespace strandlog::sim {
namespace {

int64_t offset_of(SimCluster& cluster, const std::string& group,
                  const std::string& topic = "plain") {
  auto described = cluster.admin().describe_group(group);
  const client::TopicPartition where{topic, 0};
  return described.ok() && described->offsets.contains(where) ? described->offsets[where] : -1;
}

void commit_offset(SimCluster& cluster, const std::string& group, int64_t offset,
                   const std::string& topic = "plain") {
  EXPECT_TRUE(cluster.admin().set_offsets(group, {{{topic, 0}, offset}}).ok());
}

TEST(LinkOwners, AGroupThatHasAdvancedOnlyHereHasMoved) {
  SmallLink story;
  story.append({"a", "b"});
  commit_offset(story.east, "billing", 1);
  story.settle();

  commit_offset(story.west, "billing", 3);
  story.restart_copy();
  story.settle();
  EXPECT_THAT(story.preview_promotion().waits, testing::IsEmpty());

  commit_offset(story.east, "billing", 2);
  story.expect_reason(story.west, "billing has consumed here, and may have advanced at the source");
  EXPECT_FALSE(story.may_promote());
  EXPECT_EQ(offset_of(story.west, "billing"), 3);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

}  // namespace
}  // namespace strandlog::sim

// The state around the records that a link copies, and what it says about the rest.
#include "broker/catalog/link_rows.h"
#include "tests/sim/small_link.h"

namespace strandlog::sim {
namespace {

TEST(LinkState, WhatDoesNotFollowIsStillNamedWhenTheSourceIsGone) {
  SmallLink story;
  for (SimCluster* cluster : {&story.west, &story.east})
    ASSERT_TRUE(cluster->admin().create_topic({"refunds", 1, 0, {}}).ok());
  ASSERT_TRUE(story.east.admin().set_offsets("readers", {{{"plain", 0}, 1}}).ok());
  story.settle();
  story.is_cut = true;
  story.restart_copy();

  story.expect_reason(story.west, "not follow all of the source of link l: topic refunds");
  const auto preview = story.ask(story.west, {.action = LinkAction::kFailOver, .dry_run = true});
  EXPECT_EQ(preview.groups, 1U);
  EXPECT_THAT(preview.notes, has_line("topic refunds"));
  EXPECT_THAT(story.reach(story.west, LinkAction::kFailOver, "failed-over").notes,
              has_line("topic refunds"));
  story.west.expect_healthy();
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

}  // namespace
}  // namespace strandlog::sim

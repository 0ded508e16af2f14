// Links from sources that behave unlike an idle Strandlog cluster. A script plays other products.
#include "base/crc32c.h"
#include "base/endian.h"
#include "broker/link/fetched_batch.h"
#include "tests/sim/small_link.h"

namespace strandlog::sim {
namespace {

TEST(LinkSources, AnOpenTransactionIsNoLagButAFailoverNamesIt) {
  SmallLink story;
  ClientProcess writer(story.east, story.dice.fork(), 100);
  writer.start([](ClientProcess& self) {
    auto producer = self.client.producer({.transactional_id = "open"}).value();
    EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok() &&
                producer.send_sync({"plain", 0, "k", "open", {}, {}}).ok());
    self.runtime->pause(30'000);
  });
  story.settle();

  const auto status = story.ask(story.west, {});
  EXPECT_EQ(status.total.lag, 0U);
  EXPECT_LT(status.total.lag_ms, 2000U);
  EXPECT_FALSE(story.may_promote());
  EXPECT_THAT(story.ask(story.west, {.action = LinkAction::kFailOver, .dry_run = true}).notes,
              has_line("plain/0 lacks offsets 1 to 1"));
  story.east.run_ms(30'000);
}

TEST(LinkSources, AStaleEpochInOldMetadataIsNotSent) {
  SmallLink story([](SmallLink& early) {
    early.script.rewrite<kafka::ApiVersionsRequest>([](const auto&, auto& response) {
      for (auto& api : response.apis) {
        if (api.key == kafka::MetadataRequest::kApi.key) api.max_version = 8;
      }
    });
    early.script.rewrite<kafka::MetadataRequest>([](const auto&, auto& response) {
      for (auto& topic : response.topics) {
        for (auto& partition : topic.partitions) partition.leader_epoch = 0;
      }
    });
  });
  story.compare(true);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

}  // namespace
}  // namespace strandlog::sim

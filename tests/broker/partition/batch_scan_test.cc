// Scans of batches on other threads.
#include "broker/common/batch_scan.h"

#include <gtest/gtest.h>

#include <random>

#include "broker/api/scan_queue.h"

namespace strandlog::broker {
namespace {

Bytes random_batch(std::mt19937& random) {
  BatchBuilder builder;
  for (auto left = 1 + random() % 4; left > 0; --left) {
    RecordView record;
    record.timestamp_ms = static_cast<int64_t>(random() % 10) - 1;
    if (random() % 4 != 0) record.key = view_of("key");
    CHECK(builder.add(record).ok());
  }
  return Bytes::copy(*builder.build(random() % 2 == 0 ? Codec::kZstd : Codec::kNone, {}));
}

TEST(BatchScan, AgreesWithValidationUnderAnyRule) {
  for (unsigned seed = 0; seed < 1000; ++seed) {
    std::mt19937 random(seed);
    const Bytes batch = random_batch(random);
    const RecordRule rule{random() % 2 == 0, static_cast<int64_t>(random() % 4),
                          static_cast<int64_t>(6 + random() % 4)};
    const BatchScan scan = scan_batches({batch}, 1000).at(batch.data());
    EXPECT_EQ(scan.follows(rule),
              validate_records(*validate_batch(batch, 1000), batch, 1000, rule).ok())
        << seed;
    EXPECT_TRUE(scan_batches({batch}, scan.unpacked_bytes - 1).empty()) << seed;
    EXPECT_TRUE(
        scan_batches({Bytes::copy(ByteView(batch).first(random() % batch.size()))}, 1000).empty())
        << seed;
  }
}

struct HeldJobs : JobPool {
  void submit(std::function<void()> job) override { jobs.push_back(std::move(job)); }
  std::vector<std::function<void()>> jobs;
};

TEST(ScanQueue, NoRequestOvertakesOneThatIsBeingScanned) {
  BrokerConfig config;
  config.min_job_cost = 1;
  HeldJobs pool;
  ScanQueue queue(config, &pool);
  for (const unsigned frames : {1U, 0U, 2U}) {
    std::mt19937 random(frames);
    Backlog::Item request;
    while (request.frames.size() < frames) request.frames.push_back(random_batch(random));
    queue.push(std::move(request));
  }
  ASSERT_EQ(pool.jobs.size(), 2U);

  pool.jobs[1]();
  EXPECT_FALSE(queue.is_ready());
  pool.jobs[0]();

  std::vector<size_t> scanned;
  while (queue.is_ready()) scanned.push_back(queue.pop().scans.size());
  EXPECT_EQ(scanned, (std::vector<size_t>{1, 0, 2}));
  EXPECT_EQ(queue.bytes(), 0U);
}

TEST(ScanQueue, OnlyOtherTopicsOvertakeASearchForIds) {
  BrokerConfig config;
  config.min_job_cost = 1;
  HeldJobs pool;
  ScanQueue queue(config, &pool);
  const auto prober =
      std::make_shared<const IdProber>([](const RecordKeys&) { return std::nullopt; });
  std::mt19937 random(std::ranges::size(pool.jobs));
  for (uint32_t number = 0; number < 3; ++number) {
    Backlog::Item request;
    request.produce.emplace().items = {{{TopicId{{static_cast<uint8_t>(number / 2)}}, number}}};
    if (number == 0) request.frames = {random_batch(random)};
    queue.push(std::move(request), number == 0 ? IdProbers{{0, prober}} : IdProbers());
  }
  std::vector<uint32_t> order;
  const auto pop_all = [&] {
    while (queue.is_ready()) order.push_back(queue.pop().produce.value().items[0].where.partition);
  };

  pop_all();
  pool.jobs.at(0)();
  pop_all();

  EXPECT_EQ(order, (std::vector<uint32_t>{2, 0, 1}));
}

}  // namespace
}  // namespace strandlog::broker

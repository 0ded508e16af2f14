// The stored state against a model with one value per offset, and its encoding.
#include "broker/queue/delivery_state.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/dice.h"

namespace strandlog::broker {
namespace {

DeliveryRange random_delivery_range(Dice& dice) {
  const Offset begin{dice.below(90)};
  DeliveryRange range{begin, begin.plus(1 + dice.below(10)),
                      static_cast<DeliveryRange::Status>(dice.below(5))};
  if (range.status != DeliveryRange::Status::kDone) range.deliveries = dice.percent(50) ? 1 : 2;
  if (range.status == DeliveryRange::Status::kLocked) range.member = UINT64_MAX;
  return range;
}

TEST(DeliveryState, AgreesWithAModelAndMergesItsRanges) {
  for (uint64_t seed = 0; seed < 50; ++seed) {
    Dice dice(seed);
    DeliveryState state;
    std::vector<int> model(101, -1);  // 0: done
    const auto value_of = [](const DeliveryRange& one) {
      return 10 * static_cast<int>(one.status) + one.deliveries;
    };
    for (size_t step = 0, start = 0; step < 100; ++step) {
      const DeliveryRange range = random_delivery_range(dice);
      state.assign(range);
      for (size_t at = range.begin.value; at < range.end.value; ++at) model[at] = value_of(range);
      start = 0;
      while (model[start] == 0) ++start;

      size_t runs = 0;
      for (size_t at = start; at < model.size(); ++at) {
        const DeliveryRange* found = state.find({at});
        ASSERT_EQ(found ? value_of(*found) : -1, model[at]) << "seed " << seed;
        runs += found && (at == 0 || model[at] != model[at - 1]) ? 1 : 0;
      }
      ASSERT_EQ(state.start().value, start);
      ASSERT_EQ(state.range_count(), runs);
      ASSERT_EQ(state.done_count(), static_cast<uint64_t>(std::ranges::count(model, 0)));
    }
  }
}

TEST(DeliveryState, AnEntryDecodesWholeOrNotAtAll) {
  for (uint64_t seed = 0; seed < 50; ++seed) {
    Dice dice(seed);
    QueueUpdate update{"q", {dice.next()}, dice.percent(50), {}, dice.next()};
    while (dice.percent(80)) update.ranges.push_back(random_delivery_range(dice));
    if (dice.percent(50)) {
      const Offset at{dice.below(1000)};
      update.extension = QueueUpdate::Extension{
          dice.between(0, 1000),
          dice.below(9),
          3,
          {{4, at}},
          {{at, at.plus(9), 2, 500, 600, dice.percent(50), dice.percent(50)}},
          {{dice.next(), at, at.plus(1), 1}},
          {{{at, at.plus(2)}, dice.percent(50)}}};
    }
    const std::vector<uint8_t> body = encode_queue_updates({update});

    EXPECT_EQ(decode_queue_updates(body).value(), std::vector{update});
    for (size_t size = 1; size < body.size(); ++size)
      EXPECT_FALSE(decode_queue_updates(ByteView(body).first(size)).ok());
  }
}

TEST(DeliveryState, TheFormatIsFixed) {
  const QueueUpdate update{
      "q",   {7}, true,
      {300}, 2,   {{{301}, {304}}, {{304}, {305}, DeliveryRange::Status::kRetry, 3, 9}}};

  EXPECT_EQ(encode_queue_updates({update}),
            (std::vector<uint8_t>{1, 0, 0, 0, 'q', 7, 1, 0xac, 2, 2, 2, 1, 3, 0, 4, 1, 1, 3, 9}));
}

TEST(DeliveryState, TheExtendedFormatIsFixed) {
  const QueueUpdate update{"q",
                           {7},
                           false,
                           {30},
                           2,
                           {{{31}, {32}, DeliveryRange::Status::kRetry, 3, 9, 0, 2, 1}},
                           QueueUpdate::Extension{40,
                                                  5,
                                                  6,
                                                  {{6, {8}}},
                                                  {{{10}, {14}, 3, 50, 57, true}},
                                                  {{0x41, {20}, {22}, 2}},
                                                  {{{{4}, {6}}}},
                                                  {{{4}, 90}}}};

  EXPECT_EQ(encode_queue_updates({update}),
            (std::vector<uint8_t>{1,    0, 0, 0, 'q', 7, 2, 30, 2, 1, 1,  1, 1, 3, 9,  2, 1,
                                  40,   5, 6, 1, 6,   8, 1, 10, 4, 3, 50, 7, 1, 1, 20, 2, 2,
                                  0x41, 0, 0, 0, 0,   0, 0, 0,  1, 4, 2,  1, 1, 4, 90}));
}

TEST(DeliveryState, ThePagedFormatIsFixed) {
  using enum DeliveryRange::Status;
  QueueUpdate update{
      "q",
      {7},
      true,
      {30},
      0,
      {{.begin = {31}, .end = {32}, .status = kLocked, .deliveries = 1, .member = 2, .key = 3}},
      QueueUpdate::Extension{}};
  update.paging = {{.keys = true}};
  update.paging->pages[kPagedWaiting] = {{{4}, {9}, {12}, 0x0d0c0b0a}};
  update.paging->pages[kPagedDead] = {
      {{1}, {4}, {}, 0, encode_rows({{{{1}, {2}, kRetry}, {{3}, {4}, kRetry}}})}};

  const std::vector<uint8_t> body = encode_queue_updates({update});

  EXPECT_EQ(body, (std::vector<uint8_t>{1,  0,   0,  0,  'q', 7,  19, 30, 0, 0, 0, 0, 0, 0, 0, 0,
                                        0,  0,   1,  // facts last
                                        23, 125, 13, 5,  1,   0,  0,  4,  2, 0, 0, 0, 0, 0, 0, 0,
                                        3,  0,   0,  0,  0,   0,  0,  0,  // the lock
                                        1,  4,   5,  12, 10,  11, 12, 13, 1, 1, 3, 0, 2, 4, 4, 0}));
  EXPECT_EQ(decode_queue_updates(body).value(), std::vector{update});
  for (size_t size = 1; size < body.size(); ++size)
    EXPECT_FALSE(decode_queue_updates(ByteView(body).first(size)).ok());
}

TEST(DeliveryState, AnOlderClusterGetsPagedJobsAsRanges) {
  using enum DeliveryRange::Status;
  DeliveryState state(Offset{9});
  state.is_extended = state.is_paged = true;
  state.waiting.put({.begin = {2},
                     .end = {3},
                     .status = kRetry,
                     .deliveries = 1,
                     .retry_at_ms = 50,
                     .delay_bits = 6,
                     .key = 7});
  state.dead_jobs.put({{4}, {6}, kRetry});
  DeliveryState older = state;

  ASSERT_TRUE(older.end_paging().ok());

  older = import_delivery(export_delivery(older)).value();
  EXPECT_FALSE(older.is_paged);
  EXPECT_EQ(older.ranges(), (std::vector<DeliveryRange>{{{2}, {3}, kRetry, 1, 50}, {{3}, {9}}}));
  EXPECT_EQ(older.dead_jobs.jobs(), 2U);
  EXPECT_EQ(older.progress_digest(), state.progress_digest());
  state.withdrawn.put({{7}, {8}, kRetry});
  EXPECT_EQ(state.end_paging().error().code, Code::kUnsupported);
}

TEST(DeliveryState, AnExportHasNeitherLocksNorAnOrigin) {
  DeliveryState state(Offset{2});
  state.is_extended = true;
  state.origin = {7, true};
  state.assign({{4}, {5}, DeliveryRange::Status::kLocked, 1, 0, 99});
  state.dead_jobs.put({{0}, {1}, DeliveryRange::Status::kRetry});
  EXPECT_EQ(decode_queue_updates(encode_queue_updates({state.whole("q", {})}))->at(0).origin,
            state.origin);

  const DeliveryState copy = import_delivery(export_delivery(state)).value();

  EXPECT_EQ(copy.ranges(),
            (std::vector<DeliveryRange>{{{4}, {5}, DeliveryRange::Status::kRetry, 1, 0, 0, 1}}));
  EXPECT_EQ(copy.dead_jobs.jobs(), 1U);
  EXPECT_EQ(copy.origin, QueueOrigin{});
  EXPECT_EQ(copy.extent(), Offset{5});
  EXPECT_FALSE(import_delivery("").ok());
}

TEST(DeliveryState, AScheduleIsStoredWithItsChanges) {
  DeliveryState state(Offset{200}), stored;
  state.is_extended = true;
  static_cast<ScheduleHead&>(state.schedule) = {7,           8, {3},  {200}, {5},    {1000, {9}},
                                                {2000, {8}}, 4, true, {6},   1 << 20};
  for (const uint64_t offset : {4U, 63U, 64U, 70U, 199U}) state.schedule.behind.insert({offset});
  const auto store = [&](const QueueUpdate& update) {
    stored.apply(decode_queue_updates(encode_queue_updates({update})).value().at(0));
    state.forget_changes();
  };
  store(state.whole("q", {}));
  state.schedule.behind.erase_below({65});
  state.schedule.behind.erase({199});
  state.schedule.begin = {65};
  store(state.changes("q", {}));

  EXPECT_EQ(stored.whole("q", {}), state.whole("q", {}));
  EXPECT_EQ(stored.schedule.behind.count(), 1U);
  EXPECT_TRUE(stored.schedule.behind.contains({70}));
  EXPECT_EQ(stored.first_unfinished(), Offset{65});
}

}  // namespace
}  // namespace strandlog::broker

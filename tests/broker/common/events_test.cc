// Events: what is kept, what is answered, and the bounds of both.
#include "broker/common/events.h"

#include <gtest/gtest.h>

#include "wire/codec.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kSeries = 7;
constexpr EventKind kUnlogged{"not-logged", LogLevel::kDebug, "below the level of the log"};

std::vector<int64_t> times_in(const wire::EventsAnswer& answer) {
  std::vector<int64_t> times;
  for (const wire::Event& event : answer.events) times.push_back(event.time_ms);
  return times;
}

Events three_events() {
  Events told(kSeries);
  for (int64_t time : {10, 20, 30}) told.tell(time, kUnlogged, {});
  return told;
}

TEST(Events, AreKeptWithNameLevelAndFieldsAndCounted) {
  Events told(kSeries);
  told.tell(10, events::kDiskFull, {kv("free_bytes", 5)});
  const wire::Event full{
      10, "warn", "disk-full", std::string(events::kDiskFull.text), {{"free_bytes", "5"}}};
  EXPECT_EQ(told.answer({}).events, std::vector{full});
  EXPECT_EQ(told.counters().at("events_disk_full_total"), 1u);
}

TEST(Events, WhoAsksAgainGetsWhatIsNew) {
  const Events told = three_events();
  EXPECT_EQ(times_in(told.answer({kSeries, 1})), (std::vector<int64_t>{20, 30}));
  EXPECT_TRUE(told.answer({kSeries, 3}).events.empty());
  EXPECT_EQ(told.answer({kSeries, UINT64_MAX}), (wire::EventsAnswer{{}, kSeries, 3, 0, {}}));
}

TEST(Events, WhoKnewAnEarlierProcessGetsAll) {
  EXPECT_EQ(times_in(three_events().answer({kSeries + 1, 2})), (std::vector<int64_t>{10, 20, 30}));
}

TEST(Events, RefusalsOfClientsDoNotPushOutOtherEvents) {
  constexpr int64_t kMany = 20'000;
  constexpr EventKind kRefusal{events::kLoginFailed.name, LogLevel::kDebug, ""};
  Events told = three_events();
  for (int64_t time = 31; time <= kMany; ++time) told.tell(time, kRefusal, {});
  told.tell(kMany + 1, kUnlogged, {});
  const wire::EventsAnswer answer = told.answer({kSeries, 1});
  const std::vector<int64_t> times = times_in(answer);
  EXPECT_EQ(times.front(), 20);
  EXPECT_EQ(times.back(), kMany + 1);
  EXPECT_TRUE(std::is_sorted(times.begin(), times.end()));
  EXPECT_GT(answer.missed, 0u);
  EXPECT_EQ(1 + answer.missed + times.size(), answer.last);
}

TEST(Events, TheOldestGoAndTheRestFitsOneAnswerThatSaysSo) {
  constexpr int64_t kMany = 20'000;
  for (size_t length : {0, 70'000}) {
    Events told(kSeries);
    const std::string why(length, 'x');
    for (int64_t time = 1; time <= kMany; ++time) told.tell(time, kUnlogged, {kv("why", why)});
    wire::Answer sent;
    sent.body = told.answer({kSeries, 5});
    const Bytes frame = wire::encode(sent);
    EXPECT_LE(frame.size(), Events::kMostBytes);
    const auto answer = std::get<wire::EventsAnswer>(wire::decode_answer(frame).value().body);
    ASSERT_GT(answer.missed, 0u);
    EXPECT_EQ(answer.events.front().time_ms, static_cast<int64_t>(5 + answer.missed + 1));
    EXPECT_EQ(answer.events.back().time_ms, kMany);
  }
}

}  // namespace
}  // namespace strandlog::broker

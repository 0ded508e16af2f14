// Acknowledged: what it calls going back on an answer.
#include "tests/sim/acknowledged.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/record_batch.h"

namespace strandlog::sim {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::StartsWith;

/// A producer and a reader with a connection to each process; every batch has one record.
class AcknowledgedTest : public testing::Test {
 protected:
  void produce(uint64_t process, const std::vector<int32_t>& sequences, Offset base,
               const std::vector<Offset>& offsets = {}, uint8_t acks = 2) {
    std::vector<Bytes> frames;
    for (int32_t sequence : sequences) {
      BatchBuilder builder;
      CHECK(builder.add({.value = view_of("v")}).ok());
      frames.push_back(Bytes::copy(*builder.build(Codec::kNone, {7, 0, sequence})));
    }
    const auto count = static_cast<uint32_t>(frames.size());
    const uint64_t id = ask(process, wire::ProduceRequest{acks, {{{}, count}}}, frames);
    answer(process, id, wire::ProduceAnswer{{{{}, std::nullopt, base, 0, offsets}}});
  }
  uint64_t fetch(uint64_t process) { return ask(process, wire::FetchRequest{}, {}); }
  void fetched(uint64_t process, uint64_t id, uint64_t high) {
    wire::FetchAnswer::Item item;
    item.high_watermark = Offset{high};
    answer(process, id, wire::FetchAnswer{{item}});
  }

  Acknowledged seen_;

 private:
  uint64_t ask(uint64_t process, wire::RequestBody body, std::vector<Bytes> frames) {
    wire::Request request;
    request.id = ++last_id_;
    request.body = std::move(body);
    const Message message{{}, std::move(frames)};
    seen_.saw_request({process, ListenerKind::kClient, true, host_, message, 0}, request);
    return request.id;
  }
  void answer(uint64_t process, uint64_t id, wire::AnswerBody body) {
    wire::Answer answer;
    answer.id = id;
    answer.body = std::move(body);
    seen_.saw_answer({process, ListenerKind::kClient, false, host_, {}, process}, answer);
  }

  const std::string host_ = "broker1";
  uint64_t last_id_ = 0;
};

TEST_F(AcknowledgedTest, SeesABatchThatIsGivenAnotherOffset) {
  produce(1, {0, 1}, Offset{10});
  produce(2, {1, 2}, Offset{11}, {Offset{11}, Offset{20}});
  produce(2, {2}, Offset{20});
  produce(2, {0}, wire::kOffsetForgotten);
  EXPECT_THAT(seen_.violations(), IsEmpty());
  EXPECT_EQ(seen_.repeats(), 2u);

  produce(3, {1}, Offset{21});
  EXPECT_THAT(seen_.violations(), ElementsAre(StartsWith("I17: ")));
}

TEST_F(AcknowledgedTest, HoldsNobodyToWhatALeaderAloneHad) {
  produce(1, {0}, Offset{10}, {}, 1);
  fetched(1, fetch(1), 10);
  produce(2, {0}, Offset{12});
  EXPECT_THAT(seen_.violations(), IsEmpty());
}

TEST_F(AcknowledgedTest, SeesAFetchThatLacksWhatItsProcessAcknowledgedBefore) {
  const uint64_t earlier = fetch(1);
  produce(1, {0, 1}, Offset{10});
  fetched(1, earlier, 10);
  fetched(2, fetch(2), 10);
  fetched(1, fetch(1), 12);
  EXPECT_THAT(seen_.violations(), IsEmpty());

  fetched(1, fetch(1), 11);
  EXPECT_THAT(seen_.violations(), ElementsAre(StartsWith("I9: ")));
}

}  // namespace
}  // namespace strandlog::sim

// Trims of logs, from the ends that a majority knows to the starts that leaders tell.
#include "client/admin/log_trim.h"

#include <gtest/gtest.h>

#include <climits>

#include "tests/client/fake_port.h"

namespace strandlog::client {
namespace {

/// Leads "t" with two partitions of 100 records; its files end at 40 and 90. A log begins later
/// when it is asked for the third time.
class TrimmingBroker {
 public:
  TrimmingBroker() {
    port.brokers["a:1"] = [this](const wire::RequestBody& body) { return answer(body); };
  }
  FakePort port;
  int trims = 0;
  std::optional<wire::WireError> refusal;  ///< of the first trim
  uint64_t file_end = 90;                  ///< as its second answer tells it
  int made_anew_at = INT_MAX;              ///< after so many trims another topic has the name

 private:
  wire::AnswerBody answer(const wire::RequestBody& body) {
    if (std::holds_alternative<wire::MetadataRequest>(body)) return metadata();
    if (const auto* list = std::get_if<wire::ListOffsetsRequest>(&body)) {
      wire::ListOffsetsAnswer out;
      for (const auto& item : list->items) {
        out.items.push_back({item.where, {}, {}, Offset{100}});
      }
      return out;
    }
    const auto& request = std::get<wire::TrimRequest>(body);
    wire::TrimAnswer out;
    ++trims;
    for (const auto& item : request.items) {
      uint64_t end = trims == 2 ? file_end : 90;
      uint64_t next = item.before.value >= 90 ? end : item.before.value >= 40 ? 40 : 0;
      bool done = !request.only_plan && (trims >= 3 || end != 90);
      out.items.push_back({item.where, {}, Offset{done ? next : 0}, Offset{next}});
      if (trims == 1) out.items.back().error = refusal;
    }
    return out;
  }
  wire::AnswerBody metadata() const {
    wire::MetadataAnswer out;
    out.brokers.push_back({{BrokerId{1}, {}, "a:1", ""}, true});
    auto& topic = out.topics.emplace_back();
    topic.name = "t";
    topic.id = trims < made_anew_at ? TopicId{{1}} : TopicId{{2}};
    for (uint32_t p : {0, 1}) {
      topic.partitions.push_back({p, GroupId{{5}}, true, BrokerId{1}, Term{1}, {}});
    }
    return out;
  }
};

TEST(LogTrim, AsksUntilEveryLogBeginsThere) {
  TrimmingBroker broker;
  auto logs = trim_logs(broker.port, {{{"t", 0}, 95}, {{"t", 1}, 50}}, false, 5000);
  ASSERT_TRUE(logs.ok()) << logs.error().text;
  EXPECT_EQ(broker.trims, 3);
  EXPECT_EQ(logs->at({"t", 0}).next_start, 90);
  EXPECT_EQ(logs->at({"t", 1}).start, 0);
  EXPECT_EQ(logs->at({"t", 1}).next_start, 40);
}

TEST(LogTrim, APlanIsAskedForOnce) {
  TrimmingBroker broker;
  auto logs = trim_logs(broker.port, {{{"t", 0}, 95}}, true, 5000);
  ASSERT_TRUE(logs.ok()) << logs.error().text;
  EXPECT_EQ(broker.trims, 1);
  EXPECT_EQ(logs->at({"t", 0}).next_start, 90);
}

TEST(LogTrim, NothingGoesWhenOneOffsetIsAboveItsEnd) {
  TrimmingBroker broker;
  auto logs = trim_logs(broker.port, {{{"t", 0}, 95}, {{"t", 1}, 101}}, false, 5000);
  ASSERT_FALSE(logs.ok());
  EXPECT_EQ(logs.error().code, Code::kOutOfRange);
  EXPECT_EQ(broker.trims, 0);
}

TEST(LogTrim, GoesOnAfterAnElection) {
  TrimmingBroker broker;
  broker.refusal = wire::WireError{strandlog::Code::kNoLeader, "", {}, ""};
  EXPECT_TRUE(trim_logs(broker.port, {{{"t", 0}, 95}}, false, 5000).ok());
}

TEST(LogTrim, LeavesATopicAloneThatHasTakenTheNameMeanwhile) {
  TrimmingBroker broker;
  broker.made_anew_at = 1;
  auto logs = trim_logs(broker.port, {{{"t", 0}, 95}}, false, 5000);
  ASSERT_FALSE(logs.ok());
  EXPECT_EQ(logs.error().code, Code::kNotFound);
  EXPECT_EQ(broker.trims, 1);
}

TEST(LogTrim, IsDoneWhereTheFilesOfAnotherLeaderEndEarlier) {
  TrimmingBroker broker;
  broker.file_end = 70;
  auto logs = trim_logs(broker.port, {{{"t", 0}, 95}}, false, 5000);
  ASSERT_TRUE(logs.ok()) << logs.error().text;
  EXPECT_EQ(logs->at({"t", 0}).next_start, 70);
  EXPECT_EQ(broker.trims, 2);
}

}  // namespace
}  // namespace strandlog::client

// What is sent again, whatever happened meanwhile: it is there once, and has its first offset.
#include <gtest/gtest.h>

#include "client/admin/log_trim.h"
#include "tests/sim/story.h"
#include "wire/codec.h"

namespace strandlog::sim {
namespace {

using Violations = std::vector<std::string>;
using store::ProducerTable;

const Place kOrders{"t", 0};
constexpr int kMostAttempts = 50;

/// Produces to partition 0 by the requests of the story's client: batches of one record, each as
/// often as a story wants.
class ByHand {
 public:
  explicit ByHand(Story& story) : story_(story), port_(story.cluster.schedule(), story.client) {
    auto reply = port_.ask_any(wire::ProducerIdRequest{}, 5'000, 1'000);
    const auto* given = std::get_if<wire::ProducerIdAnswer>(&reply.answer.body);
    story.expect(given, "nobody gives it a number");
    if (given) id_ = given->id;
  }
  /// The batch that has this place in its sequence, always the same bytes. Its offset, or why not.
  Result<uint64_t> send(int32_t sequence) {
    const std::string value = "by-hand-" + std::to_string(id_) + "-" + std::to_string(epoch_) +
                              "-" + std::to_string(sequence);
    if (!sent_.contains(sequence)) sent_[sequence] = &note(value);
    auto offset = produce({batch(value, {id_, epoch_, sequence})});
    if (offset.ok()) acknowledge(*sent_[sequence], *offset);
    return offset;
  }
  void begin_epoch() {
    ++epoch_;
    sent_.clear();
  }
  /// Another batch under the same number is refused with this.
  bool is_refused(int16_t epoch, int32_t sequence, const std::string& value, Code code) {
    const auto offset = produce({batch(value, {id_, epoch, sequence})});
    return !offset.ok() && offset.error().code == code;
  }
  /// So many of nobody in particular, each an entry.
  void send_unnumbered(size_t count) {
    std::vector<Bytes> batches;
    std::vector<Sent*> sent;
    for (size_t i = 0; i < count; ++i) {
      const std::string value = "unnumbered-" + std::to_string(unnumbered_++);
      sent.push_back(&note(value));
      batches.push_back(batch(value, {}));
    }
    const auto first = produce(batches);
    story_.expect(first.ok(), "what has no number is not taken");
    for (size_t i = 0; first.ok() && i < count; ++i) acknowledge(*sent[i], *first + i);
  }

 private:
  static Bytes batch(const std::string& value, const ProducerStamp& stamp) {
    BatchBuilder builder;
    CHECK(builder.add({.value = view_of(value)}).ok());
    return Bytes::copy(*builder.build(Codec::kNone, stamp));
  }
  // Of a client that the history does not know otherwise, so that no copy is excused.
  Sent& note(const std::string& value) {
    Sent& sent = story_.cluster.history().sent.emplace_back();
    sent.client = 99;
    sent.where = kOrders;
    sent.value = value + "+0";  // as what is read is called there
    sent.invoked = story_.cluster.schedule().now();
    return sent;
  }
  void acknowledge(Sent& sent, uint64_t offset) {
    if (sent.outcome == Sent::Outcome::kAcked) return;
    sent.outcome = Sent::Outcome::kAcked;
    sent.completed = story_.cluster.schedule().now();
    sent.offset = static_cast<int64_t>(offset);
  }
  /// As one item, until it is taken or will never be. The offset of the first.
  Result<uint64_t> produce(const std::vector<Bytes>& batches) {
    Error why{Code::kTimeout, "nobody answers"};
    for (int i = 0; i < kMostAttempts; ++i) {
      auto answer = ask(batches);
      if (answer && !answer->error) return answer->base_offset.value;
      if (answer) why = {answer->error->code, answer->error->text};
      if (answer && !is_retriable(why.code)) return why;
      story_.wait_ms(100);
    }
    return why;
  }
  std::optional<wire::ProduceAnswer::Item> ask(const std::vector<Bytes>& batches) {
    client::Outgoing outgoing;
    const size_t leader = story_.leader(kOrders.partition);
    if (leader == 0) return std::nullopt;
    outgoing.address = story_.cluster.broker(leader).config().listen;
    wire::ProduceRequest request;
    const wire::TopicPartition where{story_.replica(leader, kOrders.partition).spec.topic, 0};
    request.items.push_back({where, static_cast<uint32_t>(batches.size()), ++attempts_});
    outgoing.body = std::move(request);
    outgoing.blobs = batches;
    outgoing.deadline = story_.client.now().plus_ms(5'000);
    std::optional<client::Reply> reply;
    story_.client.core().requests().send(story_.client.now(), std::move(outgoing),
                                         [&](client::Reply got) { reply = std::move(got); });
    story_.client.wake();
    while (!reply) story_.wait_ms(1);
    const auto* answer = std::get_if<wire::ProduceAnswer>(&reply->answer.body);
    if (reply->failure || !answer || answer->items.empty()) return std::nullopt;
    return answer->items.front();
  }

  Story& story_;
  SimPort port_;
  int64_t id_ = 0;
  int16_t epoch_ = 0;
  uint32_t attempts_ = 0;
  uint64_t unnumbered_ = 0;
  std::map<int32_t, Sent*> sent_;
};

// ------------------------------------------------------------------------- what happens meanwhile

void another_one_leads(Story& story) {
  const size_t was = story.leader(0);
  story.kill(was);
  story.expect_soon([&] { return story.leader_now(0) != was && story.leader_now(0) != 0; },
                    "nobody follows a killed leader");
}

void all_are_started_again(Story& story) {
  for (size_t broker : {1, 2, 3}) story.kill(broker);
  for (size_t broker : {1, 2, 3}) story.start(broker);
}

void the_log_begins_behind_it(Story& story) {
  story.send(0, 40);
  auto trimmed = client::trim_logs(story.cluster.port(), {{kOrders, 30}}, false, 30'000);
  story.expect(trimmed.ok() && trimmed->at(kOrders).next_start > 3, "the log begins where it did");
}

void a_new_disk_leads(Story& story) {
  const size_t broker = story.followers(0).first;
  story.cluster.broker(broker).wipe();
  story.start(broker);
  story.cluster.expect_redundancy();
  story.make_leader(broker, 0);
}

using Happens = std::function<void(Story&)>;

Violations it_is_sent_again_after(const std::vector<Happens>& all) {
  Story story;
  ByHand producer(story);
  story.send(0, 3);
  const auto first = producer.send(0);
  story.expect(first.ok() && *first == 3, "it is not taken");
  story.send(0, 3);
  for (const Happens& happens : all) {
    happens(story);
    const auto again = producer.send(0);
    story.expect(again.ok() && *again == 3,
                 again.ok() ? "I2: it has offset " + std::to_string(*again) + " now"
                            : "I2: it is refused: " + again.error().text);
  }
  story.expect(producer.send(1).ok(), "what follows it is not taken");
  return story.end();
}

TEST(SentAgain, HasItsFirstOffsetFromTheNextLeader) {
  tell([] { return it_is_sent_again_after({another_one_leads}); }, Mutant::kProducersOnLeaderOnly);
}

TEST(SentAgain, HasItsFirstOffsetWhenAllBrokersWereStartedAgain) {
  tell([] { return it_is_sent_again_after({all_are_started_again}); });
}

TEST(SentAgain, HasItsFirstOffsetFromALeaderThatLostItsDisk) {
  tell([] { return it_is_sent_again_after({a_new_disk_leads}); });
}

// The new disk is given the log from its start on, which is behind the record by then.
TEST(SentAgain, HasItsFirstOffsetWhenTheRecordItselfIsTrimmed) {
  tell([] { return it_is_sent_again_after({the_log_begins_behind_it, a_new_disk_leads}); });
}

// Row C1 of the fault catalogue: a majority has the four that may be in flight, no answer has come,
// and the fifth waits behind them.
Violations all_are_under_way_when_the_leader_dies() {
  Story story;
  story.send(0, 1);
  const size_t leader = story.leader(0);
  const std::string host = story.cluster.broker(leader).host();
  const Index before = story.replica(leader, 0).last;
  story.cluster.network().cut(host, story.client.host());
  for (int i = 0; i < 5; ++i) {  // a full batch waits for no answer
    story.expect(story.client.produce(kOrders, 2, client::ProducerConfig{}.batch_size),
                 "it is full");
    story.wait_ms(50);
  }
  story.expect(story.replica(leader, 0).durable == before.plus(4), "the leader has not four");
  story.expect(story.client.open_sends() == 5, "some were answered");
  story.kill(leader);
  story.send(0, 3);
  story.expect(story.cluster.watch().acknowledged().repeats() == 4, "not all four were known");
  return story.end();
}

TEST(SentAgain, AllThatWereUnderWayWhenTheLeaderDiedKeepTheirOffsetsAndOrder) {
  tell(all_are_under_way_when_the_leader_dies, Mutant::kProducersOnLeaderOnly);
}

// ------------------------------------------------------------------------------ who is forgotten

// A day passes on all walls, and many others write meanwhile; who has a number, too, makes logs
// look for those that are gone.
void forget_producers(Story& story, ByHand& others) {
  int64_t ms = ProducerTable::kForgottenMs + 60'000;
  for (auto& broker : story.cluster.brokers()) broker->set_wall_offset(ms);
  for (uint64_t left = ProducerTable::kForgottenEntries; left > 0; left -= 500) {
    others.send_unnumbered(500);
  }
  story.expect(ByHand(story).send(0).ok(), "another one is not taken");
}

/// The epochs that clients give their batches from now on.
void watch_epochs(Story& story, std::set<int16_t>& epochs) {
  story.cluster.network().set_tap([&](const Sighting& sighting) {
    story.cluster.watch().saw(sighting);
    if (sighting.kind != ListenerKind::kClient || !sighting.to_server) return;
    auto request = wire::decode_request(sighting.message.control);
    if (!request.ok() || !std::holds_alternative<wire::ProduceRequest>(request->body)) return;
    for (const Bytes& blob : frames_of(sighting, *request)) {
      if (auto batch = store::producer_batch_of(blob)) epochs.insert(batch->epoch);
    }
  });
}

Violations a_producer_is_forgotten() {
  std::set<int16_t> epochs;
  Story story;
  story.send(0, 1);
  story.send(1, 1);
  ByHand by_hand(story);
  story.expect(by_hand.send(0).ok() && by_hand.send(1).ok(), "they are not taken");
  forget_producers(story, by_hand);

  const auto again = by_hand.send(1);
  story.expect(!again.ok() && again.error().code == Code::kUnknownProducer,
               "a leader that has forgotten a producer does not say so");

  watch_epochs(story, epochs);
  story.send(0, 2);
  story.expect(epochs == std::set<int16_t>{0, 1}, "it does not begin anew where it is forgotten");
  epochs.clear();
  story.send(1, 2);
  story.expect(epochs == std::set<int16_t>{0}, "it begins anew where it is known");
  return story.end();
}

TEST(SentAgain, WhoIsForgottenHearsItAndBeginsAnewInThatPartitionAlone) {
  tell(a_producer_is_forgotten);
}

// A place left out; another process with the same number; one that was given up for a later epoch.
Violations a_sequence_is_broken() {
  Story story;
  ByHand producer(story);
  story.expect(producer.send(0).ok() && producer.send(1).ok(), "they are not taken");
  story.expect(producer.is_refused(0, 1, "another's", Code::kFenced), "two have one number");
  for (const Happens& happens : {Happens(another_one_leads), Happens(all_are_started_again)}) {
    story.expect(producer.is_refused(0, 3, "behind", Code::kOutOfSequence), "a gap is taken");
    happens(story);
  }
  producer.begin_epoch();
  story.expect(producer.send(0).ok(), "a later epoch is refused");
  another_one_leads(story);
  story.expect(producer.is_refused(0, 2, "earlier", Code::kFenced), "an earlier epoch is taken");
  return story.end();
}

TEST(SentAgain, NothingIsTakenBehindAGapOrOfAnotherWithTheSameNumber) {
  tell(a_sequence_is_broken);
}

// Two of three brokers are down, and with them the catalog's majority.
TEST(NewProducers, NeedNoLeaderOfTheCatalog) {
  tell([] {
    Story story;
    story.cluster.create_topic("alone", {3, 1});
    story.wait_ms(2'000);
    for (size_t broker : {2, 3}) story.kill(broker);
    story.wait_ms(3'000);
    SimClient& fresh = story.cluster.add_client({});
    for (int partition = 0; partition < 3; ++partition) fresh.produce({"alone", partition}, 3, 100);
    story.expect_soon([&] { return fresh.open_sends() == 2; }, "it cannot begin");
    for (size_t broker : {2, 3}) story.start(broker);
    story.expect_soon([&] { return fresh.open_sends() == 0; }, "the others do not come");
    return story.end();
  });
}

}  // namespace
}  // namespace strandlog::sim

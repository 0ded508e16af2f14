// bench latency: how long a record takes from send() of one client to poll() of another.
#include <algorithm>
#include <atomic>
#include <cstring>
#include <thread>

#include "strandlog/consumer.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/records/deliveries.h"
#include "tools/cli/records/payload.h"

namespace strandlog::tools {
namespace {

using Clock = std::chrono::steady_clock;
using client::milliseconds;

constexpr milliseconds kSettling{1000};
constexpr milliseconds kLastOnesWait{5000};  // for the last ones
constexpr size_t kStampBytes = sizeof(Clock::rep);

/// Reads what the producer sends, on a thread of its own; each record begins with its time.
class Reader {
 public:
  Reader(client::Consumer consumer, Clock::time_point begin)
      : consumer_(std::move(consumer)), begin_(begin), thread_([this] { run(); }) {}
  struct Seen {
    uint64_t records = 0;
    Histogram latency_us;  ///< without the warm-up
  };
  /// Once so many have come, or patience is over.
  Result<Seen> end(uint64_t sent) {
    wanted_.store(sent);
    thread_.join();
    if (failure_) return lifted(*failure_);
    return seen_;
  }

 private:
  void run() {
    std::optional<Clock::time_point> latest;
    while (!interrupted() && seen_.records < wanted_.load() &&
           (!latest || Clock::now() < *latest)) {
      if (!latest && wanted_.load() != kNotKnown) latest = Clock::now() + kLastOnesWait;
      auto polled = consumer_.poll(1000, milliseconds{100});
      if (!polled.ok() && polled.error().code == client::Code::kInterrupted) return;
      if (!polled.ok()) return (void)(failure_ = polled.error());
      const auto now = Clock::now();
      for (const auto& record : polled.value().records) take(record, now);
    }
  }
  void take(const client::ConsumedRecord& record, Clock::time_point now) {
    Clock::rep stamp = 0;
    if (!record.value || record.value->size() < kStampBytes) return;
    std::memcpy(&stamp, record.value->data(), kStampBytes);
    const Clock::time_point sent{Clock::duration(stamp)};
    if (sent < begin_ || sent > now) return;  // another producer's
    ++seen_.records;
    if (sent < begin_ + kSettling) return;
    const auto us = std::chrono::duration_cast<std::chrono::microseconds>(now - sent).count();
    seen_.latency_us.add(static_cast<uint64_t>(us));
  }

  static constexpr uint64_t kNotKnown = UINT64_MAX;
  client::Consumer consumer_;
  Clock::time_point begin_;
  Seen seen_;
  std::optional<client::Error> failure_;
  std::atomic<uint64_t> wanted_{kNotKnown};
  std::thread thread_;  // last: it uses the others
};

/// One record whenever its turn comes. Who is late catches up, and the time it was late counts.
Result<uint64_t> send_steadily(client::Producer& producer, Deliveries& deliveries,
                               const OptionValues& values, Clock::time_point begin,
                               Clock::time_point end) {
  Payload payload(Payload::Kind::kText, values.bytes("size"));
  const auto every = std::chrono::duration_cast<Clock::duration>(
      std::chrono::duration<double>(1.0 / static_cast<double>(values.integer("rate"))));
  uint64_t sent = 0;
  bool is_warm = false;
  for (auto due = begin; due < end && !interrupted(); due += every) {
    std::this_thread::sleep_until(due);
    if (!is_warm && due >= begin + kSettling) {
      deliveries.forget_latencies();
      is_warm = true;
    }
    client::Record record;
    record.topic = values.text("topic");
    record.value = payload.next();
    const Clock::rep stamp = due.time_since_epoch().count();
    std::memcpy(record.value->data(), &stamp, kStampBytes);
    const auto accepted = producer.send(std::move(record), deliveries.timed().callback);
    if (!accepted.ok() && accepted.error().code == client::Code::kInterrupted) break;
    if (!accepted.ok()) return lifted(accepted.error());
    ++sent;
  }
  return sent;
}

Result<client::Consumer> reader_from_the_end(client::Client& client,
                                             const client::TopicSummary& topic) {
  ASSIGN(auto consumer, lift(client.consumer({})));
  std::vector<client::TopicPartition> partitions;
  for (uint32_t i = 0; i < topic.partitions; ++i) {
    partitions.push_back({topic.name, static_cast<int32_t>(i)});
  }
  ASSIGN(const auto ends, lift(consumer.ends(partitions)));
  std::map<client::TopicPartition, client::Position> positions;
  for (const auto& [where, range] : ends) positions[where] = client::Position::at(range.end);
  TRY(lift(consumer.assign(positions)));
  return consumer;
}

Result<Exit> bench_latency(Invocation& invocation) {
  const auto& values = invocation.values;
  ASSIGN(auto sender, invocation.connect());
  ASSIGN(auto receiver, invocation.connect());
  const OnInterrupt on_interrupt([&] {
    sender.interrupt();
    receiver.interrupt();
  });
  auto admin = sender.admin();
  ASSIGN(const auto topic, find_topic(invocation, admin, values.text("topic")));
  ASSIGN(auto consumer, reader_from_the_end(receiver, topic));
  Deliveries deliveries;
  ASSIGN(auto producer, lift(sender.producer({})));
  const auto begin = Clock::now();
  Reader reader(std::move(consumer), begin);
  const auto sent = send_steadily(producer, deliveries, values, begin,
                                  begin + kSettling + values.duration("duration"));
  const auto closed = producer.close(interrupted() ? milliseconds{500} : kLastOnesWait);
  const uint64_t failed = closed.ok() ? closed.value().failed : 0;
  ASSIGN(const auto seen, reader.end(sent.ok() ? *sent - failed : 0));
  if (!sent.ok()) return sent.error();
  const uint64_t missing = *sent - std::min(*sent, failed + seen.records);
  const Histogram& latency = seen.latency_us;
  const auto acked = deliveries.latency_us();
  const Json figures = {{"p50_us", latency.quantile(0.5)},
                        {"p99_us", latency.quantile(0.99)},
                        {"p999_us", latency.quantile(0.999)},
                        {"max_us", latency.max()},
                        {"acked_p50_us", acked.quantile(0.5)},
                        {"acked_p99_us", acked.quantile(0.99)},
                        {"records", latency.count()},
                        {"failed", failed},
                        {"missing", missing}};
  auto ms = [](uint64_t us) { return fixed(static_cast<double>(us) / 1000, 2) + " ms"; };
  invocation.print({.document = figures,
                    .table = "p50 " + ms(latency.quantile(0.5)) + ", p99 " +
                             ms(latency.quantile(0.99)) + ", max " + ms(latency.max()) +
                             "; acknowledged after " + ms(acked.quantile(0.5)) + " and " +
                             ms(acked.quantile(0.99)) + ", " + std::to_string(failed) +
                             " failed, " + std::to_string(missing) + " not received\n",
                    .names = {topic.name}});
  if (interrupted()) return Exit::kInterrupted;
  return failed + missing > 0 ? Exit::kPartial : Exit::kDone;
}

}  // namespace

Command bench_latency_command() {
  return {
      .path = "bench latency",
      .summary =
          "measure end-to-end latency: produce at a steady rate and consume in the same process",
      .options = {{.name = "topic",
                   .flag = 't',
                   .fallback = "bench",
                   .help = "an existing topic with no other producers"},
                  {.name = "rate",
                   .type = OptionType::kInteger,
                   .fallback = "10000",
                   .min = 1,
                   .max = 1'000'000,
                   .help = "records per second"},
                  {.name = "size",
                   .type = OptionType::kBytes,
                   .fallback = "100",
                   .min = kStampBytes,
                   .max = 1 << 20,
                   .help = "size of each record's value"},
                  {.name = "duration",
                   .type = OptionType::kDuration,
                   .unit = "s",
                   .fallback = "5s",
                   .min = 1,
                   .max = 86400000,
                   .help = "how long to measure, after 1 s of warm-up"}},
      .examples = {"strandlog bench latency -t bench --rate 10000"},
      .json = R"({"p50_us","p99_us","p999_us","max_us","acked_p50_us","acked_p99_us",)"
              R"("records","failed","missing"})",
      .exits = asking({{Exit::kNotFound, "no such topic"},
                       {Exit::kPartial, "some records failed or were not received in time"}}),
      .handler = bench_latency};
}

}  // namespace strandlog::tools

#include "tools/cli/records/following.h"

#include <chrono>
#include <future>
#include <span>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/records/misses.h"

namespace strandlog::tools {
namespace {

constexpr size_t kReadAtOnce = 5000;
constexpr client::milliseconds kReadWait{200};
constexpr client::milliseconds kLookEvery{5000};

/// A read that ends with `taken` has not missed what lies after those.
void drop_later_gaps(std::span<const client::ConsumedRecord> taken,
                     std::vector<client::ConsumerEvent>& events) {
  Offsets last;
  for (const client::ConsumedRecord& record : taken) last[record.where] = record.offset;
  std::erase_if(events, [&](const auto& event) {
    return event.kind == client::ConsumerEvent::Kind::kGap && event.offset >= last[event.where];
  });
}

/// Adds a topic's new partitions to a consumer. It asks on another thread, because a paused broker
/// may take long to respond while the records of the others keep coming.
class GrowthWatch {
 public:
  GrowthWatch(client::Client& client, client::Consumer& consumer, std::string topic)
      : client_(client), consumer_(consumer), topic_(std::move(topic)) {}
  ~GrowthWatch() {
    if (look_.valid()) client_.interrupt();  // nobody waits for it
  }
  GrowthWatch(const GrowthWatch&) = delete;
  GrowthWatch& operator=(const GrowthWatch&) = delete;

  void look() {
    if (const auto now = std::chrono::steady_clock::now(); now >= looks_at_ && !look_.valid()) {
      looks_at_ = now + kLookEvery;
      look_ = std::async(std::launch::async, [this]() -> uint32_t {
        const auto topic = client_.admin().find_topic(topic_);
        return topic.ok() ? topic->partitions : 0;
      });
    }
    if (look_.valid() && look_.wait_for(client::milliseconds{0}) == std::future_status::ready)
      read_new(look_.get());
  }

 private:
  // All records of a new partition are new, wherever the others began. A failure is tried again.
  void read_new(uint32_t partitions) {
    std::map<client::TopicPartition, client::Position> positions;
    for (const auto& where : consumer_.assignment()) {
      const auto position = consumer_.position(where);
      if (!position.ok()) return;
      positions[where] = client::Position::at(*position);
    }
    if (partitions <= positions.size()) return;
    for (uint32_t partition = 0; partition < partitions; ++partition)
      positions.try_emplace({topic_, static_cast<int32_t>(partition)}, client::Position::at(0));
    (void)consumer_.assign(positions);
  }

  client::Client& client_;
  client::Consumer& consumer_;
  const std::string topic_;
  std::chrono::steady_clock::time_point looks_at_ = std::chrono::steady_clock::now() + kLookEvery;
  std::future<uint32_t> look_;
};

}  // namespace

Result<Exit> follow_topic(Invocation& invocation, client::Client& client,
                          client::Consumer& consumer, const Following& following, RecordView view) {
  TRY(lift(consumer.assign(following.from)));
  GrowthWatch growth(client, consumer, following.from.begin()->first.topic);
  Misses misses(invocation);
  const uint64_t most = following.count.value_or(UINT64_MAX);
  uint64_t written = 0;
  const auto read = [&]() -> Result<void> {
    for (client::milliseconds wait{0};
         written < most && !interrupted() && !invocation.out->stopped();) {
      if (following.grows) growth.look();
      ASSIGN(auto polled, poll(consumer, kReadAtOnce, wait));
      auto unread = polled.records.begin();
      for (; unread != polled.records.end() && written < most; ++unread) {
        if (!following.times.contains(unread->timestamp_ms)) continue;
        if (const auto decoded = view.select(invocation, *unread))
          view.write(invocation, *unread, *decoded, written++ == 0);
      }
      if (written >= most) drop_later_gaps({polled.records.begin(), unread}, polled.events);
      for (const auto& event : polled.events) TRY(misses.take(event));
      wait = polled.records.empty() ? kReadWait : client::milliseconds{0};
      if (!polled.records.empty()) continue;
      invocation.out->flush();
      invocation.out->look();
    }
    return {};
  }();
  end_records(invocation, written > 0);
  invocation.out->flush();
  if (!read.ok()) return read.error();
  return interrupted() ? Exit::kInterrupted : view.exit_code(misses.worst());
}

}  // namespace strandlog::tools

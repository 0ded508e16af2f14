// Loads on a topic with an index of keys, through the public library.
//   key_load SERVERS TOPIC counter TIMES           adds 1 to the key "counter", so many times
//   key_load SERVERS TOPIC fill FIRST END          writes a small record for each of these keys
//   key_load SERVERS TOPIC conditions|ids|lookups IN_FLIGHT SECONDS KEYS
// The others print their operations per second, the p99 in ms, and their number.
#include <algorithm>
#include <atomic>
#include <cstdio>
#include <random>
#include <thread>

#include "strandlog/keys.h"

using namespace strandlog::client;

namespace {

using Clock = std::chrono::steady_clock;

std::string key_of(uint64_t number) { return "key-" + std::to_string(number); }

double seconds_since(Clock::time_point began) {
  return std::chrono::duration<double>(Clock::now() - began).count();
}

// After a timeout the append may be stored, so it is repeated with its ID until the result is
// known.
void count_up(Producer& producer, KeyReader& keys, const std::string& topic, int times) {
  const std::string process = std::to_string(std::random_device()());
  for (int added = 0; added < times;) {
    const auto last = keys.get(topic, "counter");
    if (!last.ok() && last.error().retry == Retry::kSafe) continue;
    const std::optional<ConsumedRecord>& record = *last;
    const int64_t value = record ? std::stoll(record->value.value()) : 0;
    const Record next{.topic = topic,
                      .key = "counter",
                      .value = std::to_string(value + 1),
                      .id = process + "/" + std::to_string(added)};
    for (;;) {
      const auto ack = producer.send_if_sync(record ? record->offset : kNoRecord, {next});
      if (!ack.ok() && ack.error().retry == Retry::kSafe) continue;
      if (!ack.ok() && ack.error().code == Code::kConditionFailed) break;
      added += ack.value().offset >= 0 ? 1 : 0;
      break;
    }
  }
}

void fill(Producer& producer, const std::string& topic, uint64_t first, uint64_t end) {
  const auto began = Clock::now();
  std::mt19937_64 random(first);
  for (uint64_t number = first; number < end; ++number) {
    std::string value = "{\"amount\":" + std::to_string(random()) + ",\"reference\":\"" +
                        std::to_string(random()) + "\",\"state\":\"paid\"}";
    producer.send({topic, {}, key_of(number), std::move(value)}).value();
  }
  if (producer.close(milliseconds(120'000)).value().failed > 0) std::abort();
  const auto count = static_cast<double>(end - first);
  std::printf("%f 0 %f\n", count / seconds_since(began), count);
}

/// Each of its chains begins an operation when its last one has completed.
class Load {
 public:
  Load(Producer& producer, KeyReader& keys, std::string topic, std::string kind, uint64_t key_count)
      : producer_(producer),
        keys_(keys),
        topic_(std::move(topic)),
        kind_(std::move(kind)),
        key_count_(key_count) {}

  void run(uint64_t chains, int seconds) {
    running_ = chains;
    for (uint64_t chain = 0; chain < chains; ++chain) begin(chain, kNoRecord);
    std::this_thread::sleep_for(std::chrono::seconds(1));
    is_measured_ = true;
    const auto began = Clock::now();
    std::this_thread::sleep_for(std::chrono::seconds(seconds));
    is_over_ = true;
    const double elapsed = seconds_since(began);
    while (running_ > 0) std::this_thread::sleep_for(milliseconds(10));
    std::ranges::sort(times_);
    std::printf("%f %f %llu\n", static_cast<double>(times_.size()) / elapsed,
                1000 * times_.at(times_.size() * 99 / 100), static_cast<unsigned long long>(next_));
  }

 private:
  void begin(uint64_t chain, int64_t offset) {
    const auto done = [this, chain, began = Clock::now()](int64_t next_offset) {
      if (is_over_) {
        --running_;
        return;
      }
      if (is_measured_) times_.push_back(seconds_since(began));
      begin(chain, next_offset);
    };
    const uint64_t number = next_++;
    const auto on_ack = [done](const Result<Ack>& ack) { done(ack->offset); };
    if (kind_ == "lookups") {
      constexpr uint64_t kStride = 2'654'435'761;
      keys_
          .get(topic_, key_of(number * kStride % key_count_),
               [done](const auto& found) { done(found->value().offset); })
          .value();
    } else if (kind_ == "ids") {
      producer_
          .try_send({.topic = topic_,
                     .key = key_of(chain),
                     .value = value_,
                     .id = "id-" + std::to_string(number)},
                    on_ack)
          .value();
    } else {
      producer_.try_send_if(offset, {{topic_, {}, key_of(chain), value_}}, on_ack).value();
    }
  }

  Producer& producer_;
  KeyReader& keys_;
  const std::string topic_, kind_, value_ = std::string(80, 'x');
  const uint64_t key_count_;
  std::atomic<uint64_t> next_ = 0, running_ = 0;
  std::atomic<bool> is_measured_ = false, is_over_ = false;
  std::vector<double> times_;  ///< of the library's thread, until no chain runs
};

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv + 1, argv + argc);
  ClientConfig config;
  set(config, "bootstrap.servers", words.at(0)).value();
  Client client = Client::connect(config).value();
  Producer producer = client.producer({}).value();
  KeyReader keys = client.key_reader().value();
  if (words.at(2) == "counter") {
    count_up(producer, keys, words[1], std::stoi(words.at(3)));
  } else if (words[2] == "fill") {
    fill(producer, words[1], std::stoull(words.at(3)), std::stoull(words.at(4)));
  } else {
    Load(producer, keys, words[1], words[2], std::stoull(words.at(5)))
        .run(std::stoull(words[3]), std::stoi(words[4]));
  }
}

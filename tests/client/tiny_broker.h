// A broker of a few lines in the same process, for the public classes over the real thread and
// transport.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/system_env.h"
#include "strandlog/client.h"
#include "tests/client/entries.h"
#include "tests/client/tiny_coordinator.h"
#include "wire/codec.h"
#include "wire/zmq_transport.h"

namespace strandlog::client {

inline const GroupId kGroup{{5}};

/// One broker that has any topic it is asked for, and keeps the entries of "t", partition 0, in a
/// list. All other partitions are empty.
class TinyBroker {
 public:
  TinyBroker() {
    CHECK(transport_.listen(ListenerKind::kClient, "127.0.0.1:0").ok());
    address = "127.0.0.1:" + std::to_string(transport_.bound_port(ListenerKind::kClient));
    thread_ = std::thread([this] { work(); });
  }
  ~TinyBroker() {
    stopping_.store(true);
    transport_.wake();
    thread_.join();
  }
  std::string address;
  std::atomic<bool> mute{false};          ///< answers nothing
  std::atomic<bool> mute_produce{false};  ///< takes records and does not answer
  std::atomic<bool> has_no_topic{false};  ///< any more
  std::atomic<uint8_t> recreations{0};    ///< "t" has other ids; nothing can be read there
  std::atomic<uint32_t> partitions{1};
  std::atomic<int> metadata_requests{0};
  std::atomic<uint64_t> start{0};          ///< of "t", partition 0: what is below has expired
  std::atomic<uint64_t> end_of_others{0};  ///< as they are listed; nothing can be read there
  TinyCoordinator groups;

 private:
  struct Asked {
    LinkId link;
    wire::Request request;
    std::vector<Bytes> blobs;
    Time since;
    bool is_late(Time now, uint32_t wait_ms) const { return now >= since.plus_ms(wait_ms); }
  };

  void work() {
    std::vector<NetEvent> events;
    while (!stopping_.load()) {
      transport_.wait(10'000, {});  // groups may have news
      events.clear();
      transport_.poll(events);
      for (NetEvent& event : events) {
        if (event.kind != NetEvent::Kind::kMessage) continue;
        auto request = wire::decode_request(event.message.control);
        CHECK(request.ok());
        asked_.push_back(
            {event.link, std::move(*request), std::move(event.message.blobs), clock_.now()});
      }
      std::erase_if(asked_, [this](const Asked& asked) { return handle(asked); });
    }
  }
  /// False: it waits for news.
  bool handle(const Asked& asked) {
    const wire::RequestBody& body = asked.request.body;
    const bool produces = std::holds_alternative<wire::ProduceRequest>(body);
    if (mute.load() || (produces && mute_produce.load())) return true;
    wire::Answer answer;
    std::vector<Bytes> blobs;
    if (auto* names = std::get_if<wire::MetadataRequest>(&body)) {
      answer.body = metadata(names->all ? std::vector<std::string>{"t"} : names->topics);
    } else if (auto* produce = std::get_if<wire::ProduceRequest>(&body)) {
      answer.body = append(*produce, asked.blobs);
    } else if (std::holds_alternative<wire::ProducerIdRequest>(body)) {
      answer.body = wire::ProducerIdAnswer{7};
    } else if (auto* ends = std::get_if<wire::ListOffsetsRequest>(&body)) {
      answer.body = list(*ends);
    } else if (auto* fetch = std::get_if<wire::FetchRequest>(&body)) {
      wire::FetchAnswer found = read(*fetch, blobs);
      const bool has_news =
          std::any_of(found.items.begin(), found.items.end(),
                      [](const auto& item) { return item.frames > 0 || item.error; });
      if (!has_news && !asked.is_late(clock_.now(), fetch->max_wait_ms)) return false;
      answer.body = std::move(found);
    } else if (auto* beat = std::get_if<wire::GroupHeartbeatRequest>(&body)) {
      auto news = groups.news(asked.request.id, *beat, asked.is_late(clock_.now(), beat->wait_ms));
      if (!news) return false;
      answer = std::move(*news);
    } else if (groups.holds(body)) {
      return false;
    } else {
      answer = groups.answer(body);
    }
    answer.id = asked.request.id;
    transport_.send(asked.link, {wire::encode(answer), blobs});
    return true;
  }
  wire::MetadataAnswer metadata(const std::vector<std::string>& names) {
    ++metadata_requests;
    wire::MetadataAnswer out;
    const uint8_t again = recreations.load();
    out.catalog_index = again;
    out.catalog_leader = BrokerId{1};
    out.brokers.push_back({{BrokerId{1}, {}, address, ""}, true});
    for (const std::string& name : names) {
      auto& topic = out.topics.emplace_back();
      topic.name = name;
      topic.id = kTopic;
      GroupId group = kGroup;
      if (name == "t") topic.id.bytes[1] = group.bytes[1] = again;
      if (has_no_topic.load() && name == "t") {
        topic.error = wire::WireError{strandlog::Code::kNotFound, "gone", {}, {}};
        continue;
      }
      for (uint32_t p = 0; p < partitions.load(); ++p) {
        topic.partitions.push_back({p, group, true, BrokerId{1}, Term{1}, {}});
      }
    }
    return out;
  }
  wire::ProduceAnswer append(const wire::ProduceRequest& request, const std::vector<Bytes>& blobs) {
    wire::ProduceAnswer out;
    out.items.push_back({request.items[0].where, std::nullopt, Offset{end_}, 0});
    for (const Bytes& blob : blobs) {
      std::vector<uint8_t> scratch;
      auto records = read_records(blob, 1 << 20, scratch);
      CHECK(records.ok());
      std::vector<std::string> values;
      for (const auto& record : *records) values.emplace_back(text_of(*record.value));
      entries_.push_back(Bytes::take(data_entry(kGroup, end_, values)));
      starts_.push_back(end_);
      end_ += values.size();
    }
    return out;
  }
  wire::ListOffsetsAnswer list(const wire::ListOffsetsRequest& request) const {
    wire::ListOffsetsAnswer out;
    for (const auto& [where, appended_ms] : request.items) {
      const bool is_kept = where.partition == 0;
      const Offset end{is_kept ? end_ : end_of_others.load()};
      const Offset begin{is_kept ? start.load() : 0};
      out.items.push_back({where, std::nullopt, appended_ms == 0 ? begin : end, end});
    }
    return out;
  }
  wire::FetchAnswer read(const wire::FetchRequest& request, std::vector<Bytes>& blobs) const {
    wire::FetchAnswer out;
    for (const auto& asked : request.items) {
      auto& item = out.items.emplace_back();
      item.where = asked.where;
      if (has_no_topic.load() || recreations.load() > 0) {
        item.error = wire::WireError{strandlog::Code::kNotFound, "gone", {}, {}};
        continue;
      }
      if (asked.where.partition == 0) read(asked.from.value, item, blobs);
    }
    return out;
  }
  void read(uint64_t from, wire::FetchAnswer::Item& item, std::vector<Bytes>& blobs) const {
    item.high_watermark = Offset{end_};
    item.log_start = Offset{start.load()};
    if (from < start) item.error = wire::WireError{strandlog::Code::kExpired, "below", {}, {}};
    if (from > end_) item.error = wire::WireError{strandlog::Code::kOutOfRange, "above", {}, {}};
    if (item.error) return;
    for (size_t i = 0; i < entries_.size() && blobs.size() < 50; ++i) {
      uint64_t end = i + 1 < starts_.size() ? starts_[i + 1] : end_;
      if (end > from) blobs.push_back(entries_[i]);
    }
    item.frames = static_cast<uint32_t>(blobs.size());
  }

  SystemClock clock_;
  wire::ZmqTransport transport_;
  std::atomic<bool> stopping_{false};
  std::vector<Asked> asked_;  ///< and not answered yet
  std::vector<Bytes> entries_;
  std::vector<uint64_t> starts_;
  uint64_t end_ = 0;
  std::thread thread_;
};

/// Within a minute.
inline bool comes_true(const std::function<bool()>& what) {
  SystemClock clock;
  const Time deadline = clock.now().plus_ms(60'000);
  while (!what()) {
    if (clock.now() > deadline) return false;
    std::this_thread::yield();
  }
  return true;
}

inline Client connect(const std::string& address) {
  ClientConfig config;
  config.servers = {address};
  auto client = Client::connect(config);
  CHECK(client.ok());
  return std::move(*client);
}

}  // namespace strandlog::client

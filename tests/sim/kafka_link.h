// KafkaLink: a simulated Kafka client's connection, for coroutines that run in virtual time.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/common/scheduler.h"
#include "broker/common/task.h"
#include "tests/sim/streams.h"
#include "wire/kafka/codec.h"

namespace strandlog::sim {

using broker::Task;

/// Resumes coroutines from events of the schedule.
class Coroutines {
 public:
  explicit Coroutines(Schedule& schedule) : schedule_(schedule) {}

  broker::Scheduler& scheduler() { return scheduler_; }
  Time now() const { return schedule_.now(); }
  /// Call after a wait has begun or a value was delivered.
  void poke();
  Task<bool> wait_ms(int64_t ms);

 private:
  Schedule& schedule_;
  broker::Scheduler scheduler_;
  std::shared_ptr<Time> due_ = std::make_shared<Time>(Time{INT64_MAX});  ///< events hold it weakly
};

/// Pipelines requests. A timeout or a broken connection fails every request in flight.
class KafkaLink {
 public:
  KafkaLink(Coroutines& coroutines, Streams& streams)
      : coroutines_(coroutines), streams_(streams) {}

  /// Later requests go to this address.
  void point_at(const std::string& address);
  void close();
  bool is_open() const { return socket_ != nullptr; }
  /// The response is empty if the connection breaks.
  void send(const std::vector<Bytes>& request, std::function<void(Bytes)> on_response);
  /// In the newest version with topic names. Nothing if no response came.
  template <class Request>
  Task<std::optional<typename Request::Response>> call(Request request, int64_t timeout_ms = 5000) {
    constexpr int16_t version =
        std::min<int16_t>(Request::kApi.max_version, Request::kApi.first_version_with_ids - 1);
    const int32_t id = ++last_id_;
    broker::Scheduler::Pending<Bytes> response(coroutines_.scheduler(),
                                               coroutines_.now().plus_ms(timeout_ms));
    send(kafka::encode_request(request, version, id, "sim"), response.resolver());
    const std::optional<Bytes> frame = co_await response;
    if (!frame) close();
    if (!frame || frame->empty()) co_return std::nullopt;
    co_return kafka::decode_response<Request>(*frame, version, id).value();
  }

 private:
  void transfer();

  Coroutines& coroutines_;
  Streams& streams_;
  std::string address_;
  std::unique_ptr<Streams::Socket> socket_;
  std::vector<uint8_t> unsent_, received_;
  std::deque<std::function<void(Bytes)>> waiting_;
  int32_t last_id_ = 0;
};

}  // namespace strandlog::sim

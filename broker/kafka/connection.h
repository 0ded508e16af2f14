// KafkaConnection: one Kafka client's requests, and their responses in the same order.
#pragma once

#include <functional>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/kafka/apis.h"
#include "broker/kafka/framed_stream.h"
#include "wire/kafka/codec.h"

namespace strandlog::broker {

/// Produce requests start as soon as they are read, so that several share one flush. Any other
/// request runs alone, as in Kafka. The connection stops reading while its limits are reached, so a
/// client that sends too fast or does not read is held back by TCP.
class KafkaConnection {
 public:
  /// Of produce requests in flight.
  static constexpr size_t kMaxInFlight = 256;
  static constexpr size_t kMaxInFlightBytes = 16u << 20;
  /// No request starts while more response bytes wait for the client.
  static constexpr size_t kMaxUnsentBytes = 64u << 10;

  /// Memory that the connection holds.
  struct Usage {
    size_t receiving = 0;  ///< of a request that has not started
    size_t in_flight = 0;
    size_t unsent = 0;
  };
  /// What the listener allows in this step.
  struct Allowance {
    bool may_pipeline = true;  ///< a produce may start while others are in flight
    bool is_short_of_memory = false;
  };

  /// `wake` is called when a response is ready; flush() must follow.
  KafkaConnection(Backend& backend, StreamServer& server, const StreamEvent& opened,
                  std::function<void()> wake)
      : backend_(backend),
        stream_(server, opened.stream, backend.now()),
        host_(opened.peer_host),
        wake_(std::move(wake)) {}

  void on_event(StreamEvent::Kind kind) { stream_.on_event(kind); }
  /// Starts at most one request. Returns its size, or nothing if it started none. After an error
  /// the connection must be closed; kClosed is the only one that is not worth a log line.
  Result<std::optional<size_t>> start_next(Allowance allowance);
  /// Writes the responses that are ready. Errors as start_next().
  Result<void> flush();
  /// An error if the client has taken too long to send a request, or has been idle for too long.
  Result<void> check_timeouts() const;

  Usage usage() const;
  /// start_next() may find a request without a new event from the stream.
  bool has_input() const { return next_ || stream_.has_input(); }
  const std::string& host() const { return host_; }
  /// When the request that has not started began to arrive.
  Time receiving_since() const { return stream_.reading_since(); }
  Time written_at() const { return stream_.written_at(); }
  /// A request waits only because the broker cannot serve Kafka clients yet.
  bool waits_for_broker() const { return next_ && in_flight_.empty() && !backend_.is_ready(); }

 private:
  using Response = Result<std::vector<Bytes>>;
  struct InFlight {
    size_t bytes;
    bool is_produce;
    Task<Response> response;
  };

  bool may_read(Allowance allowance) const;
  Result<Task<Response>> start(const kafka::RawRequest& raw, bool is_short_of_memory);
  template <class Request>
  Task<Response> run(Request request, kafka::RequestHeader header, bool is_short_of_memory);

  Backend& backend_;
  FramedStream stream_;
  std::string host_;
  std::function<void()> wake_;
  RefusedBatches refused_;
  bool is_held_back_ = false;
  std::optional<kafka::RawRequest> next_;  ///< read, and waiting for its turn
  std::list<InFlight> in_flight_;
  size_t in_flight_bytes_ = 0;
};

}  // namespace strandlog::broker

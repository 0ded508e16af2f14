// KafkaConnection: one Kafka client's requests, and their responses in the same order.
#pragma once

#include <functional>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/common/client_activity.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/framed_stream.h"
#include "broker/kafka/port.h"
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
    size_t receiving = 0;  ///< of an incomplete request
    size_t waiting = 0;    ///< of a complete request that has not started
    size_t in_flight = 0;  ///< of the requests that have started
    /// An estimate of what the fields and the response of a request other than Produce take.
    size_t decoded = 0;
    size_t unsent = 0;
    size_t unsent_copies = 0;  ///< `unsent`, unless it refers to records that others share
  };
  /// What the listener allows in this step.
  struct Allowance {
    bool may_pipeline = true;  ///< a produce may start while others are in flight
    bool is_short_of_memory = false;
    bool may_read_large = true;
    bool may_decode_large = true;
    bool may_wait_long = true;
  };

  /// `wake` is called when a response is ready; flush() must follow.
  KafkaConnection(Backend& broker, KafkaPort port, const StreamEvent& opened,
                  std::function<void()> wake)
      : broker_(broker),
        backend_(broker),
        login_(backend_, port, opened),
        stream_(*port.server, opened.stream, broker.now()),
        host_(opened.peer_host),
        number_(broker.late_requests().open_connection()),
        wake_(std::move(wake)) {}
  ~KafkaConnection() { backend_.share_sessions().on_closed(number_); }

  void on_event(StreamEvent::Kind kind) { stream_.on_event(kind); }
  /// Starts at most one request. Returns its cost in bytes, or nothing if it started none. After an
  /// error the connection must be closed; kClosed is the only one that is not worth a log line.
  Result<std::optional<size_t>> start_next(Allowance allowance);
  /// Writes the responses that are ready. Errors as start_next().
  Result<void> flush();
  /// An error if the client has taken too long to send a request or to log in, has been idle for
  /// too long, or has lost its credential.
  Result<void> check_timeouts();

  Usage usage() const;
  /// start_next() may find a request without a new event from the stream.
  bool has_input() const { return next_ || stream_.has_input(); }
  /// The last start_next() has left a large request for later.
  bool waits_for_memory() const { return waits_for_memory_; }
  const std::string& host() const { return host_; }
  wire::Connection describe() const {
    return activity_.describe(backend_.now(), "kafka",
                              login_.is_stranger() ? "" : backend_.principal().name, host_);
  }
  /// When the request that has not started began to arrive.
  Time receiving_since() const { return stream_.reading_since(); }
  Time written_at() const { return stream_.written_at(); }
  /// A request waits only because the broker cannot serve Kafka clients yet.
  bool waits_for_broker() const { return next_ && in_flight_.empty() && !backend_.is_ready(); }

 private:
  using Response = Result<std::vector<Bytes>>;
  /// A partition takes at most 512 bytes, and sessions get a quarter of the budget.
  static constexpr size_t kBudgetPerSessionPartition = 2048;
  struct InFlight {
    size_t bytes;
    bool is_produce;
    Task<Response> response;
  };

  Result<void> check_login();
  bool may_read(Allowance allowance) const;
  Result<std::optional<size_t>> start_bare_token(const Bytes& token);
  Task<Response> run_bare_token(std::string token);
  /// The next request must wait for its user's quota.
  bool is_throttled();
  Task<bool> wake_after(int64_t ms);
  Result<std::optional<Bytes>> read_frame(Allowance allowance);
  Result<Task<Response>> start(const kafka::RawRequest& raw, Allowance allowance, size_t& elements);
  KafkaCall call_for(const kafka::RequestHeader& header, Allowance allowance);
  kafka::ErrorCode expand(kafka::FetchRequest& request, int16_t version);
  void on_served(std::string_view api, Time arrived);
  template <class Request>
  Task<Response> run(Request request, kafka::RequestHeader header, Allowance allowance);

  Backend& broker_;
  Backend backend_;  ///< with the client's principal
  KafkaLogin login_;
  FramedStream stream_;
  std::string host_;
  uint64_t number_;
  std::function<void()> wake_;
  ClientActivity activity_{backend_.now()};
  RefusedBatches refused_;
  KafkaFetchSession session_{
      backend_.fetch_sessions(),
      backend_.config().kafka.max_in_flight_bytes / kBudgetPerSessionPartition};
  bool is_held_back_ = false;
  bool closes_after_response_ = false;
  std::optional<Error> refusal_;
  std::optional<kafka::RawRequest> next_;  ///< read, and waiting for its turn
  std::optional<Time> next_starts_at_;     ///< while it waits for the quota
  std::list<InFlight> in_flight_;
  size_t in_flight_bytes_ = 0;
  size_t decoded_bytes_ = 0;
  bool has_fetched_last_ = false;
  bool may_be_stuck_ = false;  ///< see is_add_offsets_of_librdkafka()
  bool waits_for_memory_ = false;
  std::optional<Task<bool>> throttle_timer_;
};

}  // namespace strandlog::broker

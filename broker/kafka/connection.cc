#include "broker/kafka/connection.h"

#include "base/endian.h"
#include "broker/kafka/access_screen.h"
#include "broker/kafka/topic_ids.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxClientId = 255;
constexpr int64_t kWaitForBrokerMs = 5000;
constexpr int64_t kReceiveRequestMs = 60'000;
constexpr int64_t kSilenceAfterAddOffsetsMs = 3000;
// Smaller requests neither wait for memory nor make others wait.
constexpr size_t kLargeToRead = 64u << 10;
constexpr size_t kLargeToDecode = 4u << 10;
constexpr size_t kDecodedBytesPerElement = 512;
// An array element takes about as long to serve as this many bytes of records.
constexpr size_t kTurnBytesPerElement = 128;

// Records are not copied, so only they may make a request larger than this.
uint64_t max_copied_bytes(const KafkaConfig& config) { return config.max_in_flight_bytes / 4; }

constexpr std::optional<Traffic> traffic_of(int16_t api_key) {
  if (api_key == kafka::ProduceRequest::kApi.key) return Traffic::kProduce;
  if (api_key == kafka::FetchRequest::kApi.key || api_key == kafka::ShareFetchRequest::kApi.key)
    return Traffic::kFetch;
  return std::nullopt;
}

// A defect of librdkafka (its issue 5511) hangs a transaction after a rolling restart:
//   1. The client has seen every broker go down once, so it discards them all and bootstraps again.
//   2. It keeps one of them cached as its group's coordinator.
//   3. After AddOffsetsToTxn it waits for that broker, until any of its connections changes state.
// So the broker closes the connection if nothing follows that request. A client that is only slow
// reconnects. Current Java and Go clients send a later version, or omit the request.
bool is_add_offsets_of_librdkafka(const kafka::RequestHeader& header) {
  return header.key == kafka::AddOffsetsToTxnRequest::kApi.key && header.version == 0;
}

// With acks=0, only a closed connection tells the client to refresh its metadata.
Result<std::vector<Bytes>> without_response(const kafka::ProduceResponse& response) {
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error == kafka::ErrorCode::kNone) continue;
      return Error{Code::kInvalidArgument,
                   "a produce with acks=0 failed: " +
                       partition.message.value_or("unknown topic or partition")};
    }
  }
  return std::vector<Bytes>();
}

// In version 0, which every client can read. The client then retries with a version in this range.
Task<Result<std::vector<Bytes>>> refuse_api_versions(int32_t correlation_id) {
  constexpr kafka::Api api = kafka::ApiVersionsRequest::kApi;
  kafka::ApiVersionsResponse response;
  response.error = kafka::ErrorCode::kUnsupportedVersion;
  response.apis.push_back({api.key, api.min_version, api.max_version});
  co_return kafka::encode_response<kafka::ApiVersionsRequest>(response, 0, correlation_id);
}
}  // namespace

KafkaCall KafkaConnection::call_for(const kafka::RequestHeader& header, Allowance allowance) {
  KafkaClient client;
  client.id = header.client_id.size() <= kMaxClientId ? header.client_id : "(too long)";
  client.host = host_;
  client.version = header.version;
  return {backend_,
          broker_,
          login_,
          std::move(client),
          number_,
          refused_,
          allowance.is_short_of_memory,
          allowance.may_wait_long,
          is_held_back_,
          !in_flight_.empty(),
          closes_after_response_,
          refusal_,
          session_};
}

kafka::ErrorCode KafkaConnection::expand(kafka::FetchRequest& request, int16_t version) {
  const uint64_t native = session_.native_id();
  if (native != 0 && !backend_.has_fetch_session(native)) session_.unpark_all();
  const kafka::ErrorCode error = session_.expand(request, version);
  if (session_.native_id() != native) backend_.close_fetch_session(native);
  return error;
}

void KafkaConnection::on_served(std::string_view api, Time arrived) {
  backend_.metrics().requests[{"kafka", api}].duration_us.add(
      static_cast<uint64_t>(backend_.now().us - arrived.us));
  wake_();
}

// It is compiled once per API, so whatever does not depend on the request's type stays outside.
template <class Request>
Task<KafkaConnection::Response> KafkaConnection::run(Request request, kafka::RequestHeader header,
                                                     Allowance allowance) {
  bool wants_response = true;
  if constexpr (std::is_same_v<Request, kafka::ProduceRequest>) wants_response = request.acks != 0;
  const KafkaCall call = call_for(header, allowance);
  const Time arrived = backend_.now();
  if constexpr (std::is_same_v<Request, kafka::FetchRequest>) {
    if (const auto error = expand(request, header.version); error != kafka::ErrorCode::kNone) {
      on_served(Request::kApi.name, arrived);
      co_return kafka::encode_response<Request>({.error = error}, header.version,
                                                header.correlation_id);
    }
  }
  constexpr bool may_have_ids = Request::kApi.first_version_with_ids <= Request::kApi.max_version;
  [[maybe_unused]] std::conditional_t<may_have_ids, RestoreIds<Request>, bool> restore_ids{};
  if constexpr (may_have_ids) {
    if (header.version >= Request::kApi.first_version_with_ids)
      restore_ids = use_names(backend_.catalog(), request);
  }
  Screened<Request> screened = AccessScreen::apply(backend_, request, header.version);
  std::optional<typename Request::Response> served = std::move(screened.refusal);
  if (!served) {
    auto task = serve(call, std::move(request));
    served = co_await task;
  }
  on_served(Request::kApi.name, arrived);
  if (!served) co_return std::vector<Bytes>();
  auto& response = *served;
  if (screened.amend) screened.amend(response);
  if constexpr (may_have_ids) {
    if (restore_ids) restore_ids(response);
  }
  if constexpr (std::is_same_v<Request, kafka::FetchRequest>) session_.shrink(response);
  if constexpr (constexpr auto traffic = traffic_of(Request::kApi.key); traffic.has_value())
    response.throttle_ms = static_cast<int32_t>(
        backend_.security().quotas.throttle_ms(backend_.principal(), *traffic));
  if constexpr (std::is_same_v<Request, kafka::ProduceRequest>) {
    if (!wants_response) co_return without_response(response);
  }
  co_return kafka::encode_response<Request>(response, header.version, header.correlation_id);
}

Result<Task<KafkaConnection::Response>> KafkaConnection::start(const kafka::RawRequest& raw,
                                                               Allowance allowance,
                                                               size_t& elements) {
  constexpr kafka::Api kVersions = kafka::ApiVersionsRequest::kApi;
  if (raw.header.key == kVersions.key && !kVersions.serves(raw.header.version)) {
    wake_();
    return refuse_api_versions(raw.header.correlation_id);
  }
  Error error{Code::kUnsupported,
              "API key " + std::to_string(raw.header.key) + " is not supported"};
  std::optional<Task<Response>> started;
  const size_t max_string_bytes = max_copied_bytes(backend_.config().kafka);
  kafka::AllRequests::for_each([&]<class Request>(std::type_identity<Request>) {
    if (raw.header.key != Request::kApi.key) return;
    auto request = kafka::decode_request<Request>(raw, &elements, max_string_bytes);
    if (request.ok()) {
      started.emplace(run(std::move(*request), raw.header, allowance));
    } else {
      error = request.error();
    }
  });
  if (!started) return error;
  return std::move(*started);
}

// Without a header there is no place for an error, so a failure only closes the connection.
Task<KafkaConnection::Response> KafkaConnection::run_bare_token(std::string token) {
  auto task = login_.authenticate(std::move(token));
  const auto response = co_await task;
  wake_();
  if (login_.has_failed()) co_return std::vector<Bytes>();
  std::vector<uint8_t> frame(sizeof(uint32_t));
  store_be(frame.data(), static_cast<uint32_t>(response->token.size()));
  frame.insert(frame.end(), response->token.begin(), response->token.end());
  co_return std::vector<Bytes>(1, Bytes::take(std::move(frame)));
}

Result<std::optional<size_t>> KafkaConnection::start_bare_token(const Bytes& token) {
  TRY(login_.check());
  in_flight_.push_back({0, false, run_bare_token(std::string(token.text()))});
  return {token.size()};
}

Task<bool> KafkaConnection::wake_after(int64_t ms) {
  Scheduler::Pending<bool> timer(backend_.scheduler(), backend_.now().plus_ms(ms));
  co_await timer;
  wake_();
  co_return true;
}

bool KafkaConnection::is_throttled() {
  constexpr int64_t kRecheckQuotaMs = 1000;
  const auto traffic = traffic_of(next_->header.key);
  if (!traffic) return false;
  backend_.set_client_id(next_->header.client_id.substr(0, kMaxClientId));
  const Time paid = backend_.security().quotas.paid_at(backend_.principal(), *traffic);
  next_starts_at_ = std::min(next_starts_at_.value_or(paid), paid);
  const int64_t wait_ms = (next_starts_at_->us - backend_.now().us + 999) / 1000;
  if (wait_ms <= 0) {
    next_starts_at_.reset();
    return false;
  }
  if (!throttle_timer_ || throttle_timer_->is_done())
    throttle_timer_.emplace(wake_after(std::min(wait_ms, kRecheckQuotaMs)));
  return true;
}

bool KafkaConnection::may_read(Allowance allowance) const {
  if (is_held_back_ || closes_after_response_ || login_.has_failed() ||
      stream_.unsent_bytes() > kMaxUnsentBytes)
    return false;
  if (in_flight_.empty()) return true;
  return in_flight_.back().is_produce && allowance.may_pipeline &&
         in_flight_.size() < kMaxInFlight && in_flight_bytes_ < kMaxInFlightBytes;
}

Result<std::optional<Bytes>> KafkaConnection::read_frame(Allowance allowance) {
  if (!allowance.may_read_large) {
    TRY(stream_.check_open(backend_.now()));
    waits_for_memory_ = stream_.unread_size() >= kLargeToRead;
    if (waits_for_memory_ || (!stream_.unread_size() && stream_.buffer_bytes() == 0))
      return {std::nullopt};
  }
  return stream_.read(backend_.now(), login_.is_stranger()
                                          ? KafkaLogin::kMaxRequestBytes
                                          : backend_.config().kafka.max_request_bytes);
}

Result<std::optional<size_t>> KafkaConnection::start_next(Allowance allowance) {
  waits_for_memory_ = false;
  if (!may_read(allowance)) {
    if (!next_) TRY(stream_.check_open(backend_.now()));
    return {std::nullopt};
  }
  if (!next_) {
    ASSIGN(const auto frame, read_frame(allowance));
    if (!frame) return {std::nullopt};
    if (login_.expects_bare_token()) return start_bare_token(*frame);
    ASSIGN(next_, kafka::decode_header(*frame));
    activity_.on_request(backend_.now(), next_->header.client_id);
  }
  const bool is_produce = next_->header.key == kafka::ProduceRequest::kApi.key;
  if (!backend_.is_ready() || (!is_produce && !in_flight_.empty())) return {std::nullopt};
  if (!in_flight_.empty() && !login_.check().ok()) return {std::nullopt};
  TRY(login_.admit(next_->header.key));
  if (is_throttled()) return {std::nullopt};
  if (const uint64_t limit = max_copied_bytes(backend_.config().kafka);
      !is_produce && next_->rest.size() > limit) {
    return Error{Code::kTooLarge, "only a Produce request can have more than " +
                                      std::to_string(limit) + " bytes with this memory.budget"};
  }
  waits_for_memory_ =
      !is_produce && !allowance.may_decode_large && next_->rest.size() >= kLargeToDecode;
  if (waits_for_memory_) {
    TRY(stream_.check_open(backend_.now()));
    return {std::nullopt};
  }
  const kafka::RawRequest raw = *std::exchange(next_, std::nullopt);
  size_t elements = 0;
  ASSIGN(auto response, start(raw, allowance, elements));
  const size_t bytes = raw.rest.size() + raw.header.client_id.size();
  if (!is_produce && raw.rest.size() >= kLargeToDecode)
    decoded_bytes_ = bytes + elements * kDecodedBytesPerElement;
  has_fetched_last_ = raw.header.key == kafka::FetchRequest::kApi.key;
  if (has_fetched_last_) elements = std::max(elements, session_.active());
  // The client's other thread still adds the partitions of the records that it has queued.
  if (raw.header.key != kafka::AddPartitionsToTxnRequest::kApi.key)
    may_be_stuck_ = is_add_offsets_of_librdkafka(raw.header);
  in_flight_.push_back({bytes, is_produce, std::move(response)});
  in_flight_bytes_ += bytes;
  return {bytes + elements * kTurnBytesPerElement};
}

// The client would repeat the writes that have begun, unless it gets their responses.
Result<void> KafkaConnection::check_login() {
  const Result<void> checked = login_.check();
  return !in_flight_.empty() && in_flight_.front().is_produce ? Result<void>() : checked;
}

Result<void> KafkaConnection::flush() {
  if (refusal_) return *refusal_;
  // A failed login gets its response. A revoked credential gets only those of its writes.
  if (!login_.has_failed()) TRY(check_login());
  for (; !in_flight_.empty() && in_flight_.front().response.is_done(); in_flight_.pop_front()) {
    in_flight_bytes_ -= in_flight_.front().bytes;
    decoded_bytes_ = 0;
    ASSIGN(auto pieces, in_flight_.front().response.take());
    stream_.send(std::move(pieces), backend_.now());
  }
  TRY(stream_.flush(backend_.now()));
  if (closes_after_response_ && in_flight_.empty() && stream_.unsent_bytes() == 0)
    return Error{Code::kClosed, "this broker may be cut off from its cluster"};
  return login_.has_failed() ? check_login() : Result<void>();
}

Result<void> KafkaConnection::check_timeouts() {
  TRY(check_login());
  const Time now = backend_.now();
  if (waits_for_broker() && now >= stream_.reading_since().plus_ms(kWaitForBrokerMs)) {
    return Error{
        Code::kBlank,
        "this broker is not in a cluster yet, is still starting, or has a stale data directory"};
  }
  if (!in_flight_.empty()) return {};
  if (stream_.buffer_bytes() > 0 && now >= stream_.reading_since().plus_ms(kReceiveRequestMs)) {
    return Error{Code::kTimeout, "the client did not finish a request within 60 s"};
  }
  const bool is_silent = !has_input() && stream_.buffer_bytes() == 0;
  const int64_t max_idle_ms =
      may_be_stuck_ && is_silent ? kSilenceAfterAddOffsetsMs : backend_.config().kafka.max_idle_ms;
  if (now >= stream_.active_at().plus_ms(max_idle_ms))
    return Error{Code::kClosed, "the connection was idle"};
  return {};
}

KafkaConnection::Usage KafkaConnection::usage() const {
  Usage usage{.receiving = stream_.buffer_bytes(),
              .in_flight = in_flight_bytes_,
              .decoded = decoded_bytes_,
              .unsent = stream_.unsent_bytes(),
              .unsent_copies = has_fetched_last_ ? 0 : stream_.unsent_bytes()};
  // One user's quota must not hold the requests of others back.
  if (next_) (next_starts_at_ ? usage.receiving : usage.waiting) += next_->rest.size();
  return usage;
}

}  // namespace strandlog::broker

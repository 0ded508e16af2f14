#include "wire/zmq_outgoing_link.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "wire/zmq_send.h"

namespace strandlog::wire {
namespace {

constexpr size_t kWaitingMessages = 64;
constexpr size_t kWaitingBytes = 4u << 20;
constexpr auto kWaitingAge = std::chrono::seconds(2);

constexpr auto kFirstBackoff = std::chrono::milliseconds(50);
constexpr auto kLongestBackoff = std::chrono::milliseconds(1000);
constexpr auto kConnectTimeout = std::chrono::milliseconds(2200);  // two SYNs
constexpr auto kConnectTimeoutWithAlternative = std::chrono::milliseconds(1000);
constexpr auto kHandshakeTimeout = std::chrono::seconds(3);
constexpr auto kOneSecond = std::chrono::seconds(1);
constexpr auto kProbeStep = std::chrono::milliseconds(5);

NetEvent link_event(NetEvent::Kind kind, LinkId link) {
  NetEvent event;
  event.kind = kind;
  event.link = link;
  return event;
}

NetEvent refusal_event(LinkId link, Refusal why) {
  NetEvent event = link_event(NetEvent::Kind::kRefused, link);
  event.refusal = why;
  return event;
}

}  // namespace

OutgoingLink::OutgoingLink(LinkId id, HostPort target, zmq::context_t& context,
                           const ZmqOptions& options, NameResolver& resolver, uint64_t affinity)
    : id_(id),
      target_(std::move(target)),
      context_(context),
      options_(options),
      resolver_(resolver),
      affinity_(affinity),
      backoff_(kFirstBackoff) {
  start_round(std::chrono::steady_clock::now());
}

OutgoingLink::~OutgoingLink() { close_socket(); }

void OutgoingLink::close_socket() {
  stop_monitor(inbox_.socket);
  inbox_ = {};
  monitor_ = {};
}

bool OutgoingLink::send(Message message) {
  const size_t bytes = message.byte_count();
  if (state_ == State::kUp) {
    const bool is_large = bytes > ZmqOptions::kOrdinaryMessageBytes;
    const size_t limit = options_.queued_bytes_per_link;
    if (is_large ? unsent_large_->bytes() >= 4 * limit : unsent_->bytes() + bytes > limit)
      return false;
    inbox_.may_have_news = true;
    return send_message(inbox_.socket, {}, std::move(message),
                        is_large ? unsent_large_ : unsent_) == 0;
  }
  const auto now = std::chrono::steady_clock::now();
  while (!waiting_.empty() && now - waiting_.front().since > kWaitingAge) {
    waiting_bytes_ -= waiting_.front().message.byte_count();
    waiting_.pop_front();
  }
  const size_t limit = std::min(kWaitingBytes, options_.queued_bytes_per_link);
  if (waiting_.size() >= kWaitingMessages || waiting_bytes_ + bytes > limit) return false;
  waiting_bytes_ += bytes;
  waiting_.push_back({std::move(message), now});
  return true;
}

void OutgoingLink::advance(TimePoint now, std::vector<NetEvent>& events) {
  while (has_socket()) {
    const auto event = next_monitor_event(monitor_);
    if (!event) break;
    if (state_ != State::kConnecting && state_ != State::kUp) continue;
    if (event->kind == ZMQ_EVENT_CONNECTED) {
      connection_fd_ = event->fd;
      deadline_ = now + kHandshakeTimeout;
    } else if (event->kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
      on_handshake(now, events);
    } else {
      const bool was_shaking_hands = state_ == State::kConnecting && connection_fd_ >= 0;
      on_failure(now, events);
      if (was_shaking_hands) on_failed_handshake(now, *event, events);
    }
  }
  if (std::exchange(lacked_descriptor_, false))
    events.push_back(refusal_event(id_, Refusal::kNoDescriptor));
  if (probe_ && now >= probe_at_) advance_probe(now, events);
  if (state_ == State::kResolving) {
    untried_ = resolver_.addresses(target_.host);
    if (!untried_.empty()) connect_next(now);
  }
  if (now >= deadline_ || must_reconnect_) on_deadline(now, events);
}

void OutgoingLink::on_deadline(TimePoint now, std::vector<NetEvent>& events) {
  if (!std::exchange(must_reconnect_, false) && state_ == State::kUp) {
    deadline_ = now + kOneSecond;
    const auto counters = tcp_counters(connection_fd_);
    if (!counters || liveness_.is_alive(*counters)) return;
  }
  if (state_ == State::kUp || state_ == State::kConnecting) {
    inbox_.socket.set(zmq::sockopt::linger, 0);
    close_socket();
    on_failure(now, events);
    return;
  }
  // The transport first takes the messages that arrived before the connection ended.
  if (has_socket() && (inbox_.may_have_news = process_commands(inbox_.socket))) return;
  if (untried_.empty()) {
    start_round(now);
  } else {
    connect_next(now);
  }
}

/// Uses the addresses known so far; the lookup started here serves the next round.
void OutgoingLink::start_round(TimePoint now) {
  if (is_ip_address(target_.host)) {
    untried_ = {target_.host};
  } else {
    resolver_.refresh(target_.host);
    untried_ = resolver_.addresses(target_.host);
  }
  if (!untried_.empty()) return connect_next(now);
  close_socket();
  state_ = State::kResolving;
  deadline_ = now + kOneSecond;
}

void OutgoingLink::connect_next(TimePoint now) {
  ip_ = untried_.front();
  untried_.erase(untried_.begin());
  close_socket();
  state_ = State::kConnecting;
  connection_fd_ = -1;
  deadline_ = now + (untried_.empty() ? kConnectTimeout : kConnectTimeoutWithAlternative);
  try {
    inbox_.open(context_, zmq::socket_type::dealer);
    inbox_.link = id_;
    zmq::socket_t& socket = inbox_.socket;
    set_common_options(socket, options_);
    choose_mechanism(socket);
    socket.set(zmq::sockopt::affinity, affinity_);
    socket.set(zmq::sockopt::ipv6, ip_.starts_with('['));
    socket.set(zmq::sockopt::immediate, true);  // no pipe, no queue, without a connection
    // With -1, ZeroMQ would discard received messages when the connection ends.
    socket.set(zmq::sockopt::reconnect_ivl, 3'600'000);
    socket.set(zmq::sockopt::heartbeat_ivl, 2000);
    socket.set(zmq::sockopt::heartbeat_timeout, 0);  // LinkLiveness decides
    socket.set(zmq::sockopt::tcp_maxrt, 8000);
    monitor_ = open_monitor(context_, socket,
                            ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
                                ZMQ_EVENT_HANDSHAKE_FAILED_AUTH | ZMQ_EVENT_CONNECT_RETRIED |
                                ZMQ_EVENT_DISCONNECTED);
    const std::string endpoint = "tcp://" + HostPort{ip_, target_.port}.text();
    if (retry_on_signal([&] { return zmq_connect(socket.handle(), endpoint.c_str()); }) != 0) {
      throw zmq::error_t();
    }
  } catch (const zmq::error_t& error) {
    LOG(kWarn, "cannot connect", kv("address", target_.text()), kv("reason", error.what()));
    lacked_descriptor_ = error.num() == EMFILE || error.num() == ENFILE;
    close_socket();
    state_ = State::kBackingOff;
    deadline_ = now + kLongestBackoff;
  }
}

void OutgoingLink::reconnect() {
  must_reconnect_ = true;
  deadline_ = {};
}

void OutgoingLink::choose_mechanism(zmq::socket_t& socket) {
  if (!options_.curve.keys) return;
  const auto keys = options_.curve.keys();
  choices_ = keys->cluster_keys.size() + (options_.curve.may_fall_back ? 1 : 0);
  choice_ %= choices_;
  if (choice_ == keys->cluster_keys.size()) return;  // plaintext
  socket.set(zmq::sockopt::curve_serverkey, zmq::buffer(keys->cluster_keys[choice_].bytes));
  socket.set(zmq::sockopt::curve_publickey, zmq::buffer(keys->own.front().public_key().bytes));
  socket.set(zmq::sockopt::curve_secretkey, zmq::buffer(keys->own.front().bytes));
}

void OutgoingLink::on_failed_handshake(TimePoint now, const MonitorEvent& event,
                                       std::vector<NetEvent>& events) {
  constexpr int kZapRejected = 400;
  if (event.kind == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH) {
    failed_choices_ = 0;
    if (event.fd == kZapRejected) events.push_back(refusal_event(id_, Refusal::kKeyRejected));
    return;
  }
  ++choice_;
  if (++failed_choices_ % choices_ != 0) {
    deadline_ = now;  // the next choice follows at once
  } else if (!probe_) {
    probe_.emplace(ip_, target_.port);
    probe_at_ = now;
    probe_ends_ = now + kHandshakeTimeout;
  }
}

void OutgoingLink::advance_probe(TimePoint now, std::vector<NetEvent>& events) {
  const std::optional<std::string> mechanism = probe_->mechanism();
  probe_at_ = now + kProbeStep;
  if (mechanism && probe_->was_accepted() && !probe_->has_greeting())
    events.push_back(refusal_event(id_, Refusal::kOtherProtocol));
  if (mechanism || now >= probe_ends_) probe_.reset();
  const bool has_keys = static_cast<bool>(options_.curve.keys);
  if (mechanism == "CURVE")
    events.push_back(refusal_event(id_, has_keys ? Refusal::kNoHandshake : Refusal::kKeyRequired));
  if (mechanism == "NULL" && has_keys && !options_.curve.may_fall_back)
    events.push_back(refusal_event(id_, Refusal::kNotEncrypted));
}

void OutgoingLink::on_handshake(TimePoint now, std::vector<NetEvent>& events) {
  state_ = State::kUp;
  deadline_ = now + kOneSecond;
  backoff_ = kFirstBackoff;
  untried_.clear();
  liveness_ = {};
  probe_.reset();
  failed_choices_ = 0;
  (void)process_commands(inbox_.socket);
  inbox_.may_have_news = true;
  for (Waiting& waiting : waiting_) {
    if (now - waiting.since > kWaitingAge) continue;
    (void)send_message(inbox_.socket, {}, std::move(waiting.message), unsent_);
  }
  waiting_.clear();
  waiting_bytes_ = 0;
  events.push_back(link_event(NetEvent::Kind::kUp, id_));
}

void OutgoingLink::on_failure(TimePoint now, std::vector<NetEvent>& events) {
  if (state_ == State::kUp) events.push_back(link_event(NetEvent::Kind::kDown, id_));
  state_ = State::kBackingOff;
  deadline_ = now;
  if (!untried_.empty()) return;
  deadline_ += backoff_;
  backoff_ = std::min(2 * backoff_, kLongestBackoff);
}

}  // namespace strandlog::wire

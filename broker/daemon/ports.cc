#include "broker/daemon/ports.h"

#include <algorithm>
#include <utility>

#include "base/descriptors.h"
#include "base/log.h"
#include "broker/common/counters.h"

namespace strandlog::broker {

// Connections must leave descriptors for the journal, the links to peers and open segments.
size_t Ports::max_connections(ListenerKind kind) const {
  const size_t limit = descriptor_limit();
  if (!owns_process_) return limit / kGuestShare;
  const size_t for_peers = std::max<size_t>(limit / 8, 16);
  if (kind == ListenerKind::kPeer) return for_peers;
  const size_t reserved = for_peers + 96;
  return limit > reserved + 8 ? limit - reserved : 8;
}

Ports::Ports(const BrokerConfig& config, const SecurityFiles* files, wire::LocalUsers* users,
             Clock& clock, bool owns_process)
    : files_(files),
      users_(users),
      clock_(clock),
      owns_process_(owns_process),
      keys_(files ? files->keys() : config.security.keys),
      transport_(transport_options(config)) {
  if (config.worker_threads > 0)
    jobs_.emplace(config.worker_threads, [this] { transport_.wake(); });
}

wire::ZmqOptions Ports::transport_options(const BrokerConfig& config) {
  const TransportLimits& limits = config.transport;
  wire::ZmqOptions options;
  options.max_message_bytes = options.max_client_frame_bytes = wire::kLargeFrameBytes;
  options.queued_bytes_per_link = limits.unsent_per_link;
  options.queued_bytes_incoming = limits.unsent_to_clients;
  options.listener_backlog = limits.received_per_listener;
  options.client_backlog = limits.received_per_listener / 2;
  options.max_connections = [this](ListenerKind kind) { return max_connections(kind); };
  options.owns_process = owns_process_;
  if (users_ != nullptr)
    options.denial_of = [this](int socket) { return denial_of(socket, "native or peer"); };
  if (!files_) return options;
  options.curve.keys = [this] { return keys_; };
  options.curve.may_fall_back = config.security.mode != SecurityMode::kRequired;
  if (!config.security.admits_anonymous())
    options.curve.listener_key = keys_->cluster_secrets.front();
  options.curve.admit = [this](ListenerKind kind, const security::PublicKey& key,
                               const std::string& host) {
    return shard_ ? shard_->security().authenticator.admit(kind, key, host)
                  : wire::Admission::kUnknownYet;
  };
  return options;
}

std::string Ports::denial_of(int socket, const char* port) {
  constexpr int64_t kLogDenialMs = 60'000;
  std::string denial = users_->denial_of(socket);
  // A check of whether the port is open has closed its connection already.
  if (denial.empty() || wire::has_peer_closed(socket)) return denial;
  const Time now = clock_.now();
  std::erase_if(next_denial_log_, [now](const auto& one) { return one.second <= now; });
  if (next_denial_log_.try_emplace(port + denial, now.plus_ms(kLogDenialMs)).second)
    LOG(kWarn, "refused a connection", kv("port", port), kv("why", denial));
  return denial;
}

Result<void> Ports::listen(BrokerConfig& config, bool is_kafka_optional) {
  config.security.keys = keys_;
  TRY(transport_.listen(ListenerKind::kClient, config.listen));
  TRY(transport_.listen(ListenerKind::kPeer, config.listen_peer));
  return listen_for_kafka(config.kafka, config.network_threads, is_kafka_optional);
}

Result<void> Ports::listen_for_kafka(KafkaConfig& kafka, size_t threads, bool is_optional) {
  std::vector<std::string> addresses;
  for (const KafkaEndpoint& listener : kafka.listeners) addresses.push_back(listener.listen);
  if (addresses.empty()) return {};
  auto server = wire::TcpServer::listen(addresses, [this, configured = kafka.max_connections] {
    const auto limit = std::min<size_t>(
        configured, max_connections(ListenerKind::kClient) / (owns_process_ ? 2 : 1));
    return limit - std::min(limit, kafka_threads_ ? kafka_threads_->open_connections() : 0);
  });
  if (!server.ok()) {
    if (!is_optional) return server.error();
    LOG(kWarn, "not listening for Kafka clients: set listen.kafka to a free address",
        kv("why", server.error().text));
    kafka.listeners.clear();
    return {};
  }
  std::vector<wire::TlsSource> contexts;
  for (const KafkaEndpoint& listener : kafka.listeners) {
    LOG(kInfo, "listening for Kafka clients", kv("listen", listener.listen),
        kv("advertise", listener.advertise));
    wire::TlsSource& source = contexts.emplace_back();
    if (listener.offers_tls())
      source = [this, place = listener.tls_files] { return files_->tls(place); };
  }
  kafka_ = std::move(*server);
  if (users_ != nullptr)
    kafka_->admit_only([this](int socket) { return denial_of(socket, "Kafka").empty(); });
  const auto waker = [this] { transport_.wake(); };
  if (files_) passwords_.emplace(waker);
  if (threads > 0) {
    const size_t shared_bytes = kafka.max_in_flight_bytes / 8;
    if (!files_) contexts.clear();
    const wire::IoThread::Options options{shared_bytes, std::move(contexts), &clock_, waker};
    ASSIGN(kafka_threads_, wire::ThreadedServer::start(*kafka_, threads, options));
  } else if (files_) {
    kafka_tls_.emplace(*kafka_, clock_, std::move(contexts));
  }
  return {};
}

KafkaPort Ports::kafka_port(TokenChecker* tokens) {
  StreamServer* server = kafka_.get();
  if (kafka_tls_) server = &*kafka_tls_;
  if (kafka_threads_) server = kafka_threads_.get();
  if (passwords_) return {server, &*passwords_, tokens};
  return {server};
}

// Connections keep the keys that they began with, and those are about to be revoked.
Result<void> Ports::apply_keys() {
  const auto before = std::exchange(keys_, files_->keys());
  SecurityConfig& settings = shard_->config().security;
  settings.keys = keys_;
  if (keys_->own.front() != before->own.front()) transport_.reconnect();
  if (keys_->cluster_secrets.front() == before->cluster_secrets.front() ||
      settings.admits_anonymous())
    return {};
  LOG(kInfo, "listening with a new cluster key: clients and peers reconnect");
  return transport_.change_listener_key(keys_->cluster_secrets.front());
}

Result<void> Ports::refresh() {
  if (transport_.open_connections(ListenerKind::kClient) >= max_connections(ListenerKind::kClient))
    shard_->conditions().raise(condition_kind("connections-refused"),
                               "refuses native connections: it has reached its open-file limit");
  shard_->set_counter(counter_name("connections_closed_at_limit_total"),
                      transport_.closed_connections());
  shard_->set_counter(counter_name("native_connections"),
                      transport_.open_connections(ListenerKind::kClient));
  if (kafka_)
    shard_->set_counter(counter_name("kafka_connections_refused_total"),
                        kafka_->refused_connections());
  if (!files_) return {};
  if (kafka_)
    shard_->set_counter(
        counter_name("tls_handshakes_failed_total"),
        kafka_tls_ ? kafka_tls_->failed_handshakes() : kafka_threads_->failed_handshakes());
  const auto [from, until] = files_->validity();
  // Tools such as cert-manager renew a certificate when a third of its lifetime is left.
  constexpr int64_t kWarningSeconds = int64_t{14} * 86'400;
  const int64_t left = until - clock_.wall_ms() / 1000;
  const bool is_expiring = left < std::min(kWarningSeconds, (until - from) / 6);
  shard_->set_counter(counter_name("tls_certificate_expiry_seconds"), static_cast<uint64_t>(until));
  shard_->set_counter(counter_name("tls_certificate_expiring"), left < 0 ? 2 : is_expiring ? 1 : 0);
  shard_->set_counter(counter_name("security_files_refused"), files_->refused());
  return apply_keys();
}

void Ports::wait(int64_t timeout_us, const std::vector<int>& fds) {
  if (kafka_tls_ && kafka_tls_->has_handshakes_waiting()) timeout_us = 0;
  wait_fds_ = fds;
  if (kafka_) wait_fds_.push_back(kafka_->wake_fd());
  transport_.wait(timeout_us, wait_fds_);
  if (kafka_ && !was_readable(kafka_->wake_fd())) kafka_->note_idle();
}

}  // namespace strandlog::broker

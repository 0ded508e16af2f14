// Ports: the native, peer and Kafka ports of one life of the process.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "broker/daemon/job_threads.h"
#include "broker/daemon/password_thread.h"
#include "broker/daemon/security_files.h"
#include "broker/daemon/settings.h"
#include "broker/daemon/worker_thread.h"
#include "broker/shard.h"
#include "wire/security/local_users.h"
#include "wire/stream/tcp_server.h"
#include "wire/stream/threaded_server.h"
#include "wire/stream/tls_server.h"
#include "wire/zmq_transport.h"

namespace strandlog::broker {

/// Inside an application, a broker takes this fraction of the descriptor limit for each of its idle
/// files, native connections, Kafka connections and peers.
constexpr size_t kGuestShare = 8;

/// It must outlive the Shard that uses it.
class Ports {
 public:
  /// `files` is null without security, and `users` unless the broker is private.
  Ports(const BrokerConfig& config, const SecurityFiles* files, wire::LocalUsers* users,
        Clock& clock, bool owns_process);

  /// If an optional Kafka port is in use, `config` then advertises none.
  Result<void> listen(BrokerConfig& config, bool is_kafka_optional);
  Transport& transport() { return transport_; }
  KafkaPort kafka_port(TokenChecker* tokens);
  /// It interrupts wait() when it has finished.
  Worker& worker() { return worker_; }
  /// Null without worker threads.
  /// Ends a wait(), from any thread.
  void wake() { transport_.wake(); }
  JobPool* job_pool() { return jobs_ ? &*jobs_ : nullptr; }

  /// Before the shard's first turn: it decides whom the encrypted listeners admit.
  void attach(Shard& shard) { shard_ = &shard; }
  /// Between turns: applies reloaded keys, and publishes the counters.
  Result<void> refresh();
  /// Waits for the ports and for `fds`.
  void wait(int64_t timeout_us, const std::vector<int>& fds);
  /// Of one of the `fds`, right after wait().
  bool was_readable(int fd) const { return transport_.was_readable(fd); }

 private:
  wire::ZmqOptions transport_options(const BrokerConfig& config);
  Result<void> listen_for_kafka(KafkaConfig& kafka, size_t threads, bool is_optional);
  Result<void> apply_keys();
  /// Logs it, because neither Kafka clients nor peers can be told.
  std::string denial_of(int socket, const char* port);
  size_t max_connections(ListenerKind kind) const;

  const SecurityFiles* files_;
  wire::LocalUsers* users_;
  std::map<std::string, Time> next_denial_log_;  ///< by its text
  Clock& clock_;
  bool owns_process_;
  Shard* shard_ = nullptr;
  std::shared_ptr<const security::KeyFile> keys_;
  wire::ZmqTransport transport_;
  std::unique_ptr<wire::TcpServer> kafka_;
  std::optional<wire::TlsServer> kafka_tls_;  ///< unless the threads do that
  std::unique_ptr<wire::ThreadedServer> kafka_threads_;
  std::optional<PasswordThread> passwords_;
  std::vector<int> wait_fds_;
  std::optional<JobThreads> jobs_;
  WorkerThread worker_{[this] { transport_.wake(); }};
};

}  // namespace strandlog::broker

// Client: one connection to a cluster; makes producers, consumers and an admin.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "strandlog/monitoring.h"
#include "strandlog/result.h"

namespace strandlog::client {

using std::chrono::milliseconds;

struct TopicPartition {
  std::string topic;
  int32_t partition = 0;
  auto operator<=>(const TopicPartition&) const = default;
};

struct ClientConfig {
  std::vector<std::string> servers = {"127.0.0.1:7400"};  ///< any brokers of the cluster
  std::string client_id = "strandlog";
  milliseconds request_timeout{5000};  ///< one request to one broker
  milliseconds connect_timeout{5000};  ///< reaching any broker at all
  /// security.key.file: the user's key file, for a secure cluster. The client reloads it when it
  /// changes. Empty: the variable STRANDLOG_KEY_FILE, if that is set.
  std::string key_file = {};
  /// security.allow.plaintext, or STRANDLOG_ALLOW_PLAINTEXT=true: a client with a key also uses
  /// brokers that do not encrypt. Only for the time in which a cluster is being secured.
  bool allow_plaintext = false;
  LogLevel log_level = LogLevel::kWarn;  ///< log.level
  LogCallback on_log = {};               ///< without it, messages go to stderr
  /// It runs on the library's thread, like a producer's callback.
  std::function<void(const ConnectionEvent&)> on_connection = {};
  bool reads_environment = true;  ///< false: it ignores the two variables above
};

/// Sets one by its Kafka name ("linger.ms") and a text, as files have them: "5", "5ms", "128KiB",
/// "true". Producers' and consumers' settings have the same. kInvalidArgument names the nearest
/// name, or what is allowed; bounds are checked when the configuration is used.
STRANDLOG_API Result<void> set(ClientConfig& config, const std::string& name,
                               const std::string& value);

class Producer;
class Consumer;
class QueueConsumer;
class Admin;
class KeyReader;
class Replay;
struct ReplaySpec;
struct ProducerConfig;
struct ConsumerConfig;

/// Owns the library's thread and its sockets. Any thread may call it. It must outlive what it
/// made. In the child of a fork(), they all return kClosed; the child can create its own Client.
class STRANDLOG_API Client {
 public:
  /// Starts the thread; connects lazily, so an absent cluster is reported by the first request.
  /// kInvalidArgument for an address that is not HOST:PORT, or a key file that cannot be used.
  static Result<Client> connect(ClientConfig config);
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  ~Client();

  Result<Producer> producer(ProducerConfig config);
  Result<Consumer> consumer(ConsumerConfig config);
  /// Joins a queue. kNotFound unless it exists; see Admin::create_queue().
  Result<QueueConsumer> queue_consumer(const std::string& queue);
  /// Admin::list_jobs() shows `worker`, such as a host name and a process ID, instead of the client
  /// ID.
  Result<QueueConsumer> queue_consumer(const std::string& queue, const std::string& worker);
  /// Each lookup is retried for up to `timeout`.
  Result<KeyReader> key_reader(milliseconds timeout = milliseconds{30'000});
  /// Plans it. kOutOfRange if its start is deleted, kInvalidArgument for swapped bounds, and
  /// kConflict where the spec needs `retarget` or `force`.
  Result<Replay> replay(ReplaySpec spec);
  Admin admin();
  /// By address. Like all statistics, it sends no request.
  std::map<std::string, BrokerStatistics> statistics() const;
  /// For a program that wants to end: every call that waits, now or later, of this client and of
  /// what it made, answers kInterrupted at once instead of waiting on, poll() also when it has
  /// records: none of them counts as given. Records on their way stay on their way:
  /// each close() still waits as long as it is told. It is async-signal-safe.
  void interrupt() noexcept;

 private:
  friend class Producer;
  friend class Consumer;
  friend class QueueConsumer;
  friend class Admin;
  friend class Runtime;
  class Impl;
  explicit Client(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace strandlog::client

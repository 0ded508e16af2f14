// Broker: a Strandlog broker inside the application's process. Link strandlog::broker.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "strandlog/client.h"

namespace strandlog {

struct BrokerOptions {
  std::string data_dir = {};  ///< created if it is missing; strandlogd can open it too
  /// Those of strandlogd. A port of 0 takes a free one, and that on 127.0.0.1 is the default.
  /// Without `seeds`, a new broker is a cluster of its own.
  std::map<std::string, std::string> settings = {};
  bool kafka = false;  ///< opens a Kafka port, as the setting listen.kafka does
  /// It begins when the directory is open, because a recovery is not interrupted.
  std::chrono::milliseconds start_timeout{60'000};
  /// Gets the messages from log.level on, which is warn by default. Without it, they go to stderr.
  client::LogCallback on_log = {};
  /// The broker has stopped by itself, such as after a disk error. It runs on the broker's thread,
  /// and must not throw.
  std::function<void(const client::Error&)> on_failure = {};
};

/// It has its own threads, and clients reach it over TCP. Any thread may call it, but not the child
/// of a fork(). A broken internal invariant aborts the process, because continuing could lose data.
class STRANDLOG_API Broker {
 public:
  /// Returns when it serves clients. With `seeds`, or if its directory belongs to a cluster of
  /// several, it may return when its ports are open, because the other brokers may start later.
  /// kInvalidArgument for a setting, kLocked if another broker has the directory, kConflict for a
  /// port in use.
  static client::Result<Broker> start(BrokerOptions options);
  Broker(Broker&&) noexcept;
  Broker& operator=(Broker&&) noexcept;
  /// Stops it.
  ~Broker();

  /// For ClientConfig::servers.
  std::vector<std::string> servers() const;
  /// For Kafka's bootstrap.servers; empty without a Kafka port.
  std::string kafka_servers() const;
  /// For the `seeds` of other brokers.
  std::string peer_address() const;
  /// Empty without the setting listen.http.
  std::string http_address() const;

  /// Waits until it is a registered member of a cluster that has a controller.
  client::Result<void> wait_until_ready(std::chrono::milliseconds timeout);
  /// Hands over its leaderships, and closes its ports and files. Returns the failure that has
  /// stopped it, if one has.
  client::Result<void> stop();

 private:
  friend class TestCluster;
  class Impl;
  explicit Broker(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace strandlog

// TestCluster: real brokers inside a test's process, on free ports. Link strandlog::broker.
#pragma once

#include "strandlog/broker.h"

namespace strandlog {

struct TestClusterOptions {
  int brokers = 3;  ///< 1 to 9; their IDs begin at 1
  /// For every broker, as in BrokerOptions. The cluster sets IDs, directories, addresses and seeds.
  std::map<std::string, std::string> settings = {};
  std::string parent_dir = {};                ///< of its temporary directory; empty: TMPDIR or /tmp
  std::chrono::milliseconds timeout{60'000};  ///< of each call that waits
  client::LogCallback on_log = {};            ///< log.level is error by default
  std::function<void(int broker, const client::Error&)> on_failure = {};
};

/// For one thread at a time. A broker keeps its ports while it is down.
class STRANDLOG_API TestCluster {
 public:
  /// Returns when the cluster serves clients.
  static client::Result<TestCluster> start(TestClusterOptions options = {});
  TestCluster(TestCluster&&) noexcept;
  TestCluster& operator=(TestCluster&&) noexcept;
  /// Ends the brokers, and deletes their directories.
  ~TestCluster();

  /// For ClientConfig::servers, in the order of the IDs.
  std::vector<std::string> servers() const;
  /// For Kafka's bootstrap.servers.
  std::string kafka_servers() const;

  // These return kNotFound for an unknown ID.

  /// Ends it without an orderly stop. As after SIGKILL, its files keep what it has written.
  client::Result<void> crash(int broker);
  client::Result<void> stop(int broker);
  /// Crashes it if it runs, and deletes its data.
  client::Result<void> wipe(int broker);
  /// Stops it if it runs, and starts it. Returns when its ports are open.
  client::Result<void> restart(int broker);

  /// Waits until Admin::health() finds no fault with the replication: all brokers run, and every
  /// partition has a leader and all its replicas in sync. Call it before wiping the next broker.
  client::Result<void> wait_until_healthy();
  /// Waits until the running brokers are ready and every partition has a leader. Others may be
  /// down.
  client::Result<void> wait_for_leaders();
  /// Stops all brokers, and returns the first failure of one.
  client::Result<void> stop();

 private:
  class Impl;
  explicit TestCluster(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace strandlog

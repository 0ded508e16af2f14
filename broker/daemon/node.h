// Node: a whole broker on the real clock, disk and network. strandlogd and strandlog::Broker run
// one.
#pragma once

#include <memory>

#include "broker/daemon/settings.h"
#include "broker/shard.h"
#include "wire/security/local_users.h"

namespace strandlog::broker {

/// The program around a Node. The node's thread calls it, between turns.
class NodeHost {
 public:
  virtual ~NodeHost() = default;
  /// When it is readable, the node calls on_control(), which must read it.
  virtual int control_fd() const = 0;
  /// An error ends the node at once, without an orderly stop.
  virtual Result<void> on_control(Shard& shard) = 0;
  /// The ports and the store are open. It can be called again, as after a quarantine.
  virtual void on_open() {}
  virtual void on_state(const std::string& /*state*/) {}
  virtual void on_turn(const Shard& /*shard*/) {}
};

/// It changes nothing that belongs to the process as a whole, such as signals and limits.
class Node {
 public:
  /// Reads the key files, and starts no thread.
  static Result<Node> prepare(OptionValues values, Settings settings);
  /// Tries the data directory and the OAuth keys, and changes nothing.
  Result<void> check();
  /// Serves on this thread, until a stop that the host has begun is complete, or until a failure.
  Result<void> run(NodeHost& host);

  /// A change counts when the data directory is opened again.
  BrokerConfig& config() { return settings_.broker; }

 private:
  class Runner;
  Node(OptionValues values, Settings settings)
      : values_(std::move(values)), settings_(std::move(settings)) {}

  OptionValues values_;
  Settings settings_;
  std::unique_ptr<SecurityFiles> files_;  ///< null without security
  std::unique_ptr<TokenKeys> tokens_;     ///< null without OAuth
  std::unique_ptr<wire::LocalUsers> users_;  ///< null unless the broker is private
};

}  // namespace strandlog::broker

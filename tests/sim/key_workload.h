// KeyWorkload: clients that race on a few keys of an indexed topic in a simulated cluster.
#pragma once

#include <list>

#include "strandlog/keys.h"
#include "tests/sim/client_process.h"
#include "tests/sim/key_history.h"

namespace strandlog::sim {

/// Three clients make conditional appends, plain writes and writes with IDs, several at a time, and
/// look keys up. A fourth writes in transactions, and a fifth follows the log. All use the public
/// client. KeyOperations judges what they see.
class KeyWorkload {
 public:
  enum class Cleanup : uint8_t { kNone, kCompaction, kExpiry };
  struct Options {
    Cleanup cleanup = Cleanup::kNone;  ///< kExpiry includes trims
    uint32_t replication = 3;
    int64_t pause_ms = 100;  ///< between a client's operations, on average
    bool trusts_time = true;
    std::map<std::string, std::string> settings = {};
  };
  static constexpr const char* kTopic = "keys";
  static constexpr uint32_t kPartitions = 2;

  /// Creates the topic, which needs a healthy cluster.
  KeyWorkload(SimCluster& cluster, uint64_t seed, const Options& options);
  ~KeyWorkload();

  /// I24: in a healed cluster, each key can be read and appended to. Then it ends the clients, and
  /// checks their operations.
  void finish();
  /// After finish(), when the topic has been replaced by a restored one.
  void continue_after_restore();
  const KeyOperations& operations() const { return operations_; }
  uint64_t refusals() const { return refusals_; }

 private:
  using Write = KeyOperations::Write;

  void start_clients();
  ClientProcess& start(const std::function<void(ClientProcess&)>& program);
  void race(ClientProcess& process);
  void transact(ClientProcess& process);
  void follow(ClientProcess& process);
  void trim(ClientProcess& process);
  /// False if it has failed.
  bool look_up(client::KeyReader& reader, const std::string& key, int64_t& offset);
  void list(client::KeyReader& reader, const std::string& key);
  void send(client::Producer& producer, const std::string& key, std::optional<int64_t> expects);
  Write& new_write(const std::string& key, bool may_have_id);
  void complete(const std::vector<Write*>& writes, const client::Result<client::Ack>& ack);
  void observe(const client::ConsumedRecord& record);
  std::string any_key();
  /// The highest among the running replicas, so far.
  int64_t log_start(const std::string& key);
  Time now() { return cluster_.schedule().now(); }

  SimCluster& cluster_;
  Dice dice_;
  const Options options_;
  KeyOperations operations_;
  uint64_t writes_ = 0, refusals_ = 0;
  uint32_t clients_ = 0;
  std::array<int64_t, kPartitions> log_starts_ = {};
  bool is_stopping_ = false;
  std::list<ClientProcess> processes_;
};

}  // namespace strandlog::sim

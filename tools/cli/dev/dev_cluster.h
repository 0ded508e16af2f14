// DevCluster: the files of a development cluster in one directory, and its brokers' processes.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "tools/cli/dev/dev_process.h"
#include "tools/cli/frame/output.h"

namespace strandlog::tools {

/// Holds D/dev.lock while it lives, so that two commands never change one cluster at once. One
/// thread. Broker numbers begin at 1.
class DevCluster {
 public:
  /// Opens what D/dev.json records. kNotFound without one; waits up to 30 s for the lock, then
  /// kLocked.
  static Result<DevCluster> open(const std::string& directory);
  /// Opens, or makes D with this shape. kConflict when D records another shape.
  static Result<DevCluster> open_or_make(const std::string& directory, std::optional<int> brokers,
                                         std::optional<int> port_base, bool is_secure = false);
  DevCluster(DevCluster&& other) noexcept;
  DevCluster& operator=(DevCluster&&) = delete;
  ~DevCluster();

  int size() const { return static_cast<int>(processes_.size()); }
  const std::string& directory() const { return directory_; }
  bool is_secure() const { return is_secure_; }
  /// As `security init` makes it.
  std::string security_path() const { return directory_ + "/security"; }
  /// Writes ca.pem and admin.kcat.conf into the directory of a secure cluster.
  Result<void> write_client_files() const;
  /// Of the broker, or of the clone with this number of it.
  std::string endpoint(int broker, int clone = 0) const;
  std::string peer(int broker, int clone = 0) const;
  /// Nothing if the broker's file has no Kafka listener, as in a cluster that version 0.1.0 made.
  std::optional<std::string> kafka_endpoint(int broker) const;
  std::optional<std::string> http_endpoint(int broker) const;
  std::vector<std::string> endpoints() const;
  /// Of a text that names a broker.
  Result<int> number_of(const std::string& text) const;
  /// What strandlogd is to read that runs the broker, or a clone of it, on this data.
  std::string config_text(int broker, const std::string& data, int clone = 0) const;
  std::string data_path(int broker) const;
  std::string log_path(int broker) const;
  std::string config_path(int broker) const { return path(broker, ".conf"); }
  /// Unsets the variables that would override what the brokers' files say of each.
  static void clear_broker_environment();
  ProcessState state(int broker) const { return process_state(processes_[slot(broker)]); }
  const ProcessId& process(int broker) const { return processes_[slot(broker)]; }

  /// kConflict when something else listens at an address of a stopped broker.
  Result<void> check_ports(int broker) const;
  /// Starts the daemon if it is not running and records the process.
  Result<void> start(int broker, const std::string& program);
  /// SIGKILL, and waits until it is gone. A stopped broker stays as it is.
  Result<void> kill(int broker);
  /// SIGTERM, so that wait_stopped() can wait for several at once.
  void terminate(int broker);
  /// kTimeout when the broker still runs after `patience`.
  Result<void> wait_stopped(int broker, std::chrono::milliseconds patience);
  Result<void> pause(int broker);
  Result<void> resume(int broker);
  /// kConflict when it runs, with what needs it stopped.
  Result<void> check_stopped(int broker, const std::string& what) const;
  /// Deletes the data of a stopped broker; kConflict when it runs.
  Result<void> wipe(int broker);
  /// Deletes everything this class made, all brokers being stopped, and D itself if then empty.
  Result<void> remove_all();

  /// The last lines of a broker's log.
  std::string log_tail(int broker, size_t lines) const;

 private:
  DevCluster(std::string directory, int lock) : directory_(std::move(directory)), lock_(lock) {}
  static Result<DevCluster> locked(const std::string& directory);
  Result<bool> load();
  std::optional<std::string> configured(int broker, const std::string& setting, int offset) const;
  Result<void> save() const;
  Result<void> make_keys() const;
  Result<void> write_config(int broker) const;
  /// "strandlog dev kill 2 --dir D", for error texts.
  std::string verb(const std::string& name, int broker) const;
  std::string path(int broker, const std::string& end) const;
  size_t slot(int broker) const { return static_cast<size_t>(broker - 1); }

  std::string directory_;  ///< absolute
  int lock_ = -1;
  int port_base_ = 0;
  bool is_secure_ = false;
  std::vector<ProcessId> processes_;
};

/// What the brokers' configuration can name: some characters would end or change a line of it.
Result<std::string> absolute_path(const std::string& directory);
/// As a shell takes it for one word.
std::string shell_word(const std::string& path);
/// Replaces a file's content in one step.
Result<void> write_file(const std::string& path, const std::string& text);
/// kNotFound when there is none.
Result<std::string> read_file(const std::string& path);

}  // namespace strandlog::tools

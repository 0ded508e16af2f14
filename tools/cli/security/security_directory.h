// SecurityDirectory: the keys and certificates of a whole cluster, as `security init` lays them
// out.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/security/certificates.h"
#include "base/security/key_file.h"
#include "tools/cli/security/client_configs.h"

namespace strandlog::tools {

/// Each broker's folder has everything that this broker needs, and no secret of another. Every
/// method writes its changes before it returns. After an interruption, repeat the call.
class SecurityDirectory {
 public:
  using Hosts = std::vector<std::string>;
  static constexpr const char* kAdmin = "admin";

  /// The brokers get the IDs from 1. kConflict unless `path` is empty or absent.
  static Result<SecurityDirectory> create(const std::string& path,
                                          const std::vector<Hosts>& brokers, int days);
  /// kNotFound if `path` is no such directory.
  static Result<SecurityDirectory> open(const std::string& path);

  const std::string& path() const { return path_; }
  std::string broker_path(BrokerId id) const {
    return path_ + "/broker-" + std::to_string(id.value);
  }
  std::vector<BrokerId> brokers() const;
  const std::vector<security::PublicKey>& cluster_keys() const { return shared_.cluster_keys; }
  Result<KafkaCredentials> admin_credentials() const;

  /// An existing broker gets a new certificate, and keeps its key.
  Result<void> add_broker(BrokerId id, const Hosts& hosts, int days);
  Result<void> remove_broker(BrokerId id);
  Result<void> renew_certificates(int days);
  Result<void> reset_password();
  Result<security::Certificate> issue_client_certificate(const std::string& user, int days) const;

  // The steps of a rotation. kConflict out of order.
  /// Makes the next keys, which everybody then trusts.
  Result<void> prepare_rotation(bool replaces_authority);
  /// Uses them.
  Result<void> switch_keys(int days);
  /// Stops trusting the old ones.
  Result<void> finish_rotation();

 private:
  explicit SecurityDirectory(std::string path) : path_(std::move(path)) {}

  Result<std::string> read(const std::string& name) const;
  Result<void> write(const std::string& name, const std::string& text) const;
  Result<security::Certificate> authority() const;
  Result<void> issue_certificate(BrokerId id, const Hosts& hosts, int days) const;
  Result<void> publish_authorities(const std::string& pem) const;
  void trust_own_keys();
  Result<void> save_keys() const;

  std::string path_;          ///< absolute
  security::KeyFile shared_;  ///< all but `own`
  std::map<BrokerId, std::vector<security::SecretKey>> broker_keys_;
  std::vector<security::SecretKey> admin_keys_;
};

}  // namespace strandlog::tools

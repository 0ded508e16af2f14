// Users, ACLs and quotas, as Admin manages them. docs/SECURITY.md explains the model.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace strandlog::client {

/// Credentials to add to a user, and to revoke.
struct UserChange {
  std::string name;
  std::optional<std::string> password = {};  ///< for SCRAM and PLAIN; only a verifier is sent
  bool revoke_password = false;
  std::vector<std::string> add_keys = {};  ///< public keys: "pub-" and 64 hexadecimal digits
  std::vector<std::string> revoke_keys = {};
  /// Whether a client certificate with this common name logs in.
  std::optional<bool> accept_certificate = {};
};

struct UserDescription {
  std::string name;
  bool is_admin = false;                ///< a super user from the brokers' key files
  std::vector<std::string> mechanisms;  ///< "SCRAM-SHA-256", "SCRAM-SHA-512"
  std::vector<std::string> keys;
  bool accepts_certificate = false;
};

struct UserList {
  std::vector<UserDescription> users;
  std::vector<std::string> cluster_keys;  ///< for the lines "cluster" of a key file
};

/// The numbers are Kafka's.
enum class AclResource : uint8_t { kTopic = 2, kGroup = 3, kCluster = 4, kTransactionalId = 5 };
enum class AclOperation : uint8_t {
  kAll = 2,
  kRead = 3,
  kWrite = 4,
  kCreate = 5,
  kDelete = 6,
  kAlter = 7,
  kDescribe = 8,
  kClusterAction = 9,
  kDescribeConfigs = 10,
  kAlterConfigs = 11,
  kIdempotentWrite = 12,
};

struct Acl {
  std::string user;  ///< "*": every user
  AclResource resource = AclResource::kTopic;
  std::string name = {};  ///< "*": every name; empty for the cluster
  AclOperation operation = AclOperation::kRead;
  bool is_prefix = false;
  bool is_deny = false;
  std::string host = "*";  ///< or an IP address
  bool operator==(const Acl&) const = default;
};

/// Limits of one user on each broker.
struct Quota {
  std::string user = {};  ///< empty: the default for all users
  std::optional<uint64_t> produce_bytes_per_second = {};
  std::optional<uint64_t> fetch_bytes_per_second = {};
  std::optional<uint64_t> connections = {};
};

}  // namespace strandlog::client

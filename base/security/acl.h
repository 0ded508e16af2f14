// Access control entries, on Kafka's model and with Kafka's numbers.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace strandlog::security {

enum class Resource : uint8_t { kTopic = 2, kGroup = 3, kCluster = 4, kTransactionalId = 5 };

enum class Operation : uint8_t {
  kAll = 2,
  kRead = 3,
  kWrite = 4,
  kCreate = 5,
  kDelete = 6,
  kAlter = 7,
  kDescribe = 8,
  kClusterAction = 9,  ///< accepted for Kafka's tools; no request needs it
  kDescribeConfigs = 10,
  kAlterConfigs = 11,
  kIdempotentWrite = 12,
};

/// As a user, a host or a literal name: every one.
constexpr const char* kWildcard = "*";
/// The name of the only resource of type kCluster.
constexpr const char* kClusterName = "kafka-cluster";

/// The order of the members is the order in which the authorizer searches.
struct Acl {
  std::string user;
  Resource resource = Resource::kTopic;
  bool is_prefix = false;
  std::string name;
  Operation operation = Operation::kAll;
  std::string host = kWildcard;  ///< an IP address
  bool is_deny = false;
  auto operator<=>(const Acl&) const = default;  // NOLINT(modernize-use-nullptr)

  Result<void> check() const;
  /// Such as: allow alice read on topic orders
  std::string text() const;
};

constexpr std::array<std::pair<Operation, std::string_view>, 11> kOperationNames = {{
    {Operation::kAll, "all"},
    {Operation::kRead, "read"},
    {Operation::kWrite, "write"},
    {Operation::kCreate, "create"},
    {Operation::kDelete, "delete"},
    {Operation::kAlter, "alter"},
    {Operation::kDescribe, "describe"},
    {Operation::kClusterAction, "cluster-action"},
    {Operation::kDescribeConfigs, "describe-configs"},
    {Operation::kAlterConfigs, "alter-configs"},
    {Operation::kIdempotentWrite, "idempotent-write"},
}};

/// A client's address as ACLs name it. An IPv6 socket reports an IPv4 client as ::ffff:a.b.c.d.
std::string canonical_host(std::string_view address);

/// Empty for a number that is not in the enumeration.
std::string_view name_of(Operation operation);
std::string_view name_of(Resource resource);
/// Such as: topic orders, or: the cluster
std::string describe_resource(Resource resource, std::string_view name);

}  // namespace strandlog::security

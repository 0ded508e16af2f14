// What a principal may do with a resource, as KIP-430 reports it.
#pragma once

#include <initializer_list>

#include "broker/security/authorizer.h"

namespace strandlog::broker {

/// One bit for each of the operations that the ACLs allow, at the operation's number.
inline int32_t operation_bits(const Authorizer& authorizer, const Principal& principal,
                              security::Resource resource, std::string_view name,
                              std::initializer_list<security::Operation> operations) {
  int32_t bits = 0;
  for (const security::Operation operation : operations) {
    if (authorizer.allows(principal, {operation, resource, name}))
      bits |= 1 << static_cast<int>(operation);
  }
  return bits;
}

inline int32_t topic_operations(const Authorizer& authorizer, const Principal& principal,
                                std::string_view name) {
  using enum security::Operation;
  return operation_bits(
      authorizer, principal, security::Resource::kTopic, name,
      {kRead, kWrite, kCreate, kDelete, kAlter, kDescribe, kDescribeConfigs, kAlterConfigs});
}

inline int32_t group_operations(const Authorizer& authorizer, const Principal& principal,
                                std::string_view name) {
  using enum security::Operation;
  return operation_bits(authorizer, principal, security::Resource::kGroup, name,
                        {kRead, kDelete, kDescribe, kDescribeConfigs, kAlterConfigs});
}

/// As in Kafka, none without the right to describe the cluster.
inline int32_t cluster_operations(const Authorizer& authorizer, const Principal& principal) {
  using enum security::Operation;
  if (!authorizer.allows(principal, Access::cluster(kDescribe))) return 0;
  return operation_bits(authorizer, principal, security::Resource::kCluster, security::kClusterName,
                        {kCreate, kAlter, kDescribe, kClusterAction, kDescribeConfigs,
                         kAlterConfigs, kIdempotentWrite});
}

}  // namespace strandlog::broker

// ACLs as Kafka's messages have them.
#pragma once

#include "base/security/acl.h"
#include "broker/common/kafka_names.h"
#include "wire/kafka/messages.h"

namespace strandlog::broker {

constexpr int8_t kAnyValue = 1;  // in every field of a filter
constexpr int8_t kMatchPattern = 2, kLiteralPattern = 3, kPrefixedPattern = 4;
constexpr int8_t kDenyPermission = 2, kAllowPermission = 3;
constexpr std::string_view kUserType = "User:";

/// In both directions.
inline std::string translate_resource_name(const security::Acl& acl) {
  return acl.resource == security::Resource::kTopic && !acl.is_prefix
             ? translate_topic_name(acl.name)
             : acl.name;
}

inline Result<security::Acl> native_acl(const kafka::CreateAclsRequest::Creation& asked) {
  if (!asked.principal.starts_with(kUserType))
    return Error{Code::kInvalidArgument, "a principal has the form User:NAME"};
  if ((asked.pattern_type != kLiteralPattern && asked.pattern_type != kPrefixedPattern) ||
      (asked.permission != kAllowPermission && asked.permission != kDenyPermission))
    return Error{Code::kInvalidArgument, "an ACL is literal or prefixed, and allows or denies"};
  security::Acl acl{asked.principal.substr(kUserType.size()),
                    static_cast<security::Resource>(asked.resource_type),
                    asked.pattern_type == kPrefixedPattern,
                    asked.resource_name,
                    static_cast<security::Operation>(asked.operation),
                    asked.host,
                    asked.permission == kDenyPermission};
  acl.name = translate_resource_name(acl);
  TRY(acl.check());
  return acl;
}

}  // namespace strandlog::broker

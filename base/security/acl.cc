#include "base/security/acl.h"

#include <arpa/inet.h>

#include "base/security/user.h"

namespace strandlog::security {
namespace {

constexpr size_t kMaxResourceName = 255;

/// The broker compares addresses as text, so another spelling would never match.
bool is_canonical_address(const std::string& host) {
  const int family = host.find(':') == std::string::npos ? AF_INET : AF_INET6;
  in6_addr address{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  return inet_pton(family, host.c_str(), &address) == 1 &&
         inet_ntop(family, &address, text.data(), text.size()) != nullptr &&
         host == canonical_host(text.data());
}

}  // namespace

std::string canonical_host(std::string_view address) {
  constexpr std::string_view kMappedPrefix = "::ffff:";
  if (address.starts_with(kMappedPrefix) && address.find('.') != std::string_view::npos)
    address.remove_prefix(kMappedPrefix.size());
  return std::string(address);
}

std::string_view name_of(Operation operation) {
  for (const auto& [known, name] : kOperationNames) {
    if (known == operation) return name;
  }
  return {};
}

std::string_view name_of(Resource resource) {
  switch (resource) {
    case Resource::kTopic:
      return "topic";
    case Resource::kGroup:
      return "group";
    case Resource::kCluster:
      return "cluster";
    case Resource::kTransactionalId:
      return "transactional-id";
  }
  return {};
}

std::string describe_resource(Resource resource, std::string_view name) {
  if (resource == Resource::kCluster) return "the cluster";
  return std::string(name_of(resource)) + " " + std::string(name.substr(0, kMaxResourceName));
}

Result<void> Acl::check() const {
  const auto invalid = [](const char* text) { return Error{Code::kInvalidArgument, text}; };
  if (user != kWildcard) TRY(check_external_name(user));
  // In the key of an ACL's row, the user ends at the first space that a host follows.
  for (size_t space = user.find(' '); space != std::string::npos;
       space = user.find(' ', space + 1)) {
    if (is_canonical_address(user.substr(space + 1, user.find(' ', space + 1) - space - 1)))
      return invalid("in an ACL's user, no IP address can follow a space");
  }
  if (name_of(resource).empty())
    return invalid("an ACL's resource is the cluster, a topic, a group or a transactional ID");
  if (name_of(operation).empty()) return invalid("this operation is not supported in an ACL");
  if (name.empty() || name.size() > kMaxResourceName)
    return invalid("an ACL's resource name must have 1 to 255 bytes");
  if (resource == Resource::kCluster && (name != kClusterName || is_prefix))
    return invalid("the cluster resource has the literal name kafka-cluster");
  const bool has_inner_wildcard =
      name.find('*') != std::string::npos && (is_prefix || name != kWildcard);
  if (resource == Resource::kTopic && has_inner_wildcard)
    return invalid(
        "\"*\" matches all topics only as the whole name; use a prefix for several topics");
  if (host != kWildcard && !is_canonical_address(host))
    return invalid("an ACL's host is \"*\" or one IP address in its shortest form");
  return {};
}

std::string Acl::text() const {
  return (is_deny ? "deny " : "allow ") + user + " " + std::string(name_of(operation)) + " on " +
         (is_prefix ? "prefixed " : "") + describe_resource(resource, name) +
         (host == kWildcard ? "" : " from " + host);
}

}  // namespace strandlog::security

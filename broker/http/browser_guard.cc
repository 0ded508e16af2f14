#include "broker/http/browser_guard.h"

#include <algorithm>

#include "base/option_types.h"
#include "wire/host_address.h"

namespace strandlog::http {

Result<void> check_host(const Request& request, const std::vector<std::string>& allowed) {
  const auto parsed = wire::parse_host_port(request.host);
  const std::string name = lowercase(parsed.ok() ? parsed->host : request.host);
  const auto matches = [&](const std::string& one) {
    return one.starts_with('*') ? name.ends_with(one.substr(1)) : name == one;
  };
  if (name.find('.') == std::string::npos || wire::is_ip_address(name) ||
      std::ranges::any_of(allowed, matches))
    return {};
  return Error{Code::kDenied,
               "the Host header does not name this broker: add the name to http.allowed.hosts"};
}

// A reverse proxy may change the Host header, so the browser's own verdict comes first.
Result<void> check_same_origin(const Request& request) {
  const bool is_same =
      !request.fetch_site.empty()
          ? request.fetch_site == "same-origin"
          : request.origin.empty() || request.origin.ends_with("://" + request.host);
  if (!is_same) return Error{Code::kDenied, "a page of another origin cannot send this request"};
  const std::string type = request.content_type.substr(0, request.content_type.find(';'));
  if (lowercase(trimmed(type)) != "application/json")
    return Error{Code::kInvalidArgument, "the request needs Content-Type: application/json"};
  return {};
}

}  // namespace strandlog::http

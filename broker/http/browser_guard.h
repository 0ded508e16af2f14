// Keeps foreign web pages from using the HTTP port through a visitor's browser.
#pragma once

#include <string>
#include <vector>

#include "broker/http/message.h"

namespace strandlog::http {

/// Against DNS rebinding: the Host header must be an IP address, a name without a dot, or one of
/// `allowed`. Those are in lower case, and may begin with "*".
Result<void> check_host(const Request& request, const std::vector<std::string>& allowed);

/// Against cross-site request forgery, for a request with a body. A browser sends JSON to another
/// origin only after a CORS preflight, which this port never grants.
Result<void> check_same_origin(const Request& request);

}  // namespace strandlog::http

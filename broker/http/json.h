// JSON for the HTTP API.
#pragma once

#include <nlohmann/json.hpp>

#include "broker/http/message.h"

namespace strandlog::http {

using Json = nlohmann::ordered_json;

/// Bytes that are not UTF-8 are replaced.
Response json_response(const Json& document, unsigned status = 200);

}  // namespace strandlog::http

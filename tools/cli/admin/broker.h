// What several commands say of brokers, and how they are named.
#pragma once

#include <string>

#include "strandlog/admin.h"
#include "tools/cli/frame/output.h"

namespace strandlog::tools {

/// "alive", or "unreachable, leaving".
std::string broker_state_text(const client::BrokerDescription& broker);
/// On its disk. Nothing if it does not respond within a second, or the user may not ask.
std::optional<uint64_t> free_bytes(client::Admin& admin, const client::BrokerDescription& broker);
Json broker_json(const client::BrokerDescription& broker);

/// kInvalidArgument when it is none.
Result<int32_t> broker_number(const std::string& text);

}  // namespace strandlog::tools

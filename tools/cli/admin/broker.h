// What several commands say of brokers, and how they are named.
#pragma once

#include <string>

#include "strandlog/admin.h"
#include "tools/cli/frame/output.h"

namespace strandlog::tools {

Json broker_json(const client::BrokerDescription& broker);

/// kInvalidArgument when it is none.
Result<int32_t> broker_number(const std::string& text);

}  // namespace strandlog::tools

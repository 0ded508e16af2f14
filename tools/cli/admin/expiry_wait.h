// The wait of a broker's expiry clock, as `cluster info` and `cluster accept-time` show it.
#pragma once

#include <optional>
#include <string>

#include "tools/cli/frame/command.h"

namespace strandlog::tools {

struct ExpiryWait {
  int32_t broker = 0;
  int64_t jump_ms = 0;  ///< negative: backward
  int64_t remaining_ms = 0;

  /// Nothing if the broker does not wait.
  static std::optional<ExpiryWait> of(const client::BrokerStatus& status);
  Json json() const;
  std::string text() const;
};

}  // namespace strandlog::tools

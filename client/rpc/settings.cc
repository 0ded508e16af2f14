// Settings: one form of refusal for all of them.
#include "client/rpc/settings.h"

#include "client/rpc/error.h"

namespace strandlog::client {

Result<void> check(const std::vector<Setting>& settings) {
  for (const auto& [name, value, least, most] : settings) {
    if (value >= least && value <= most) continue;
    return public_error(strandlog::Code::kInvalidArgument,
                        name + " must be " + std::to_string(least) + " to " + std::to_string(most) +
                            ", not " + std::to_string(value));
  }
  return {};
}

}  // namespace strandlog::client

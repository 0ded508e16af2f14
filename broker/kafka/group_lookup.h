// Reads groups from their coordinator, for the adapters.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "broker/coordinator/coordinator_errors.h"
#include "broker/kafka/backend.h"

namespace strandlog::broker {

/// For a request to a group's coordinator. Clients give up after 30 s.
constexpr int64_t kCoordinatorMs = 5000;

struct FoundGroup {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::optional<wire::GroupState> state;  ///< nothing: an error, or there is no such group
};

inline Task<FoundGroup> find_group(Backend& backend, std::string name) {
  auto task = backend.call<wire::DescribeGroupsAnswer>(
      wire::DescribeGroupsRequest{0, {std::move(name)}}, backend.now().plus_ms(kCoordinatorMs));
  auto outcome = co_await task;
  FoundGroup found;
  if (outcome.error) found.error = coordinator_error(*outcome.error);
  // The coordinator also reports a group whose offsets have expired. Kafka has forgotten it then.
  for (wire::GroupState& state : outcome.answer.groups) {
    if (state.used_ms != 0 || !state.members.empty() || state.expired.empty())
      found.state = std::move(state);
  }
  co_return found;
}

}  // namespace strandlog::broker

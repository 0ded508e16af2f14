// The limit on all subscriptions of a native or KIP-848 group.
#pragma once

#include "broker/common/config.h"
#include "wire/messages.h"

namespace strandlog::broker {

/// Estimates the size of a group whose `members` all subscribe as this one does.
inline bool has_too_many_subscriptions(const wire::GroupMember& member, size_t members,
                                       const GroupLimits& limits) {
  constexpr size_t kAlwaysAllowed = 1'000'000;  // as in version 0.3.0
  size_t bytes = 0;
  for (const std::string& topic : member.topics) bytes += sizeof(std::string) + topic.size();
  return members * member.topics.size() > kAlwaysAllowed &&
         members * bytes > 4 * limits.max_metadata_bytes;
}

}  // namespace strandlog::broker

// EndedSessions: the console sessions of one user that were ended before their expiry.
#pragma once

#include <map>
#include <string>

#include "wire/common_messages.h"

namespace strandlog::broker {

/// Session IDs sort by age.
struct EndedSessions {
  /// One more also ends the sessions that began before the oldest of them.
  static constexpr size_t kMaxListed = 64;

  std::map<std::string, bool> covers_older;  ///< by session ID

  static EndedSessions decode(const std::map<std::string, std::string>& row);
  bool contains(const std::string& id) const;
  wire::ChangeConfigs plan_end(const std::string& user, const std::string& id) const;
};

}  // namespace strandlog::broker

// Subscriptions: completes the incremental heartbeats of Kafka's consumer protocol (KIP-848).
#pragma once

#include <map>
#include <set>
#include <string>

#include "broker/catalog/catalog.h"
#include "broker/common/principal.h"

namespace strandlog::broker {

class Subscriptions {
 public:
  static constexpr size_t kMaxPatternBytes = 4096;

  explicit Subscriptions(const Catalog& catalog) : catalog_(catalog) {}

  /// The member as the heartbeat describes it. What the heartbeat leaves out comes from `known`,
  /// which may be null. The topics include those that match the pattern now. kInvalidArgument for
  /// a pattern that RE2 does not accept, and kTooLarge for more than 1000 topics.
  Result<wire::GroupMember> complete(const wire::GroupHeartbeatRequest& request,
                                     const wire::GroupMember* known,
                                     const TopicFilter& may_match = {});

 private:
  Result<std::set<std::string>> matches_of(const std::string& pattern);

  const Catalog& catalog_;
  std::map<std::string, std::set<std::string>> matches_;  ///< by pattern
  Index matched_at_;                                      ///< the catalog's index
};

}  // namespace strandlog::broker

// Subscriptions: completes the incremental heartbeats of Kafka's consumer protocol (KIP-848).
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "broker/common/principal.h"
#include "broker/common/turn.h"

namespace strandlog::broker {

/// Each pattern is matched once against each topic name. A turn does a limited amount of that.
class Subscriptions {
 public:
  static constexpr size_t kMaxPatternBytes = 4096;

  Subscriptions(const Catalog& catalog, const Turn& turn, const GroupLimits& limits)
      : catalog_(catalog), turn_(turn), limits_(limits) {}

  /// The member as the heartbeat describes it. What the heartbeat leaves out comes from `known`,
  /// which may be null. The topics include those that match the pattern now. kInvalidArgument for
  /// a pattern that RE2 does not accept or that is too complex, kTooLarge for too many
  /// topics, and kBusy until a new pattern has been matched against all topics.
  Result<wire::GroupMember> complete(const wire::GroupHeartbeatRequest& request,
                                     const wire::GroupMember* known,
                                     const TopicFilter& may_match = {});
  /// kTooLarge if a member cannot subscribe to this many topics.
  Result<void> check_count(size_t topics) const;
  /// Goes on with unfinished patterns, and forgets unused ones.
  void tick();

 private:
  struct Pattern {
    std::vector<bool> matches;  ///< of the first `names_`
    bool was_complete = false;  ///< it only lacks the newest topics
    Time used;
  };

  Result<std::set<std::string>> matches_of(const std::string& text, const TopicFilter& may_match);
  void add_new_names();
  Result<void> match_more(const std::string& text, Pattern& pattern);

  const Catalog& catalog_;
  const Turn& turn_;
  const GroupLimits& limits_;
  std::set<std::string> known_names_;      ///< also of deleted topics
  std::vector<const std::string*> names_;  ///< the same, in the order of their arrival
  std::optional<Index> names_at_;          ///< the catalog's index
  std::map<std::string, Pattern> patterns_;
  std::string last_continued_;
  Time worked_at_;
  uint64_t work_ = 0;  ///< in that turn
};

}  // namespace strandlog::broker

// TopicIds: checks that many partitions exist, with one lookup for each topic.
#pragma once

#include <map>
#include <string>

#include "client/rpc/error.h"
#include "client/runtime/runtime.h"

namespace strandlog::client {

/// For the length of one call. A lookup copies the routes of the whole topic, so one for each
/// partition would take quadratic time.
class TopicIds {
 public:
  /// The arguments are those of Runtime::lookup().
  TopicIds(Runtime& runtime, int64_t timeout_ms, Time since = {})
      : runtime_(runtime), timeout_ms_(timeout_ms), since_(since) {}

  /// kNotFound unless the topic has that partition.
  Result<TopicId> of(const TopicPartition& where) {
    Known& known = topics_[where.topic];
    if (where.partition < 0 || static_cast<size_t>(where.partition) >= known.partitions) {
      ASSIGN(const TopicRoute route, runtime_.lookup(where, timeout_ms_, since_));
      known = {route.id, route.partitions.size()};
    }
    return known.id;
  }
  /// The same, with kInvalidArgument for a negative number.
  Result<void> check(const TopicPartition& where) {
    if (where.partition < 0)
      return public_error(strandlog::Code::kInvalidArgument,
                          "partition " + std::to_string(where.partition) + " is negative");
    TRY(of(where));
    return {};
  }

 private:
  struct Known {
    TopicId id;
    size_t partitions = 0;
  };
  Runtime& runtime_;
  const int64_t timeout_ms_;
  const Time since_;
  std::map<std::string, Known> topics_;
};

}  // namespace strandlog::client

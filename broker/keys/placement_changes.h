// PlacementChanges: refuses more partitions, or another partitioner, for an indexed topic that has
// records. It also refuses more partitions while an ordered queue has a job with a long delay.
#pragma once

#include <list>

#include "broker/view/router.h"

namespace strandlog::broker {

/// They would move its keys. A record that arrives during the check is caught afterwards, when
/// every partition is checked for misplaced keys.
class PlacementChanges {
 public:
  explicit PlacementChanges(const Router& router) : router_(router) {}

  /// Fails the request, or calls `proceed`, now or in resume().
  void admit(const ReplyTo& to, const wire::AlterTopicRequest& request, uint32_t deadline_ms,
             std::function<void()> proceed);
  void resume();

 private:
  struct Check {
    ReplyTo to;
    std::function<void()> proceed;
    Async<> verdict;
  };

  const Router& router_;
  std::list<Check> checks_;
};

}  // namespace strandlog::broker

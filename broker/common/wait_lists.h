// WaitLists: who waits for news of each replica.
#pragma once

#include <boost/intrusive/list.hpp>
#include <unordered_map>

#include "base/ids.h"

namespace strandlog::broker {

/// The base of a waiter. It leaves its list when it is destroyed, and must not move while it waits.
using WaitHook =
    boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

/// The waiters belong to their callers, so beginning and ending a wait allocates nothing.
template <class Waiter>
class WaitLists {
 public:
  void add(Uid replica, Waiter& waiter) {
    lists_[replica].push_back(waiter);
    if (lists_.size() < cleanup_size_) return;
    std::erase_if(lists_, [](const auto& list) { return list.second.empty(); });
    cleanup_size_ = 2 * lists_.size() + kSpareLists;
  }

  /// Ends the replica's waits in the order of their beginning. `wake` must not call add().
  template <class Wake>
  void wake_all(Uid replica, const Wake& wake) {
    const auto found = lists_.find(replica);
    while (found != lists_.end() && !found->second.empty()) {
      Waiter& waiter = found->second.front();
      found->second.pop_front();
      wake(waiter);
    }
  }

 private:
  static constexpr size_t kSpareLists = 1024;
  using List = boost::intrusive::list<Waiter, boost::intrusive::constant_time_size<false>>;

  std::unordered_map<Uid, List> lists_;  // order never escapes
  size_t cleanup_size_ = kSpareLists;
};

}  // namespace strandlog::broker

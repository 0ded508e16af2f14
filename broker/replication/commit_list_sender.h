// CommitListSender: delivers the commit indexes of all Raft groups to one other broker.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "wire/messages.h"

namespace strandlog::broker {

/// It holds at most one notice for each replica on that broker. wire/frames.md has the protocol.
class CommitListSender {
 public:
  static constexpr size_t kMaxNotices = 8192;
  static constexpr uint32_t kRepeatTicks = 10;

  /// Replaces an earlier notice for the same replica.
  void add(const wire::CommitNotice& notice);
  void on_acknowledged(uint64_t number);
  /// Notices that have waited too long for their acknowledgement become due again.
  void tick();
  /// The session has ended, and the groups will tell their followers again.
  void clear();

  bool has_due() const { return !due_.empty(); }
  /// Requires has_due().
  wire::CommitList take();

 private:
  struct Open {
    wire::CommitNotice notice;
    uint64_t list = 0;  ///< 0: it is in `due_`
  };

  std::map<Uid, Open> open_;
  std::vector<Uid> due_;
  uint64_t sent_ = 0;          ///< the number of the last list
  uint64_t acknowledged_ = 0;  ///< no list up to it needs an acknowledgement
  uint32_t waited_ticks_ = 0;
};

}  // namespace strandlog::broker

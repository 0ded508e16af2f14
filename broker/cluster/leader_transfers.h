// LeaderTransfers: "let that broker lead", answered once another one leads.
#pragma once

#include <vector>

#include "broker/view/context.h"

namespace strandlog::broker {

/// Used by the shard's thread.
class LeaderTransfers {
 public:
  explicit LeaderTransfers(Context& context) : context_(context) {}

  /// kConflict when that broker has no vote in it or is silent, kBusy while another transfer runs,
  /// kTimeout when the leadership stayed here: its heir did not catch up in time.
  void handle(const ReplyTo& to, const wire::TransferLeaderRequest& request, uint32_t deadline_ms);
  void tick();

 private:
  struct Waiting {
    ReplyTo to;
    GroupId group;
    BrokerId heir;
    Time deadline;
  };
  bool is_over(const Waiting& waiting);

  Context& context_;
  std::vector<Waiting> waiting_;
};

}  // namespace strandlog::broker

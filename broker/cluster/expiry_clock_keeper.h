// ExpiryClockKeeper: keeps the expiry clock across restarts, and reports its waits.
#pragma once

#include <optional>

#include "broker/cluster/founding.h"
#include "broker/common/responder.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

class ExpiryClockKeeper {
 public:
  ExpiryClockKeeper(const ShardContext& context, const Founding& founding)
      : context_(context), founding_(founding) {}

  /// Starts the clock once the broker has a cluster.
  void tick();
  /// Into the next group commit.
  void save();
  void handle(const ReplyTo& to, const wire::AcceptTimeRequest& request);

 private:
  ExpiryClock::State stored_state() const;
  void report();

  const ShardContext context_;
  const Founding& founding_;
  Time saved_at_;
  int64_t saved_ms_ = 0;  ///< the clock's time then
  std::optional<Time> waits_since_;
  bool is_wait_reported_ = false;
};

}  // namespace strandlog::broker

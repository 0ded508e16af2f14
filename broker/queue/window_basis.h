// WindowBasis: what the parts of a DeliveryWindow share.
#pragma once

#include "base/env.h"
#include "broker/common/queue_settings.h"
#include "broker/queue/delivery_state.h"

namespace strandlog::broker {

struct QueueTime {
  Time now;
  int64_t wall_ms = 0;
  bool is_confirmed = true;                           ///< otherwise no not-before time passes
  int64_t expiry_behind_ms = 0, append_ahead_ms = 0;  ///< of `wall_ms`; see Turn

  /// Jobs up to this not-before time are due.
  int64_t due_until_ms() const { return is_confirmed ? wall_ms : 0; }
  int64_t wall_ms_at(Time time) const { return wall_ms + (time.us - now.us) / 1000; }
};

struct WindowLimits {
  size_t slots = SIZE_MAX;
  size_t ranges = SIZE_MAX;        ///< of what must fit one entry
  size_t demand = SIZE_MAX;        ///< it reads until more jobs than this are available
  int64_t retention_ms = -1;       ///< of the topic
  size_t due_jobs = SIZE_MAX;      ///< it releases no more while so many wait for workers
  size_t unsaved_jobs = SIZE_MAX;  ///< in the index
  uint64_t max_unpacked_bytes = 0;
};

struct WindowBasis {
  DeliveryState state;
  QueueRule rule;
  QueueTime time;
  WindowLimits limits = {};
};

}  // namespace strandlog::broker

// I70: a fetch response has only what Kafka's own log could hold for the same history.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace strandlog::sim {

/// Empty if the response keeps the rule, or is not that of a fetch. `request` has its length
/// prefix. `may_have_dropped_marker` tells whether compaction can have removed a transaction's
/// marker.
std::string fault_in_served_shape(const std::vector<Bytes>& request, const Bytes& response,
                                  const std::function<bool()>& may_have_dropped_marker);

}  // namespace strandlog::sim

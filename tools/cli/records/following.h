// Prints a topic without a group and without an end.
#pragma once

#include <optional>
#include <vector>

#include "base/time_window.h"
#include "strandlog/consumer.h"
#include "tools/cli/records/record_view.h"

namespace strandlog::tools {

struct Following {
  std::map<client::TopicPartition, client::Position> from = {};
  std::optional<uint64_t> count;
  TimeWindow times = {};
  bool grows = false;  ///< it also reads the partitions that the topic gets meanwhile
};

/// Until it is interrupted, has its count, or the output is closed.
Result<Exit> follow_topic(Invocation& invocation, client::Client& client,
                          client::Consumer& consumer, const Following& following, RecordView view);

}  // namespace strandlog::tools

// A consumer group's position in one partition.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "wire/topic_partition.h"

namespace strandlog::wire {

struct CommittedOffset {
  /// As `leader_epoch`, from feature level 17: a link has copied the offset. Clients see -1.
  static constexpr int32_t kCopied = -2;

  TopicPartition where;
  Offset offset;  ///< of the next record to read
  std::string metadata = {};
  int64_t time_ms = 0;  ///< by the log's own time
  int32_t leader_epoch =
      -1;  ///< from feature level 9: of the last record that a Kafka consumer read
  bool operator==(const CommittedOffset&) const = default;
};

}  // namespace strandlog::wire

// The rows of a JobIndex. Byte format: store/format.md, "State". Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "broker/queue/schedule.h"
#include "wire/queue/messages.h"

namespace strandlog::broker {

/// A fact about a record. It stays true when the job has been released.
struct ScheduledJob {
  Offset offset;
  int64_t not_before_ms = 0;  ///< as in QueuedRecord
  int64_t due_ms = 0;         ///< behind its key, that of the job before it if that is later
  uint64_t key = 0;           ///< only in an ordered schedule
  uint32_t bytes = 0;
  bool is_behind = false;
  bool is_last_of_key = false;  ///< when it was added. It is not stored
  uint8_t priority = wire::kDefaultPriority;  ///< as in QueuedRecord
  bool operator==(const ScheduledJob&) const = default;

  DuePosition position() const { return {due_ms, offset}; }
  bool is_parked_in(const Schedule& schedule) const {
    if (offset < schedule.begin) return false;
    return is_behind ? schedule.behind.contains(offset) : !schedule.has_released(position());
  }
};

/// Requires ascending offsets.
Bytes encode_job_page(std::span<const ScheduledJob> jobs);
/// Nothing unless it has at least one job.
std::optional<std::vector<ScheduledJob>> decode_job_page(ByteView bytes);

/// What the other rows of an index are valid for.
struct JobIndexHead {
  Uid replica;
  std::string queue;
  uint64_t schedule = 0;  ///< its ID
  Offset end = {};        ///< the rows have every job below it that was parked
  // The committed state by which rows were last erased:
  Index entry = {};
  Offset begin = {};
  DuePosition released = {}, sweep = {};
  bool operator==(const JobIndexHead&) const = default;

  Bytes encode() const;
  static std::optional<JobIndexHead> decode(ByteView bytes);
};

}  // namespace strandlog::broker

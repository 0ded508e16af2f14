#include "broker/queue/job_page.h"

#include <algorithm>

#include "broker/queue/queued_record.h"
#include "store/codec.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kJobHasKey = 1, kJobIsBehind = 2;
constexpr int kJobFlagBits = 2;
// Version 0.5.0 ignores the bits above the size, and writes zeros there.
constexpr int kJobPriorityShift = kJobFlagBits + 32;

uint64_t bounded_varint(store::FieldReader& reader) {
  const uint64_t value = reader.varint();
  if (value >= store::kMaxNumber) reader.fail();
  return value % store::kMaxNumber;
}

}  // namespace

Bytes encode_job_page(std::span<const ScheduledJob> jobs) {
  store::FieldWriter writer;
  Offset next;
  for (const ScheduledJob& job : jobs) {
    writer.varint(job.offset.value - next.value);
    next = job.offset.plus(1);
    const uint64_t priority = job.priority ^ wire::kDefaultPriority;
    writer.varint(priority << kJobPriorityShift | uint64_t{job.bytes} << kJobFlagBits |
                  (job.key != 0 ? kJobHasKey : 0) | (job.is_behind ? kJobIsBehind : 0));
    writer.varint(static_cast<uint64_t>(job.not_before_ms - QueuedRecord::kUndecodable));
    if (job.is_behind) writer.varint(static_cast<uint64_t>(job.due_ms));
    if (job.key != 0) writer.number(job.key);
  }
  return Bytes::take(writer.take());
}

std::optional<std::vector<ScheduledJob>> decode_job_page(ByteView bytes) {
  store::FieldReader reader(bytes);
  std::vector<ScheduledJob> jobs;
  Offset next;
  do {
    ScheduledJob& job = jobs.emplace_back(ScheduledJob{next.plus(bounded_varint(reader))});
    if (job.offset.value >= store::kMaxNumber) reader.fail();
    next = job.offset.plus(1);
    const uint64_t size = reader.varint();
    job.bytes = static_cast<uint32_t>(size >> kJobFlagBits);
    job.priority = static_cast<uint8_t>(std::min<uint64_t>(
        size >> kJobPriorityShift ^ wire::kDefaultPriority, QueuedRecord::kUnreadablePriority));
    job.is_behind = (size & kJobIsBehind) != 0;
    job.not_before_ms = static_cast<int64_t>(bounded_varint(reader)) + QueuedRecord::kUndecodable;
    job.due_ms = job.is_behind ? static_cast<int64_t>(bounded_varint(reader)) : job.not_before_ms;
    if ((size & kJobHasKey) != 0) job.key = reader.number<uint64_t>();
  } while (reader.ok() && !reader.finished());
  return reader.ok() ? std::optional(std::move(jobs)) : std::nullopt;
}

Bytes JobIndexHead::encode() const {
  store::FieldWriter writer;
  writer.id(replica).blob(view_of(queue)).number(schedule).id(end).id(entry).id(begin);
  writer.number(released.ms).id(released.offset).number(sweep.ms).id(sweep.offset);
  return Bytes::take(writer.take());
}

std::optional<JobIndexHead> JobIndexHead::decode(ByteView bytes) {
  store::FieldReader reader(bytes);
  JobIndexHead head{reader.id<Uid>(),
                    std::string(text_of(reader.blob())),
                    reader.number<uint64_t>(),
                    reader.id<Offset>(),
                    reader.id<Index>(),
                    reader.id<Offset>(),
                    {reader.number<int64_t>(), reader.id<Offset>()},
                    {reader.number<int64_t>(), reader.id<Offset>()}};
  return reader.finished() ? std::optional(std::move(head)) : std::nullopt;
}

}  // namespace strandlog::broker

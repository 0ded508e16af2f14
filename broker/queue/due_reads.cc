#include "broker/queue/due_reads.h"

#include <algorithm>

#include "base/record_batch.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kNearJobOffsets = 4;
constexpr uint32_t kMaxDueReadBytes = 512u << 10;
constexpr size_t kDueJobsVisited = 64;
constexpr size_t kMaxLoneTurns = 32;
constexpr uint64_t kMaxBytesBetweenJobs = 8u << 10;
constexpr uint64_t kDenseJobs = 16, kBacklogBytes = 8u << 20;

/// Jobs with few bytes between them share a read. The sizes between them are guessed from theirs.
std::set<Offset>::const_iterator read_near_jobs(const DeliveryWindow& window, RecordCache& cache,
                                                std::set<Offset>::const_iterator next, Offset end,
                                                bool is_remote) {
  const Offset first = *next;
  Offset last = first;
  uint64_t bytes = 0, jobs = 0;
  for (; next != window.slots().unread().end() && *next < end && bytes < kMaxDueReadBytes &&
         !cache.is_reading_due(*next);
       ++next, ++jobs) {
    const uint64_t size =
        kEntryHeaderBytes + kBatchHeaderBytes + window.slots().at(*next).record.bytes;
    const uint64_t between = jobs == 0 ? 0 : next->value - last.value - 1;
    if (between > kMaxBytesBetweenJobs / size) break;
    last = *next;
    bytes += (between + 1) * size;
  }
  const auto wanted =
      static_cast<uint32_t>(jobs == 1 ? 1 : std::min<uint64_t>(bytes, kMaxDueReadBytes));
  // In a dense backlog, the rest of the object and the next ones are due too.
  const Schedule& schedule = window.state().schedule;
  const uint64_t overdue = window.parked().overdue_jobs();
  const bool is_dense =
      jobs >= kDenseJobs || 2 * overdue >= schedule.end.value - schedule.begin.value;
  const bool is_backlog = is_remote && is_dense && overdue * bytes >= kBacklogBytes * jobs;
  cache.read_due({first, wanted, true, is_remote, !is_backlog}, last,
                 window.rule().reads_committed);
  return next;
}

void read_unread_jobs(const DeliveryWindow& window, RecordCache& cache, Offset begin, Offset end,
                      bool is_remote) {
  auto next = window.slots().unread().lower_bound(begin);
  for (size_t visited = 0; next != window.slots().unread().end() && *next < end &&
                           cache.may_read_due(is_remote, window) && visited < kDueJobsVisited;
       ++visited)
    next = cache.is_reading_due(*next) ? std::next(next)
                                       : read_near_jobs(window, cache, next, end, is_remote);
}

/// The window loads them one after another, which would take a download each.
void prefetch_paged_jobs(const DeliveryWindow& window, RecordCache& cache, Offset local_start) {
  constexpr size_t kPrefetchedJobs = 8;
  auto read = window.next_read({}, {});
  if (!read || read->purpose != DeliveryWindow::Read::For::kPaged) return;
  for (size_t left = kPrefetchedJobs; left > 0; --left) {
    const std::optional<Offset> next = window.following(*read);
    if (!next || *next >= local_start) return;
    read->from = *next;
    if (is_lone_read(window, *read) && cache.find(*next) == nullptr &&
        !cache.is_reading_due(*next) && cache.may_read_due(true, window))
      cache.read_due({*next, 1, true, true, true}, *next, window.rule().reads_committed);
  }
}

}  // namespace

bool mark_cached_jobs(DeliveryWindow& window, RecordCache& cache) {
  const size_t before = window.slots().unread().size();
  for (auto next = window.slots().unread().begin(); next != window.slots().unread().end();) {
    const RecordChunk* chunk = cache.find(*next);
    const Offset after = chunk ? chunk->end() : cache.next_after(*next);
    if (chunk != nullptr) window.mark_read(chunk->begin(), after);
    next = window.slots().unread().lower_bound(after);
  }
  return window.slots().unread().size() < before;
}

void read_due_jobs(const DeliveryWindow& window, RecordCache& cache, Offset local_start) {
  for (const bool is_remote : {false, true}) {
    const Offset begin = is_remote ? Offset{} : local_start;
    const Offset end = is_remote ? local_start : Offset{UINT64_MAX};
    // A batch that cannot be read must not keep the later ones waiting.
    if (const auto failed = cache.failed_due_read(is_remote))
      read_unread_jobs(window, cache, std::max(begin, failed->plus(1)), end, is_remote);
    read_unread_jobs(window, cache, begin, end, is_remote);
  }
  if (local_start > Offset{}) prefetch_paged_jobs(window, cache, local_start);
}

bool is_lone_read(const DeliveryWindow& window, const DeliveryWindow::Read& read) {
  using enum DeliveryWindow::Read::For;
  if (read.purpose != kPaged && read.purpose != kInherited) return false;
  // An ordered queue waits for all of these, also for the retries that are not due.
  if (window.rule().orders_keys && window.state().waiting.unread_rows() > kMaxLoneTurns)
    return false;
  const std::optional<Offset> next = window.following(read);
  return !next || *next >= read.from.plus(kNearJobOffsets);
}

}  // namespace strandlog::broker

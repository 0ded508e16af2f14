#include "broker/api/scan_queue.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/common/memory_budget.h"

namespace strandlog::broker {

void ScanQueue::push(Backlog::Item request, IdProbers probers) {
  const bool has_probers = !probers.empty();
  std::shared_ptr<Job> job;
  if (pool_ != nullptr && (config_.validates_compressed || !probers.empty()) &&
      scan_cost(request.frames, probers) >= config_.min_job_cost) {
    job = std::make_shared<Job>();
    // Together, the threads hold no more memory than one request may.
    const size_t limit = max_unpacked_request_bytes(config_) / std::max(config_.worker_threads, 1U);
    pool_->submit([job, frames = request.frames, limit, probers = std::move(probers)] {
      job->scans = scan_batches(frames, limit, probers);
      job->is_done = true;
    });
  }
  bytes_ += request.bytes();
  waiting_.push_back({std::move(request), std::move(job), has_probers});
}

size_t ScanQueue::next_ready() const {
  constexpr size_t kMaxOvertaken = 256;
  std::set<TopicId> blocked;
  for (size_t i = 0; i < std::min(waiting_.size(), kMaxOvertaken); ++i) {
    const Waiting& one = waiting_[i];
    const bool is_blocked =
        i > 0 && std::ranges::any_of(one.request.produce.value().items, [&](const auto& item) {
          return blocked.contains(item.where.topic);
        });
    if (!is_blocked && (!one.job || one.job->is_done)) return i;
    if (!is_blocked && !one.may_be_overtaken) break;
    for (const auto& item : one.request.produce.value().items) blocked.insert(item.where.topic);
  }
  return waiting_.size();
}

Backlog::Item ScanQueue::pop() {
  const auto place = waiting_.begin() + static_cast<ptrdiff_t>(next_ready());
  Waiting first = std::move(*place);
  waiting_.erase(place);
  bytes_ -= first.request.bytes();
  if (first.job) first.request.scans = std::move(first.job->scans);
  return std::move(first.request);
}

}  // namespace strandlog::broker

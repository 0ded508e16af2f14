#include "broker/api/scan_queue.h"

#include <algorithm>
#include <utility>

#include "broker/common/memory_budget.h"

namespace strandlog::broker {

void ScanQueue::push(Backlog::Item request, IdProbers probers) {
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
  waiting_.push_back({std::move(request), std::move(job)});
}

Backlog::Item ScanQueue::pop() {
  Waiting first = std::move(waiting_.front());
  waiting_.pop_front();
  bytes_ -= first.request.bytes();
  if (first.job) first.request.scans = std::move(first.job->scans);
  return std::move(first.request);
}

}  // namespace strandlog::broker

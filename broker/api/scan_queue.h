// ScanQueue: produce requests whose batches other threads scan.
#pragma once

#include <atomic>
#include <deque>
#include <memory>

#include "broker/common/config.h"
#include "broker/common/job_pool.h"
#include "broker/replication/backlog.h"

namespace strandlog::broker {

/// Requests leave in their order of arrival, on which the order of a producer's records depends.
/// A search for message IDs can take long, so requests for other topics overtake it.
/// A scan decides nothing: Produce validates each batch itself that has no scan, or whose scan does
/// not follow the topic's rules. So responses do not depend on the number of threads.
class ScanQueue {
 public:
  /// Without a `pool`, each request is ready at once.
  ScanQueue(const BrokerConfig& config, JobPool* pool) : config_(config), pool_(pool) {}

  /// The caller limits bytes().
  void push(Backlog::Item request, IdProbers probers = {});
  bool is_ready() const { return next_ready() < waiting_.size(); }
  /// Only while is_ready().
  Backlog::Item pop();
  size_t bytes() const { return bytes_; }

 private:
  struct Job {
    BatchScans scans;  ///< belongs to the pool's thread until `is_done`
    std::atomic<bool> is_done{false};
  };
  struct Waiting {
    Backlog::Item request;
    std::shared_ptr<Job> job;  ///< null if the hand-off would cost more than the scan
    bool may_be_overtaken = false;
  };

  /// Its position, or the number of all.
  size_t next_ready() const;

  const BrokerConfig& config_;
  JobPool* pool_;
  std::deque<Waiting> waiting_;
  size_t bytes_ = 0;
};

}  // namespace strandlog::broker

// The operations on queues. Each runs with the rights of its router.
#pragma once

#include "broker/view/router.h"

namespace strandlog::broker {

using DescribedQueue = wire::DescribeQueuesAnswer::Queue;
using QueueItems = std::vector<wire::QueueOffsetsAnswer::Item>;

struct QueueProgress {
  DescribedQueue queue;
  std::map<TopicId, std::string> topic_names = {};
  QueueItems partitions = {};  ///< sorted; without those that have failed
  std::optional<Error> failure = {};
};

/// Router::ask_leaders(), in which a leader that does not know the action is an error.
Task<QueueItems> ask_queue_leaders(const Router& router, wire::QueueOffsetsRequest request,
                                   RouteLimits limits);

/// Sends `request`, which needs no name and no items, to all partitions of the topics in `queue`.
Task<QueueProgress> survey_queue(const Router& router, DescribedQueue queue,
                                 wire::QueueOffsetsRequest request, RouteLimits limits);
/// The same, after asking the coordinator. kNotFound.
Async<QueueProgress> describe_queue(const Router& router, std::string name,
                                    wire::QueueOffsetsRequest request, RouteLimits limits);

/// It returns when every leader has applied the change, so a paused queue delivers no further job.
Async<> configure_queue(const Router& router, wire::ChangeConfigs change, RouteLimits limits);

/// Ends the dead jobs, or else the waiting and delayed ones. Returns their number.
Async<uint64_t> purge_queue(const Router& router, std::string name, bool purges_dead,
                            RouteLimits limits);

struct ChosenJobs {
  std::string topic;
  uint32_t partition = 0;
  wire::JobRange offsets;
};
struct ChosenJob {
  std::string topic;
  std::optional<std::string> key;  ///< its last job; otherwise the one at this position
  uint32_t partition = 0;
  Offset offset = {};
};
/// Cancels the job, or makes it due.
Async<wire::QueueOffsetsAnswer::Item> change_job(const Router& router, std::string name,
                                                 wire::QueueOffsetsRequest::Action action,
                                                 ChosenJob job, RouteLimits limits);

struct Redriven {
  uint64_t revived = 0;
  uint64_t missing = 0;  ///< their records are deleted
};
/// Revives the chosen dead jobs, or all.
Async<Redriven> redrive_queue(const Router& router, std::string name,
                              std::optional<ChosenJobs> chosen, RouteLimits limits);

}  // namespace strandlog::broker

// The endpoints about queues.
#include <array>

#include "base/shared_json.h"
#include "broker/http/api.h"
#include "broker/http/body.h"
#include "broker/operations/queue_operations.h"

namespace strandlog::http {
namespace {

constexpr size_t kMaxListedQueues = 500;

using broker::DescribedQueue;
using broker::RouteLimits;
using broker::Router;

constexpr std::array kJobStates = {"waiting", "in_flight", "delayed", "dying", "dead"};
constexpr uint32_t kListedJobsPerPartition = 100;

Json queue_summary(const broker::QueueProgress& progress) {
  const DescribedQueue& queue = progress.queue;
  QueueCounts counts;
  for (const auto& item : progress.partitions) counts.add(item.counts);
  Json summary{
      {"queue", queue.name}, {"topics", queue.topics}, {"member_count", queue.member_count}};
  add_job_counts(summary, counts, static_cast<int64_t>(counts.oldest_ms));
  return summary;
}

Json listed_jobs(const wire::ListedJobs& jobs, const DescribedQueue& queue) {
  const auto holder = std::ranges::find_if(
      queue.members, [&](const auto& one) { return wire::queue_hash(one.id) == jobs.holder; });
  const bool is_held = holder != queue.members.end();
  const bool has_counts = jobs.state != wire::ListedJobs::State::kDead;
  return {{"offset", jobs.offsets.begin.value},
          {"last_offset", jobs.offsets.end.value - 1},
          {"count", jobs.count},
          {"state", kJobStates.at(static_cast<size_t>(jobs.state))},
          {"deliveries", has_counts ? Json(jobs.deliveries) : Json()},
          {"failures", has_counts ? Json(jobs.failures) : Json()},
          {"priority", jobs.priority ? Json(*jobs.priority) : Json()},
          {"until_ms", jobs.due_ms == 0 ? Json() : Json(jobs.due_ms)},
          {"member", is_held ? Json(holder->id) : Json()},
          {"client", is_held ? Json(holder->client) : Json()},
          {"host", is_held ? Json(holder->host) : Json()}};
}

Result<Json> post_job_change(ClusterReader& cluster, const std::string& name,
                             const std::string& text, wire::QueueOffsetsRequest::Action action) {
  ASSIGN(const Body body, Body::parse(text, {"topic", "partition", "offset", "key"}));
  ASSIGN(const auto topic, body.text("topic"));
  ASSIGN(const auto key, body.text("key"));
  ASSIGN(const auto partition, body.number("partition", 0, INT32_MAX));
  ASSIGN(const auto offset, body.number("offset", 0, Body::kMaxNumber));
  if (!topic || (key ? partition || offset : !partition || !offset))
    return Error{Code::kInvalidArgument, "give topic, and either key or partition and offset"};
  const broker::ChosenJob job{*topic, key, static_cast<uint32_t>(partition.value_or(0)),
                              Offset{static_cast<uint64_t>(offset.value_or(0))}};
  ASSIGN(const auto found,
         cluster.run<wire::QueueOffsetsAnswer::Item>(
             [name, action, job](const Router& router, const RouteLimits& limits) {
               return change_job(router, name, action, job, limits);
             }));
  return Json{{"queue", name},
              {"topic", *topic},
              {"partition", found.where.partition},
              {"offset", found.found_at.value},
              {"was", kFoundJobStates.at(static_cast<size_t>(found.found) - 1)}};
}

}  // namespace

Result<Json> get_queues(ClusterReader& cluster) {
  ASSIGN(const auto coordinators, cluster.coordinators());
  bool is_complete = true;
  std::vector<wire::DescribeQueuesAnswer::Queue> all;
  for (const auto& [partition, coordinator] : coordinators) {
    const auto found = cluster.ask_leader<wire::DescribeQueuesAnswer>(
        partition, wire::DescribeQueuesRequest{partition.partition}, false);
    is_complete = is_complete && found.ok();
    if (found.ok()) all.insert(all.end(), found->queues.begin(), found->queues.end());
  }
  std::ranges::sort(all, {}, &wire::DescribeQueuesAnswer::Queue::name);
  is_complete = is_complete && all.size() <= kMaxListedQueues;
  all.resize(std::min(all.size(), kMaxListedQueues));
  Json list = Json::array();
  for (const auto& queue : all) {
    ASSIGN(const auto progress, cluster.run<broker::QueueProgress>(
                                    [queue](const Router& router, const RouteLimits& limits) {
                                      return survey_queue(router, queue, {}, {limits.timeout_ms});
                                    }));
    list.push_back(queue_summary(progress));
    is_complete = is_complete && !progress.failure;
  }
  return Json{{"complete", is_complete}, {"queues", std::move(list)}};
}

Result<Json> get_queue(ClusterReader& cluster, const std::string& name, const std::string& state) {
  wire::QueueOffsetsRequest request;
  request.action = wire::QueueOffsetsRequest::Action::kList;
  request.max_jobs = kListedJobsPerPartition;
  if (!state.empty()) {
    const auto* const found = std::ranges::find(kJobStates, state);
    if (found == kJobStates.end()) return Error{Code::kNotFound, "jobs have no such state"};
    request.state = static_cast<wire::ListedJobs::State>(found - kJobStates.begin());
  }
  ASSIGN(const auto progress, cluster.run<broker::QueueProgress>(
                                  [name, request](const Router& router, const RouteLimits& limits) {
                                    return describe_queue(router, name, request, limits);
                                  }));
  Json jobs = Json::array();
  for (const auto& item : progress.partitions) {
    for (const wire::ListedJobs& one : item.jobs) {
      jobs.push_back({{"topic", progress.topic_names.at(item.where.topic)},
                      {"partition", item.where.partition}});
      jobs.back().update(listed_jobs(one, progress.queue));
    }
  }
  Json document = queue_summary(progress);
  document.update({{"complete", !progress.failure},
                   {"configs", progress.queue.configs},
                   {"jobs", std::move(jobs)}});
  return document;
}

Result<Json> post_queue_configs(ClusterReader& cluster, const std::string& name,
                                const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"configs"}));
  ASSIGN(const Body::Pairs configs, body.pairs("configs"));
  wire::ChangeConfigs change{{wire::ConfigEntity::Kind::kGroup, name}};
  for (const auto& [config, value] : configs) {
    if (value) {
      change.set[config] = *value;
    } else {
      change.unset.push_back(config);
    }
  }
  TRY(cluster.run<void>([change](const Router& router, const RouteLimits& limits) {
    return configure_queue(router, change, limits);
  }));
  return Json{{"queue", name}};
}

Result<Json> post_redrive(ClusterReader& cluster, const std::string& name,
                          const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"topic", "partition", "offset", "last_offset"}));
  ASSIGN(const auto topic, body.text("topic"));
  ASSIGN(const auto partition, body.number("partition", 0, INT32_MAX));
  ASSIGN(const auto first, body.number("offset", 0, Body::kMaxNumber));
  ASSIGN(const auto last, body.number("last_offset", first.value_or(0), Body::kMaxNumber));
  if ((topic || partition || first || last) && !(topic && partition && first))
    return Error{Code::kInvalidArgument, "give topic, partition and offset, or none of them"};
  std::optional<broker::ChosenJobs> chosen;
  if (topic)
    chosen = {
        *topic,
        static_cast<uint32_t>(*partition),
        {{static_cast<uint64_t>(*first)}, {static_cast<uint64_t>(last.value_or(*first)) + 1}}};
  ASSIGN(const auto done, cluster.run<broker::Redriven>(
                              [name, chosen](const Router& router, const RouteLimits& limits) {
                                return redrive_queue(router, name, chosen, limits);
                              }));
  return Json{{"queue", name}, {"redriven", done.revived}, {"missing", done.missing}};
}

Result<Json> post_cancel(ClusterReader& cluster, const std::string& name, const std::string& text) {
  return post_job_change(cluster, name, text, wire::QueueOffsetsRequest::Action::kCancel);
}

Result<Json> post_make_due(ClusterReader& cluster, const std::string& name,
                           const std::string& text) {
  return post_job_change(cluster, name, text, wire::QueueOffsetsRequest::Action::kMakeDue);
}

Result<Json> post_purge(ClusterReader& cluster, const std::string& name, const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"dead"}));
  ASSIGN(const bool is_dead, body.flag("dead"));
  ASSIGN(const uint64_t purged,
         cluster.run<uint64_t>([name, is_dead](const Router& router, const RouteLimits& limits) {
           return purge_queue(router, name, is_dead, limits);
         }));
  return Json{{"queue", name}, {"purged", purged}};
}

}  // namespace strandlog::http

// The endpoints about queues.
#include <array>

#include "broker/http/api.h"
#include "broker/http/body.h"

namespace strandlog::http {
namespace {

constexpr size_t kMaxListedQueues = 500;

using DescribedQueue = wire::DescribeQueuesAnswer::Queue;
using JobAction = wire::QueueOffsetsRequest::Action;
using JobResults = std::vector<wire::QueueOffsetsAnswer::Item>;
/// The item for a partition of that topic, if it is to be asked.
using ItemFor = std::function<std::optional<wire::QueueOffsetsRequest::Item>(
    const std::string& topic, const wire::TopicPartition& where)>;

constexpr std::array kJobStates = {"waiting", "in_flight", "delayed", "dying", "dead"};
constexpr uint32_t kListedJobsPerPartition = 100;

std::optional<wire::QueueOffsetsRequest::Item> all_jobs(const std::string&,
                                                        const wire::TopicPartition& where) {
  return {{where, {}, {{{}, {INT64_MAX}}}}};
}

/// `failure` gets the last error. The partitions with errors are missing from the result.
JobResults ask_queue_leaders(ClusterReader& cluster, const Metadata& metadata,
                             const DescribedQueue& queue, wire::QueueOffsetsRequest blank,
                             std::optional<Error>& failure, const ItemFor& item_for = all_jobs) {
  blank.queue = queue.name;
  for (const auto& topic : metadata.topics) {
    if (!std::ranges::binary_search(queue.topics, topic.name)) continue;
    for (const auto& partition : topic.partitions) {
      if (auto item = item_for(topic.name, {topic.id, partition.partition}))
        blank.items.push_back(std::move(*item));
    }
  }
  JobResults results;
  for (auto& item :
       cluster.ask_leaders<wire::QueueOffsetsAnswer>(blank, blank.action != JobAction::kNone)) {
    if (item.error) {
      failure = broker::to_error(*item.error);
    } else if (item.action != blank.action) {
      failure = Error{Code::kUnsupported, "a broker is too old for this: upgrade it"};
    } else {
      results.push_back(std::move(item));
    }
  }
  std::ranges::sort(results, {}, &wire::QueueOffsetsAnswer::Item::where);
  return results;
}

Json queue_summary(const DescribedQueue& queue, const JobResults& results) {
  QueueCounts counts;
  for (const auto& item : results) counts.add(item.counts);
  return {{"queue", queue.name},
          {"topics", queue.topics},
          {"member_count", queue.member_count},
          {"waiting", counts.waiting},
          {"in_flight", counts.in_flight},
          {"delayed", counts.delayed},
          {"dying", counts.dying},
          {"dead", counts.dead},
          {"oldest_ms", counts.oldest_ms},
          {"revivable", counts.revivable}};
}

Result<DescribedQueue> find_queue(ClusterReader& cluster, const std::string& name) {
  ASSIGN(const auto coordinators, cluster.coordinators());
  Error missing{Code::kNotFound, "there is no queue \"" + name + "\""};
  if (coordinators.empty() || name.empty()) return missing;
  const uint32_t partition =
      wire::partition_of_group(name, static_cast<uint32_t>(coordinators.size()));
  ASSIGN(auto found,
         cluster.ask_leader<wire::DescribeQueuesAnswer>(
             {coordinators.begin()->first.topic, partition}, wire::DescribeQueuesRequest{0, name}));
  if (found.queues.empty()) return missing;
  return std::move(found.queues.front());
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
          {"until_ms", jobs.due_ms == 0 ? Json() : Json(jobs.due_ms)},
          {"member", is_held ? Json(holder->id) : Json()},
          {"client", is_held ? Json(holder->client) : Json()},
          {"host", is_held ? Json(holder->host) : Json()}};
}

/// The handler is not repeated after a partial change, whose counts would be lost.
Result<JobResults> change_jobs(ClusterReader& cluster, const std::string& name, JobAction action,
                               const ItemFor& item_for = all_jobs) {
  ASSIGN(const DescribedQueue queue, find_queue(cluster, name));
  ASSIGN(const Metadata metadata, cluster.everything());
  wire::QueueOffsetsRequest request;
  request.action = action;
  std::optional<Error> failure;
  JobResults results = ask_queue_leaders(cluster, metadata, queue, request, failure, item_for);
  if (!failure) return results;
  if (results.empty()) return *failure;
  return Error{Code::kTimeout, "only some partitions were changed: " + failure->text};
}

}  // namespace

Result<Json> get_queues(ClusterReader& cluster) {
  ASSIGN(const auto coordinators, cluster.coordinators());
  ASSIGN(const Metadata metadata, cluster.everything());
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
    std::optional<Error> failure;
    list.push_back(queue_summary(queue, ask_queue_leaders(cluster, metadata, queue, {}, failure)));
    is_complete = is_complete && !failure;
  }
  return Json{{"complete", is_complete}, {"queues", std::move(list)}};
}

Result<Json> get_queue(ClusterReader& cluster, const std::string& name, const std::string& state) {
  wire::QueueOffsetsRequest request;
  request.action = JobAction::kList;
  request.max_jobs = kListedJobsPerPartition;
  if (!state.empty()) {
    const auto* const found = std::ranges::find(kJobStates, state);
    if (found == kJobStates.end()) return Error{Code::kNotFound, "jobs have no such state"};
    request.state = static_cast<wire::ListedJobs::State>(found - kJobStates.begin());
  }
  ASSIGN(const DescribedQueue queue, find_queue(cluster, name));
  ASSIGN(const Metadata metadata, cluster.everything());
  std::map<TopicId, std::string> names;
  for (const auto& topic : metadata.topics) names[topic.id] = topic.name;
  std::optional<Error> failure;
  const JobResults results = ask_queue_leaders(cluster, metadata, queue, request, failure);
  Json jobs = Json::array();
  for (const auto& item : results) {
    for (const wire::ListedJobs& one : item.jobs) {
      jobs.push_back({{"topic", names[item.where.topic]}, {"partition", item.where.partition}});
      jobs.back().update(listed_jobs(one, queue));
    }
  }
  Json document = queue_summary(queue, results);
  document.update({{"complete", !failure}, {"configs", queue.configs}, {"jobs", std::move(jobs)}});
  return document;
}

Result<Json> post_queue_configs(ClusterReader& cluster, const std::string& name,
                                const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"configs"}));
  ASSIGN(const Body::Pairs configs, body.pairs("configs"));
  TRY(find_queue(cluster, name));
  wire::ChangeConfigs change{{wire::ConfigEntity::Kind::kGroup, name}};
  for (const auto& [config, value] : configs) {
    if (value) {
      change.set[config] = *value;
    } else {
      change.unset.push_back(config);
    }
  }
  TRY(cluster.change_catalog(change));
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
  const ItemFor chosen =
      [&](const std::string& own,
          const wire::TopicPartition& where) -> std::optional<wire::QueueOffsetsRequest::Item> {
    if (own != topic || where.partition != partition) return std::nullopt;
    const Offset begin{static_cast<uint64_t>(*first)};
    return {{where, {}, {{begin, {static_cast<uint64_t>(last.value_or(*first)) + 1}}}}};
  };
  ASSIGN(const JobResults results,
         change_jobs(cluster, name, JobAction::kRevive, topic ? chosen : all_jobs));
  if (topic && results.empty()) return Error{Code::kNotFound, "the queue has no such partition"};
  uint64_t redriven = 0, missing = 0;
  for (const auto& item : results) {
    redriven += item.changed;
    if (!topic) missing += item.forgotten;
    for (const auto& [begin, end] : item.expired) missing += end.value - begin.value;
  }
  return Json{{"queue", name}, {"redriven", redriven}, {"missing", missing}};
}

Result<Json> post_purge(ClusterReader& cluster, const std::string& name, const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"dead"}));
  ASSIGN(const bool is_dead, body.flag("dead"));
  ASSIGN(const JobResults results,
         change_jobs(cluster, name, is_dead ? JobAction::kPurgeDead : JobAction::kPurge));
  uint64_t purged = 0;
  for (const auto& item : results) purged += item.changed;
  return Json{{"queue", name}, {"purged", purged}};
}

}  // namespace strandlog::http

// AdminCore: queues.
#include <algorithm>

#include "base/option_types.h"
#include "client/admin/admin_core.h"
#include "client/lookup/coordinator.h"
#include "client/lookup/leader_rounds.h"
#include "client/lookup/offset_lookup.h"

namespace strandlog::client {
namespace {

QueueProgress progress_of(const QueueCounts& counts) {
  return {counts.waiting,  counts.in_flight, counts.delayed,
          counts.dying,    counts.dead,      milliseconds(counts.oldest_ms),
          counts.revivable};
}

QueueDescription queue_of(const wire::DescribeQueuesAnswer::Queue& queue) {
  return {{queue.name, queue.topics, queue.configs}, queue.member_count, {}, {}, queue.id};
}

using QueueAction = wire::QueueOffsetsRequest::Action;
constexpr wire::JobRange kAllJobs{{}, {INT64_MAX}};

wire::QueueOffsetsRequest queue_request(QueueAction action) {
  wire::QueueOffsetsRequest request;
  request.action = action;
  return request;
}

Error not_in_queue(const TopicPartition& where) {
  return public_error(strandlog::Code::kNotFound, "the queue has no partition " + where.topic +
                                                      "/" + std::to_string(where.partition));
}

Result<void> add_job_ranges(std::span<const JobRange> ranges,
                            std::map<TopicPartition, wire::QueueOffsetsRequest::Item>& items) {
  for (const auto& [where, begin, end] : ranges) {
    if (begin < 0 || end < begin)
      return public_error(strandlog::Code::kInvalidArgument, "a range of jobs has invalid offsets");
    const auto item = items.find(where);
    if (item == items.end()) return not_in_queue(where);
    item->second.ranges.push_back({{static_cast<uint64_t>(begin)}, {static_cast<uint64_t>(end)}});
  }
  return {};
}

JobRange job_range_of(const TopicPartition& where, const wire::JobRange& range) {
  return {where, static_cast<int64_t>(range.begin.value), static_cast<int64_t>(range.end.value)};
}

}  // namespace

// The topics are empty, so the records that arrive during the creation are jobs too.
Result<std::string> AdminCore::choose_queue_start(const QueueSpec& spec) {
  std::vector<TopicPartition> partitions;
  for (const std::string& topic : spec.topics) {
    ASSIGN(const TopicSummary found, find_topic(topic));
    for (uint32_t number = 0; number < found.partitions; ++number)
      partitions.push_back({topic, static_cast<int32_t>(number)});
  }
  ASSIGN(const auto ends, look_up_ends(port_, partitions, timeouts_.request_ms));
  for (const auto& [where, log] : ends) {
    if (log.start == log.end) continue;
    if (find_queue(spec.name).ok())
      return public_error(strandlog::Code::kConflict, "queue \"" + spec.name + "\" exists already");
    return public_error(
        strandlog::Code::kInvalidArgument,
        "topic " + where.topic +
            " has records: `--from start` runs them as jobs, and `--from end` skips them (" +
            wire::kQueueReset + "=earliest or latest)");
  }
  return std::string("earliest");
}

Result<std::vector<std::string>> AdminCore::index_keys_for(
    const std::map<std::string, std::string>& configs, const std::vector<std::string>& topics) {
  const auto replaces = configs.find(wire::kQueueReplacesByKey);
  std::vector<std::string> indexed;
  if (replaces == configs.end() || lowercase(replaces->second) != "true") return indexed;
  for (const std::string& topic : topics) {
    const auto found = find_topic(topic);
    if (!found.ok() || found->has_key_index) continue;
    auto changed = alter_topic({topic, {{"key.index", "true"}}});
    if (!changed.ok()) {
      Error error = changed.error();
      error.text = "cannot set key.index=true on topic " + topic + ": " + error.text;
      return drop_indexes(indexed, error);
    }
    indexed.push_back(topic);
  }
  return indexed;
}

// With misplaced keys, an index makes its topic refuse the records of its producers.
Error AdminCore::drop_indexes(const std::vector<std::string>& topics, Error error) {
  for (const std::string& topic : topics) {
    if (error.code != Code::kInvalidArgument || !alter_topic({topic, {}, {"key.index"}}).ok())
      error.text += "; topic " + topic + " now has key.index=true";
  }
  return error;
}

Result<QueueDescription> AdminCore::create_queue(const QueueSpec& spec) {
  if (spec.topics.empty())
    return public_error(strandlog::Code::kInvalidArgument, "a queue needs a topic");
  for (const std::string& topic : spec.topics) {
    if (const auto found = find_topic(topic); !found.ok()) return found.error();
  }
  wire::AlterQueueRequest request{spec.name, wire::AlterQueueRequest::Action::kCreate, spec.topics,
                                  spec.configs};
  if (!spec.configs.contains(wire::kQueueReset)) {
    ASSIGN(request.configs[wire::kQueueReset], choose_queue_start(spec));
  }
  // Kafka's default would deliver the jobs of aborted transactions.
  request.configs.insert(
      {{wire::kQueueIsolation, "read_committed"}, {wire::kQueueKeyOrder, "false"}});
  std::vector<std::string> indexed;
  if (spec.configs.contains(wire::kQueueReplacesByKey) && !find_queue(spec.name).ok()) {
    ASSIGN(indexed, index_keys_for(spec.configs, spec.topics));
  }
  const auto created = ask_coordinator(port_, spec.name, request, timeouts_.request_ms, true);
  if (created.ok()) return describe_queue(spec.name);  // which fixes the start offsets
  if (created.error().code != Code::kConflict || created.error().written == Written::kNo)
    return drop_indexes(indexed, created.error());
  auto found = describe_queue(spec.name);  // an earlier attempt may have created it
  if (found.ok() && std::ranges::is_permutation(found->topics, spec.topics) &&
      std::ranges::includes(found->configs, spec.configs))
    return found;
  return created.error();
}

Result<std::vector<QueueDescription>> AdminCore::list_queues() {
  const auto listed = list_all_queues(port_, timeouts_.request_ms);
  if (!listed.ok()) return listed.error();
  std::vector<QueueDescription> all;
  std::ranges::transform(*listed, std::back_inserter(all), queue_of);
  std::ranges::sort(all, {}, &QueueDescription::name);
  return all;
}

Result<AdminCore::FoundQueue> AdminCore::find_queue(const std::string& name) {
  const auto answer =
      ask_about_queue(port_, name, wire::DescribeQueuesRequest{0, name}, timeouts_.request_ms);
  if (!answer.ok()) return answer.error();
  const auto* found = std::get_if<wire::DescribeQueuesAnswer>(&*answer);
  if (found == nullptr || found->queues.empty())
    return public_error(strandlog::Code::kInternal, "the coordinator's response has no queue");
  FoundQueue queue{found->queues.front(), found->catalog_index};
  for (const std::string& topic : queue.described.topics) {
    const auto summary = find_topic(topic);
    if (!summary.ok() && summary.error().code != Code::kNotFound) return summary.error();
    for (uint32_t number = 0; summary.ok() && number < summary->partitions; ++number)
      queue.items[{topic, static_cast<int32_t>(number)}];
  }
  return queue;
}

Result<AdminCore::QueueResults> AdminCore::ask_queue(const FoundQueue& queue,
                                                     wire::QueueOffsetsRequest request) {
  request.queue = queue.described.name;
  request.catalog_index = queue.catalog_index;
  QueueResults results;
  LeaderRounds<wire::QueueOffsetsRequest, wire::QueueOffsetsAnswer> rounds(
      port_, timeouts_.request_ms,
      [&](wire::QueueOffsetsRequest& part, const wire::TopicPartition& where,
          const TopicPartition& named) {
        if (part.items.empty()) part = request;
        part.items.push_back(queue.items.at(named));
        part.items.back().where = where;
      },
      [&](const TopicPartition& where, const wire::QueueOffsetsAnswer::Item& item) {
        results[where] = item;
        return true;
      });
  std::set<TopicPartition> partitions;
  for (const auto& [where, item] : queue.items) partitions.insert(where);
  if (auto error = rounds.run(std::move(partitions))) return *error;
  return results;
}

Result<QueueDescription> AdminCore::describe_queue(const FoundQueue& found) {
  const auto results = ask_queue(found, {});
  if (!results.ok()) return results.error();
  QueueDescription queue = queue_of(found.described);
  QueueCounts total;
  for (const auto& [where, item] : *results) {
    queue.partitions[where] = {progress_of(item.counts), static_cast<int64_t>(item.start.value),
                               item.subscription, item.former_ids,
                               static_cast<int64_t>(item.former_end.value)};
    total.add(item.counts);
  }
  queue.total = progress_of(total);
  return queue;
}

Result<QueueDescription> AdminCore::describe_queue(const std::string& name) {
  const auto found = find_queue(name);
  return found.ok() ? describe_queue(*found) : found.error();
}

Result<QueueDescription> AdminCore::alter_queue(const QueueChange& change) {
  auto found = find_queue(change.name);
  if (!found.ok()) return found.error();
  ASSIGN(const auto indexed, index_keys_for(change.set, found->described.topics));
  const wire::ChangeConfigs request{
      {wire::ConfigEntity::Kind::kGroup, change.name}, change.set, change.unset};
  const auto done =
      body_of<wire::DoneAnswer>(port_.ask_any(request, timeouts_.request_ms, timeouts_.request_ms));
  if (!done.ok()) return drop_indexes(indexed, done.error());
  port_.require_catalog(done->catalog_index);
  found->catalog_index = done->catalog_index;  // the leaders respond when they have applied it
  auto& configs = found->described.configs;
  for (const std::string& name : change.unset) configs.erase(name);
  for (const auto& [name, value] : change.set) configs[name] = value;
  auto described = describe_queue(*found);
  if (described.ok()) return described;
  Error error = described.error();
  error.written = Written::kYes;
  error.text = "the change is stored, but not every leader has confirmed it: " + error.text;
  return error;
}

Result<std::vector<JobDescription>> AdminCore::list_jobs(const std::string& queue,
                                                         const JobQuery& query) {
  if (query.from < 0)
    return public_error(strandlog::Code::kInvalidArgument, "an offset cannot be negative");
  auto found = find_queue(queue);
  if (!found.ok()) return found.error();
  if (query.partition) {
    if (!found->items.contains(*query.partition)) return not_in_queue(*query.partition);
    found->items = {{*query.partition, {}}};
  }
  for (auto& [where, item] : found->items) item.start = Offset{static_cast<uint64_t>(query.from)};
  wire::QueueOffsetsRequest request = queue_request(QueueAction::kList);
  request.max_jobs = query.limit;
  if (query.state) request.state = static_cast<wire::ListedJobs::State>(*query.state);
  const auto results = ask_queue(*found, std::move(request));
  if (!results.ok()) return results.error();
  std::map<uint64_t, wire::QueueMember> members;
  for (const wire::QueueMember& member : found->described.members)
    members[wire::queue_hash(member.id)] = member;
  std::vector<JobDescription> jobs;
  for (const auto& [where, item] : *results) {
    for (const wire::ListedJobs& one : item.jobs) {
      const wire::QueueMember& holder = members[one.holder];
      jobs.push_back({job_range_of(where, one.offsets), one.count, static_cast<JobState>(one.state),
                      one.deliveries, one.failures, one.due_ms, holder.id, holder.client,
                      holder.host});
      if (one.priority) jobs.back().priority = static_cast<int32_t>(*one.priority);
    }
  }
  return jobs;
}

Result<void> AdminCore::list_expired(const FoundQueue& queue, const TopicPartition& where,
                                     wire::QueueOffsetsAnswer::Item& result) {
  uint64_t listed = 0;
  for (const wire::JobRange& range : result.expired) listed += range.end.value - range.begin.value;
  FoundQueue rest{queue.described, queue.catalog_index};
  while (listed < result.expired_jobs) {
    const Offset from = result.expired.empty() ? Offset{} : result.expired.back().end;
    std::vector<wire::JobRange>& ranges = rest.items[where].ranges = {};
    for (const auto& [begin, end] : queue.items.at(where).ranges)
      ranges.push_back({std::max(begin, from), std::min(end, result.expired_below)});
    ASSIGN(const auto results,
           ask_queue(rest, {.queue = {}, .action = QueueAction::kRevive, .pages_expired = true}));
    const std::vector<wire::JobRange>& more = results.at(where).expired;
    if (more.empty()) break;  // somebody has purged them
    for (const wire::JobRange& range : more) listed += range.end.value - range.begin.value;
    result.expired.insert(result.expired.end(), more.begin(), more.end());
  }
  return {};
}

Result<RedriveResult> AdminCore::redrive_queue(const std::string& name,
                                               const std::vector<JobRange>& jobs) {
  auto found = find_queue(name);
  if (!found.ok()) return found.error();
  if (auto added = add_job_ranges(jobs, found->items); !added.ok()) return added.error();
  if (jobs.empty()) {
    for (auto& [where, item] : found->items) item.ranges = {kAllJobs};
  }
  std::erase_if(found->items, [](const auto& one) { return one.second.ranges.empty(); });
  for (auto& [where, item] : found->items)
    std::ranges::sort(item.ranges, {}, &wire::JobRange::begin);
  auto results =
      ask_queue(*found, {.queue = {}, .action = QueueAction::kRevive, .pages_expired = true});
  if (!results.ok()) return results.error();
  RedriveResult result;
  for (auto& [where, item] : *results) {
    TRY(list_expired(*found, where, item));
    result.revived += item.changed;
    if (jobs.empty()) result.forgotten += item.forgotten;
    for (const wire::JobRange& range : item.expired)
      result.expired.push_back(job_range_of(where, range));
  }
  return result;
}

Result<void> AdminCore::forget_expired_jobs(const std::string& queue,
                                            const std::vector<JobRange>& expired) {
  auto found = find_queue(queue);
  if (!found.ok()) return found.error();
  std::span rest(expired);
  do {
    const auto part = rest.first(std::min(rest.size(), wire::kMaxJobRanges));
    rest = rest.subspan(part.size());
    for (auto& [where, item] : found->items) item.ranges.clear();
    if (auto added = add_job_ranges(part, found->items); !added.ok()) return added;
    const auto results = ask_queue(*found, queue_request(QueueAction::kForgetExpired));
    if (!results.ok()) return results.error();
  } while (!rest.empty());
  return {};
}

// Each leader refuses an unsafe reset by itself. The checks here keep the others from being reset.
Result<QueueDescription> AdminCore::rewind_queue(const QueueRewind& rewind) {
  const auto& [name, offsets, skips_jobs, dry_run] = rewind;
  ASSIGN(const FoundQueue found, find_queue(name));
  if (found.described.member_count > 0)
    return public_error(strandlog::Code::kConflict,
                        "queue \"" + name + "\" has workers: stop them before you rewind it");
  ASSIGN(const QueueDescription before, describe_queue(found));
  FoundQueue chosen{found.described, found.catalog_index};
  for (const auto& [where, offset] : offsets) {
    const auto now = before.partitions.find(where);
    if (now == before.partitions.end()) return not_in_queue(where);
    if (offset < 0)
      return public_error(strandlog::Code::kInvalidArgument, "an offset cannot be negative");
    if (offset > now->second.start && now->second.unfinished() > 0 && !skips_jobs)
      return public_error(strandlog::Code::kConflict,
                          partition_text(where) + " has an unfinished job at offset " +
                              std::to_string(now->second.start) + ", which a start at " +
                              std::to_string(offset) + " would skip");
    chosen.items[where].start = Offset{static_cast<uint64_t>(offset)};
  }
  if (dry_run) return before;
  TRY(ask_queue(chosen, {.queue = name, .resets = true, .skips_jobs = skips_jobs}));
  return describe_queue(found);
}

Result<FoundJob> AdminCore::change_job(const std::string& queue, QueueAction action,
                                       const JobPosition& job,
                                       const std::optional<std::string>& key) {
  if (job.offset < 0)
    return public_error(strandlog::Code::kInvalidArgument, "an offset cannot be negative");
  ASSIGN(FoundQueue found, find_queue(queue));
  if (!found.items.contains(job.where)) return not_in_queue(job.where);
  found.items = {{job.where, {{}, Offset{static_cast<uint64_t>(job.offset)}}}};
  wire::QueueOffsetsRequest request = queue_request(action);
  request.is_by_key = key.has_value();
  request.key = key.value_or("");
  ASSIGN(const auto results, ask_queue(found, std::move(request)));
  const wire::QueueOffsetsAnswer::Item& result = results.at(job.where);
  if (result.found == wire::FoundJob::kNone)
    return public_error(
        strandlog::Code::kNotFound,
        key ? "topic " + job.where.topic + " has no record with that key"
            : partition_text(job.where) + " has no offset " + std::to_string(job.offset) + " yet");
  return FoundJob{{job.where, static_cast<int64_t>(result.found_at.value)},
                  static_cast<FoundJob::State>(static_cast<uint8_t>(result.found) - 1)};
}

Result<FoundJob> AdminCore::change_job(const std::string& queue, QueueAction action,
                                       const JobKey& job) {
  ASSIGN(const TopicPartition where, partition_of_key(job));
  return change_job(queue, action, JobPosition{where}, job.key);
}

Result<uint64_t> AdminCore::purge_queue(const std::string& name, bool purges_dead) {
  auto found = find_queue(name);
  if (!found.ok()) return found.error();
  for (auto& [where, item] : found->items) item.ranges = {kAllJobs};
  const auto results =
      ask_queue(*found, queue_request(purges_dead ? QueueAction::kPurgeDead : QueueAction::kPurge));
  if (!results.ok()) return results.error();
  uint64_t count = 0;
  for (const auto& [where, item] : *results) count += item.changed;
  return count;
}

Result<void> AdminCore::delete_queue(const std::string& name) {
  const wire::AlterQueueRequest request{name, wire::AlterQueueRequest::Action::kDeleteWithConfigs};
  const auto deleted = ask_about_queue(port_, name, request, timeouts_.request_ms);
  return deleted.ok() ? Result<void>() : deleted.error();
}

}  // namespace strandlog::client

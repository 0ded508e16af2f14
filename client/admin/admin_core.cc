// AdminCore: topics and cluster.
#include "client/admin/admin_core.h"

#include <algorithm>
#include <set>

#include "client/rpc/error.h"
#include "wire/keys/placement.h"

namespace strandlog::client {
namespace {

constexpr int64_t kTopicPollMs = 50;
constexpr int64_t kLevelPollMs = 50;
constexpr int kDescribeRounds = 3;
constexpr uint32_t kPagePartitions = 4096;  // with the largest topic on top, it fits one response
constexpr int64_t kAgainMs = 500;           // for the others, once one has answered
// Replicas are made, elected and announced after the catalog has answered.
constexpr int64_t kCreationTimeouts = 4;

std::string condition_name(wire::ReplicaCondition condition) {
  switch (condition) {
    case wire::ReplicaCondition::kInSync:
      return "in_sync";
    case wire::ReplicaCondition::kBehind:
      return "behind";
    case wire::ReplicaCondition::kLost:
      return "lost";
    case wire::ReplicaCondition::kFaulty:
      return "faulty";
    case wire::ReplicaCondition::kOffline:
      return "offline";
  }
  return "offline";
}

wire::MetadataRequest about_topic(const std::string& name) {
  wire::MetadataRequest request;
  request.topics = {name};
  request.complete = true;
  return request;
}

wire::MetadataRequest about_all() {
  wire::MetadataRequest request;
  request.all = request.complete = true;
  return request;
}

TopicSummary summary_of(const wire::MetadataAnswer::Topic& topic) {
  TopicSummary out;
  out.name = topic.name;
  out.id = topic.id.text();
  out.partitions = static_cast<uint32_t>(topic.partitions.size());
  out.has_key_index = !topic.key_partitioner.empty();
  for (const auto& partition : topic.partitions) {
    out.replication = std::max(out.replication, static_cast<uint32_t>(partition.replicas.size()));
    if (partition.leader == BrokerId{}) ++out.leaderless;
  }
  return out;
}

std::string name_of(wire::Wanted wanted) {
  switch (wanted) {
    case wire::Wanted::kActive:
      return "active";
    case wire::Wanted::kDraining:
      return "draining";
    case wire::Wanted::kLeaving:
      return "leaving";
  }
  return "active";
}

std::set<BrokerId> alive_brokers(const wire::MetadataAnswer& metadata) {
  std::set<BrokerId> alive;
  for (const auto& broker : metadata.brokers) {
    if (broker.alive) alive.insert(broker.address.broker);
  }
  return alive;
}

// What metadata alone tells; the leaders add the rest.
TopicDescription outline(const wire::MetadataAnswer::Topic& topic) {
  TopicDescription out{topic.name, topic.id.text(), topic.settings, {}};
  for (const auto& partition : topic.partitions) {
    PartitionDescription& shown = out.partitions.emplace_back();
    shown.partition = static_cast<int32_t>(partition.partition);
    shown.term = partition.term.value;
    const auto replicas = static_cast<uint32_t>(partition.replicas.size());
    shown.missing = std::max(partition.copies, replicas) - replicas;
    for (const auto& replica : partition.replicas) {
      shown.replicas.push_back(
          {number_of(replica.broker), replica.uid.value, replica.lost ? "lost" : "offline", 0});
    }
  }
  return out;
}

std::string state_of(const wire::DescribePartitionsAnswer::Replica& told,
                     const ReplicaDescription& shown, const std::set<BrokerId>& alive, bool leads) {
  if (shown.state == "lost") return shown.state;
  if (!leads && !alive.contains(told.broker)) return "offline";
  return condition_name(told.condition);
}

void fill(const wire::DescribePartitionsAnswer::Item& item, BrokerId leader,
          const std::set<BrokerId>& alive, PartitionDescription& out) {
  out.leader = number_of(leader);
  out.term = item.term.value;
  out.start = static_cast<int64_t>(item.start.value);
  out.high_watermark = static_cast<int64_t>(item.high_watermark.value);
  out.end = static_cast<int64_t>(item.end.value);
  out.bytes = item.bytes;
  out.remote_bytes = item.remote_bytes;
  out.local_start = static_cast<int64_t>(std::max(item.start, item.local_start).value);
  for (const auto& hold : item.holds)
    out.holds.push_back({hold.name, static_cast<int64_t>(hold.from.value)});
  if (item.indexed_to) out.indexed_to = static_cast<int64_t>(*item.indexed_to);
  out.compacted_to = static_cast<int64_t>(item.compacted_to.value);
  for (const wire::TransactionRange& open : item.open_transactions)
    out.open_transactions.push_back(
        {open.producer, open.epoch, static_cast<int64_t>(open.first.value)});
  for (ReplicaDescription& shown : out.replicas) {
    for (const auto& told : item.replicas) {
      if (told.uid.value != shown.uid) continue;
      shown.state = state_of(told, shown, alive, told.broker == leader);
      shown.match = told.match.value;
    }
  }
}

}  // namespace

ClusterDescription cluster_of(const wire::MetadataAnswer& metadata) {
  ClusterDescription out;
  out.cluster = metadata.cluster.text();
  out.catalog_leader = number_of(metadata.catalog_leader);
  out.feature_level = metadata.feature_level;
  out.may_hide_topics = metadata.may_hide_topics;
  for (const auto& broker : metadata.brokers) {
    BrokerDescription& shown = out.brokers.emplace_back();
    shown.broker = number_of(broker.address.broker);
    shown.address = broker.address.client_address;
    shown.store = broker.address.store.text();
    shown.alive = broker.alive;
    shown.wanted = name_of(broker.wanted);
    shown.version = broker.software.version;
    shown.rack = broker.software.rack;
    shown.is_retired = broker.is_retired;
    shown.supported_feature_level = broker.software.supported_level;
    shown.allowed_feature_level = broker.software.allowed_level;
    for (const auto& topic : metadata.topics) {
      for (const auto& partition : topic.partitions) {
        if (partition.leader == broker.address.broker) ++shown.leaders;
        for (const auto& replica : partition.replicas) {
          if (replica.broker == broker.address.broker && !replica.lost) ++shown.replicas;
        }
      }
    }
  }
  return out;
}

Result<wire::MetadataAnswer> AdminCore::metadata(wire::MetadataRequest request) {
  const auto ask = [&] {
    return body_of<wire::MetadataAnswer>(port_.ask_any(request, timeouts_.request_ms, 0));
  };
  if (request.all) request.page_partitions = kPagePartitions;
  auto whole = ask();
  request.topics.clear();
  while (whole.ok() && whole->continue_after > request.after) {
    request.after = whole->continue_after;
    auto page = ask();
    if (!page.ok()) return page;
    std::ranges::move(page->topics, std::back_inserter(whole->topics));
    whole->continue_after = page->continue_after;
  }
  return whole;
}

// A cluster that has just started is below the floor for a moment. A broker that has not registered
// looks like one of the first version.
Result<void> AdminCore::require_floor_level() {
  const auto holds_level = [](const wire::MetadataAnswer::Broker& broker) {
    return broker.alive && broker.software != wire::Software{} &&
           broker.software.allowed_level < kFloorFeatureLevel;
  };
  const auto raises_level = [](const wire::MetadataAnswer::Broker& broker) {
    return broker.alive && broker.software.supported_level > kFloorFeatureLevel;
  };
  const Time deadline = port_.now().plus_ms(timeouts_.request_ms);
  for (;; port_.pause(kLevelPollMs)) {
    const auto known = metadata({});
    if (!known.ok()) return known.error();
    if (known->feature_level >= kFloorFeatureLevel) return {};
    const bool is_held = std::ranges::any_of(known->brokers, holds_level);
    if (!is_held && port_.now() < deadline) continue;
    const std::string text = "the cluster is at feature level " +
                             std::to_string(known->feature_level) + ", and changes need level 23: ";
    if (!is_held && (known->brokers.empty() || std::ranges::any_of(known->brokers, raises_level)))
      return public_error(strandlog::Code::kNoLeader, text + "see `strandlog health`, and retry");
    return public_error(strandlog::Code::kUnsupported, text + kUpgradeRoutes);
  }
}

namespace {

bool is_as_asked(const wire::MetadataAnswer::Topic& topic, const TopicSpec& spec) {
  return topic.partitions.size() == spec.partitions && !topic.partitions.empty() &&
         (spec.replication == 0 || topic.partitions[0].replicas.size() == spec.replication);
}

}  // namespace

Result<TopicDescription> AdminCore::create_topic(const TopicSpec& spec) {
  wire::CreateTopicRequest request{spec.name, spec.partitions, spec.replication, spec.settings};
  AnyReply reply = port_.ask_any(std::move(request), timeouts_.request_ms, timeouts_.request_ms);
  // After an attempt without an answer, "exists already" may be that attempt's own work.
  bool own = reply.failure && reply.failure->code == Code::kConflict && reply.repeated;
  if (!own) {
    auto created = body_of<wire::CreateTopicAnswer>(std::move(reply));
    if (!created.ok()) return created.error();
    port_.require_catalog(created->catalog_index);
  }
  auto topic = await_leaders(spec.name);
  // The permission to create a topic does not imply the one to describe it.
  if (!own && !topic.ok() && topic.error().code == Code::kDenied)
    return TopicDescription{spec.name, {}, spec.settings, {}};
  if (!topic.ok()) return topic.error();
  if (own && !is_as_asked(*topic, spec)) {
    return public_error(strandlog::Code::kConflict, "topic \"" + spec.name + "\" already exists");
  }
  return describe_topic(spec.name);
}

Result<wire::MetadataAnswer::Topic> AdminCore::await_leaders(const std::string& name) {
  Time deadline = port_.now().plus_ms(timeouts_.request_ms * kCreationTimeouts);
  while (true) {
    auto answer = metadata(about_topic(name));
    if (!answer.ok()) return answer.error();
    if (Error why = no_topic(name, *answer); why.code == Code::kDenied) return why;
    size_t ready = 0;
    size_t all = 1;
    if (!answer->topics.empty() && !answer->topics.front().error) {
      const auto& partitions = answer->topics.front().partitions;
      all = partitions.size();
      ready = static_cast<size_t>(
          std::count_if(partitions.begin(), partitions.end(), [](const auto& partition) {
            return partition.created && partition.leader != BrokerId{};
          }));
      if (ready == all) return answer->topics.front();
    }
    if (port_.now() >= deadline) {
      return public_error(strandlog::Code::kTimeout,
                          "topic \"" + name + "\" exists, but only " + std::to_string(ready) +
                              " of " + std::to_string(all) + " partitions have a leader so far",
                          Written::kYes);
    }
    port_.pause(kTopicPollMs);
  }
}

// What an earlier attempt did already is no conflict: it may be asked for again.
Result<TopicDescription> AdminCore::alter_topic(const TopicChange& change) {
  wire::AlterTopicRequest request{change.name, change.set, change.unset, change.partitions};
  auto altered = body_of<wire::DoneAnswer>(
      port_.ask_any(std::move(request), timeouts_.request_ms, timeouts_.request_ms));
  if (!altered.ok()) return altered.error();
  port_.require_catalog(altered->catalog_index);
  if (change.partitions != 0) {
    auto topic = await_leaders(change.name);
    if (!topic.ok()) return topic.error();
  }
  return describe_topic(change.name);
}

Result<void> AdminCore::delete_topic(const std::string& name) {
  AnyReply reply =
      port_.ask_any(wire::DeleteTopicRequest{name}, timeouts_.request_ms, timeouts_.request_ms);
  if (reply.failure && reply.failure->code == Code::kNotFound && reply.repeated) return {};
  auto deleted = body_of<wire::DeleteTopicAnswer>(std::move(reply));
  if (!deleted.ok()) return deleted.error();
  port_.require_catalog(deleted->catalog_index);
  return {};
}

Result<std::vector<TopicSummary>> AdminCore::list_topics() {
  auto answer = metadata(about_all());
  if (!answer.ok()) return answer.error();
  std::vector<TopicSummary> out;
  for (const auto& topic : answer->topics) out.push_back(summary_of(topic));
  std::sort(out.begin(), out.end(),
            [](const TopicSummary& a, const TopicSummary& b) { return a.name < b.name; });
  return out;
}

Result<TopicSummary> AdminCore::find_topic(const std::string& name) {
  auto answer = metadata(about_topic(name));
  if (!answer.ok()) return answer.error();
  if (answer->topics.empty() || answer->topics.front().error) return no_topic(name, *answer);
  return summary_of(answer->topics.front());
}

Result<TopicPartition> AdminCore::partition_of_key(const JobKey& job) {
  ASSIGN(const auto answer, metadata(about_topic(job.topic)));
  if (answer.topics.empty() || answer.topics.front().error) return no_topic(job.topic, answer);
  const wire::KeyPlacement placement{wire::partitioner_named(answer.topics.front().key_partitioner),
                                     summary_of(answer.topics.front()).partitions};
  return TopicPartition{job.topic, static_cast<int32_t>(placement.partition_of(job.key))};
}

Result<TopicDescription> AdminCore::describe_topic(const std::string& name) {
  auto described = describe_topics(about_topic(name));
  if (!described.ok()) return described.error();
  return std::move(described->front());
}

Result<std::vector<TopicDescription>> AdminCore::describe_topics() {
  return describe_topics(about_all());
}

Result<std::vector<TopicDescription>> AdminCore::describe_topics(
    const wire::MetadataRequest& request) {
  std::vector<TopicDescription> out;
  for (int round = 0; round < kDescribeRounds; ++round) {
    if (round > 0) port_.pause(kTopicPollMs);
    auto answer = metadata(request);
    if (!answer.ok()) return answer.error();
    if (!request.all && (answer->topics.empty() || answer->topics.front().error)) {
      return no_topic(request.topics.front(), *answer);
    }
    out.clear();
    std::map<TopicId, size_t> places;
    std::vector<std::pair<BrokerId, wire::TopicPartition>> led;
    for (const auto& topic : answer->topics) {
      places[topic.id] = out.size();
      out.push_back(outline(topic));
      for (const auto& partition : topic.partitions) {
        if (partition.leader == BrokerId{}) continue;
        led.push_back({partition.leader, {topic.id, partition.partition}});
      }
    }
    const std::set<BrokerId> alive = alive_brokers(*answer);
    size_t described = 0;
    for (const auto& item : ask_brokers(*answer, led)) {
      const auto place = places.find(item.where.topic);
      const uint32_t number = item.where.partition;
      if (item.error || place == places.end() || number >= out[place->second].partitions.size())
        continue;
      ++described;
      fill(item, answer->topics[place->second].partitions[number].leader, alive,
           out[place->second].partitions[number]);
    }
    if (described == led.size()) break;
  }
  return out;
}

std::vector<wire::DescribePartitionsAnswer::Item> AdminCore::ask_brokers(
    const wire::MetadataAnswer& metadata,
    const std::vector<std::pair<BrokerId, wire::TopicPartition>>& of_each) {
  std::vector<wire::DescribePartitionsAnswer::Item> out;
  for (const auto& broker : metadata.brokers) {
    constexpr size_t kPartitionsPerRequest = 4096;
    std::vector<wire::DescribePartitionsRequest> requests;
    for (const auto& [asked, where] : of_each) {
      if (asked != broker.address.broker || !broker.alive) continue;
      if (requests.empty() || requests.back().items.size() == kPartitionsPerRequest)
        requests.emplace_back();
      requests.back().items.push_back(where);
    }
    const std::string& address = broker.address.client_address;
    for (auto& request : requests) {
      auto told = body_of<wire::DescribePartitionsAnswer>(
          port_.call(address, std::move(request), timeouts_.request_ms), address);
      if (!told.ok()) break;
      for (auto& item : told->items) out.push_back(std::move(item));
    }
  }
  return out;
}

Result<ClusterDescription> AdminCore::describe_cluster() {
  // The brokers are there to be seen also while the catalog has no leader.
  wire::MetadataRequest request = about_all();
  request.complete = false;
  auto answer = metadata(request);
  // A wiped broker knows no brokers until there is a controller. Each retry goes to the next one.
  constexpr int kRetries = 16;
  for (int i = 0; i < kRetries && answer.ok() && answer->brokers.empty(); ++i)
    answer = metadata(request);
  if (!answer.ok()) return answer.error();
  if (answer->catalog_leader != BrokerId{}) return cluster_of(*answer);
  // One that nobody hears, or that has just begun, takes the others for silent: they may know more.
  std::vector<Port::Ask> asks;
  for (const auto& broker : answer->brokers) {
    asks.push_back({broker.address.client_address, request});
  }
  for (const Reply& reply :
       port_.call_all(std::move(asks), std::min(timeouts_.request_ms, kAgainMs))) {
    auto other = body_of<wire::MetadataAnswer>(reply, "");
    if (other.ok() && other->catalog_leader != BrokerId{}) return cluster_of(*other);
  }
  return cluster_of(*answer);
}

Result<BrokerStatus> AdminCore::broker_status(const std::string& address) {
  if (auto checked = check_address(address); !checked.ok()) return checked.error();
  auto answer = body_of<wire::StatusAnswer>(
      port_.call(address, wire::StatusRequest{}, timeouts_.connect_ms), address);
  if (!answer.ok()) return answer.error();
  BrokerStatus out;
  out.broker = number_of(answer->broker);
  out.address = address;
  out.store = answer->store.text();
  out.cluster = answer->cluster.is_nil() ? "" : answer->cluster.text();
  out.version = answer->version;
  out.state = answer->state;
  switch (answer->founding) {
    case wire::FoundingState::kBlank:
      out.founding = "blank";
      break;
    case wire::FoundingState::kPrepared:
      out.founding = "prepared";
      break;
    case wire::FoundingState::kFounded:
      out.founding = "founded";
      break;
  }
  out.boot_epoch = answer->boot_epoch.value;
  out.counters = answer->counters;
  for (const auto& [name, cause, runbook] : answer->conditions)
    out.conditions.push_back({name, cause, runbook});
  for (const auto& [name, h] : answer->histograms) {
    out.histograms[name] = {h.count, h.sum, h.p50, h.p99, h.p999, h.max};
  }
  return out;
}

Result<BrokerEvents> AdminCore::broker_events(const std::string& address, EventCursor after) {
  if (auto checked = check_address(address); !checked.ok()) return checked.error();
  const wire::EventsRequest request{after.series, after.count};
  auto answer =
      body_of<wire::EventsAnswer>(port_.call(address, request, timeouts_.connect_ms), address);
  if (!answer.ok()) return answer.error();
  BrokerEvents out{number_of(answer->broker), {}, answer->missed, {answer->series, answer->last}};
  for (const wire::Event& one : answer->events) {
    out.events.push_back({one.time_ms, one.level, one.name, one.text, one.fields});
  }
  return out;
}

}  // namespace strandlog::client

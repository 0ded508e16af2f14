#include "broker/http/cluster_reader.h"

#include <algorithm>
#include <thread>
#include <tuple>

#include "base/health.h"
#include "broker/api/inspector.h"

namespace strandlog::http {
namespace {

// Each limits what one request costs an event loop.
constexpr uint32_t kPartitionsPerPage = 2048;
constexpr size_t kPartitionsPerDescribe = 1024;
constexpr size_t kGroupsPerDescribe = 16;

constexpr std::chrono::milliseconds kLeaderWait{1000};
constexpr std::chrono::milliseconds kLeaderRetryPause{25};

/// Takes the items of one request for each broker out of `pending`.
template <class Request, class Item>
std::vector<Gateway::Call> next_calls(std::map<BrokerId, std::vector<Item>>& pending) {
  std::vector<Gateway::Call> calls;
  for (auto& [leader, items] : pending) {
    const size_t kept = items.size() - std::min(items.size(), kPartitionsPerDescribe);
    calls.push_back({leader, Request{{items.begin() + static_cast<ptrdiff_t>(kept), items.end()}}});
    items.resize(kept);
  }
  std::erase_if(pending, [](const auto& entry) { return entry.second.empty(); });
  return calls;
}

}  // namespace

bool is_alive(const Metadata& metadata, BrokerId broker) {
  return std::ranges::any_of(metadata.brokers, [broker](const Metadata::Broker& known) {
    return known.address.broker == broker && known.alive;
  });
}

bool is_under_replicated(const Metadata& metadata, const Metadata::Partition& partition) {
  const auto in_sync =
      std::ranges::count_if(partition.replicas, [&](const Metadata::Replica& replica) {
        return replica.is_in_sync(is_alive(metadata, replica.broker));
      });
  return strandlog::is_under_replicated(static_cast<size_t>(in_sync), partition.replicas.size(),
                                        partition.copies);
}

std::vector<Gateway::Reply> ClusterReader::call_all(std::vector<Gateway::Call> calls) {
  std::vector<Gateway::Reply> replies(calls.size());
  std::vector<Gateway::Call> sent;
  std::vector<size_t> places;
  for (size_t i = 0; i < calls.size(); ++i) {
    if (std::ranges::count(silent_, calls[i].broker) > 0) {
      replies[i].error = wire::WireError{Code::kTimeout, "the broker does not respond", {}, {}};
      continue;
    }
    sent.push_back({calls[i].broker, std::move(calls[i].request), std::move(calls[i].frames)});
    places.push_back(i);
  }
  auto received = gateway_.call(principal_, std::move(sent), timeout_);
  for (size_t i = 0; i < places.size(); ++i) {
    const auto& error = received[i].error;
    if (error && error->code == Code::kTimeout) silent_.push_back(calls[places[i]].broker);
    replies[places[i]] = std::move(received[i]);
  }
  return replies;
}

std::map<BrokerId, Gateway::Reply> ClusterReader::call_brokers(const Metadata& metadata,
                                                               const wire::RequestBody& request) {
  std::vector<Gateway::Call> calls;
  for (const auto& broker : metadata.brokers) {
    if (broker.alive) calls.push_back({broker.address.broker, request});
  }
  auto replies = call_all(calls);
  std::map<BrokerId, Gateway::Reply> by_broker;
  for (size_t i = 0; i < calls.size(); ++i) by_broker[calls[i].broker] = std::move(replies[i]);
  return by_broker;
}

Result<void> ClusterReader::change_catalog(wire::RequestBody request) {
  ASSIGN(const Metadata metadata, brokers());
  const Gateway::Reply reply = call_all({{metadata.catalog_leader, std::move(request)}}).front();
  if (reply.error) return Error{reply.error->code, reply.error->text};
  const auto* created = std::get_if<wire::CreateTopicAnswer>(&reply.answer);
  const Index index{created ? created->catalog_index
                            : std::get<wire::DoneAnswer>(reply.answer).catalog_index};
  for (const auto deadline = Gateway::Clock::now() + timeout_; Gateway::Clock::now() < deadline;) {
    Index applied;
    const auto seen = gateway_.inspect(
        [&](const broker::Inspector& here) { applied = here.catalog().applied(); });
    if (!seen.ok() || applied >= index) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return {};
}

bool ClusterReader::wait_for_leader() {
  const auto now = Gateway::Clock::now();
  if (!retries_until_) retries_until_ = now + kLeaderWait;
  if (now >= *retries_until_) return false;
  std::this_thread::sleep_for(kLeaderRetryPause);
  return true;
}

Result<void> ClusterReader::require(const broker::Access& access) {
  Result<void> allowed;
  TRY(gateway_.with_security([&](broker::Security& security) {
    allowed = security.authorizer.require(principal_, access);
  }));
  return allowed;
}

Result<Metadata> ClusterReader::everything() {
  wire::MetadataRequest request{.topics = {broker::kCatalogName}, .all = true};
  request.page_partitions = kPartitionsPerPage;
  ASSIGN(Metadata whole, call<Metadata>({}, request));
  request.topics.clear();
  while (!whole.continue_after.empty()) {
    request.after = whole.continue_after;
    ASSIGN(Metadata page, call<Metadata>({}, request));
    std::ranges::move(page.topics, std::back_inserter(whole.topics));
    whole.continue_after = page.continue_after;
  }
  return whole;
}

Result<Metadata> ClusterReader::topic(const std::string& name) {
  ASSIGN(Metadata metadata, call<Metadata>({}, wire::MetadataRequest{.topics = {name}}));
  if (!metadata.topics.at(0).partitions.empty()) return metadata;
  if (const auto& error = metadata.topics.front().error; error && error->code == Code::kDenied)
    return Error{error->code, error->text};
  return Error{Code::kNotFound, "this broker knows no topic \"" + name + "\""};
}

PartitionDetails ClusterReader::describe(
    const std::vector<std::pair<BrokerId, wire::TopicPartition>>& led) {
  std::map<BrokerId, std::vector<wire::TopicPartition>> pending;
  for (const auto& [leader, where] : led) {
    if (leader != BrokerId{}) pending[leader].push_back(where);
  }
  PartitionDetails details;
  while (!pending.empty()) {
    for (Gateway::Reply& reply : call_all(next_calls<wire::DescribePartitionsRequest>(pending))) {
      auto* answer = std::get_if<wire::DescribePartitionsAnswer>(&reply.answer);
      if (!answer) continue;
      for (auto& item : answer->items) {
        const wire::TopicPartition where = item.where;
        if (!item.error) details.emplace(where, std::move(item));
      }
    }
  }
  return details;
}

RecordCounts ClusterReader::count(const std::map<CountFrom, BrokerId>& led) {
  std::map<BrokerId, std::vector<wire::CountRecordsRequest::Item>> pending;
  for (const auto& [asked, leader] : led) {
    if (leader != BrokerId{}) pending[leader].push_back({asked.first, asked.second});
  }
  RecordCounts counts;
  std::vector<std::pair<BrokerId, wire::TopicPartition>> on_older_brokers;
  while (!pending.empty()) {
    const auto calls = next_calls<wire::CountRecordsRequest>(pending);
    const auto replies = call_all(calls);
    for (size_t i = 0; i < calls.size(); ++i) {
      const auto& asked = std::get<wire::CountRecordsRequest>(calls[i].request).items;
      const auto* answer = std::get_if<wire::CountRecordsAnswer>(&replies[i].answer);
      for (size_t n = 0; n < asked.size(); ++n) {
        if (answer && !answer->items.at(n).error)
          counts[{asked[n].where, asked[n].from}] = answer->items[n];
        if (replies[i].error && replies[i].error->code == Code::kUnsupported)
          on_older_brokers.emplace_back(calls[i].broker, asked[n].where);
      }
    }
  }
  const PartitionDetails logs = describe(on_older_brokers);
  for (const auto& [asked, leader] : led) {
    const auto log = logs.find(asked.first);
    if (log == logs.end()) continue;
    const Offset end = log->second.high_watermark;
    counts[asked] = {
        asked.first, {}, end, wire::offsets_between(asked.second, log->second.start, end)};
  }
  return counts;
}

Result<void> ClusterReader::read_groups(BrokerId coordinator, uint32_t partition,
                                        const std::vector<std::string>& names,
                                        std::vector<GroupDetails>& groups) {
  using Answer = wire::DescribeGroupsAnswer;
  for (size_t next = 0; next < names.size();) {
    wire::DescribeGroupsRequest request{partition, {}};
    while (next < names.size() && request.names.size() < kGroupsPerDescribe)
      request.names.push_back(names[next++]);
    ASSIGN(Answer described, call<Answer>(coordinator, std::move(request)));
    for (auto& state : described.groups) groups.push_back({std::move(state), coordinator, {}});
  }
  return {};
}

Result<std::map<uint32_t, BrokerId>> ClusterReader::coordinators() {
  ASSIGN(const Metadata metadata, call<Metadata>({}, wire::MetadataRequest{{wire::kGroupsTopic}}));
  if (const auto& error = metadata.topics.at(0).error; error && error->code == Code::kDenied)
    return Error{Code::kDenied,
                 "user " + principal_.name + " has no describe permission on any group"};
  std::map<uint32_t, BrokerId> leaders;
  for (const auto& partition : metadata.topics.at(0).partitions)
    leaders[partition.partition] = partition.leader;
  return leaders;
}

Result<std::vector<GroupDetails>> ClusterReader::groups(
    const std::map<uint32_t, BrokerId>& coordinators, bool& is_complete) {
  std::vector<std::tuple<bool, int64_t, uint32_t, std::string>> ranked;
  for (const auto& [partition, coordinator] : coordinators) {
    const auto listed =
        call<wire::DescribeGroupsAnswer>(coordinator, wire::DescribeGroupsRequest{partition, {}});
    is_complete = is_complete && listed.ok();
    if (!listed.ok()) continue;
    for (const wire::GroupState& group : listed->groups)
      ranked.emplace_back(!group.members.empty(), group.used_ms, partition, group.name);
  }
  std::ranges::sort(ranked, std::greater());
  is_complete = is_complete && ranked.size() <= kMaxGroups;
  ranked.resize(std::min(ranked.size(), kMaxGroups));
  std::map<uint32_t, std::vector<std::string>> chosen;
  for (auto& [has_members, used_ms, partition, name] : ranked)
    chosen[partition].push_back(std::move(name));
  std::vector<GroupDetails> groups;
  for (const auto& [partition, names] : chosen) {
    if (!read_groups(coordinators.at(partition), partition, names, groups).ok())
      is_complete = false;
  }
  TRY(add_positions(groups));
  return groups;
}

Result<GroupDetails> ClusterReader::group(const std::string& name) {
  Error missing{Code::kNotFound, "group \"" + name + "\" does not exist"};
  ASSIGN(const auto leaders, coordinators());
  if (leaders.empty()) return missing;
  const uint32_t partition = wire::partition_of_group(name, static_cast<uint32_t>(leaders.size()));
  const BrokerId coordinator = leaders.at(partition);
  ASSIGN(auto described, call<wire::DescribeGroupsAnswer>(
                             coordinator, wire::DescribeGroupsRequest{partition, {name}}));
  if (described.groups.empty()) return missing;
  std::vector<GroupDetails> groups = {{std::move(described.groups.front()), coordinator, {}}};
  TRY(add_positions(groups));
  return std::move(groups.front());
}

Result<void> ClusterReader::add_positions(std::vector<GroupDetails>& groups) {
  struct Topic {
    std::string name;
    std::vector<BrokerId> leaders;  ///< empty if the topic was deleted
  };
  std::map<TopicId, Topic> topics;
  for (const GroupDetails& group : groups) {
    for (const auto& committed : group.state.offsets) topics.try_emplace(committed.where.topic);
    for (const auto& owned : group.state.owners) topics.try_emplace(owned.where.topic);
  }
  for (auto next = topics.begin(); next != topics.end();) {
    TRY(gateway_.inspect([&](const broker::Inspector& inspector) {
      for (size_t seen = 0; seen < kPartitionsPerPage && next != topics.end(); ++seen, ++next) {
        const broker::CatalogTopic* topic = inspector.topic_of({next->first, 0});
        if (!topic) continue;
        next->second.name = topic->name;
        for (uint32_t number = 0; number < topic->partitions.size(); ++number, ++seen)
          next->second.leaders.push_back(inspector.leader_of({topic->id, number}));
      }
    }));
  }
  const auto partitions_of = [&](const TopicId& id) { return topics.at(id).leaders.size(); };
  std::map<CountFrom, BrokerId> led;
  for (const GroupDetails& group : groups) {
    for (const auto& [where, one] : wire::positions_of(group.state, partitions_of))
      led[{where, one.committed.value_or(Offset{})}] =
          topics.at(where.topic).leaders[where.partition];
  }
  const RecordCounts counts = count(led);
  for (GroupDetails& group : groups) {
    for (const auto& [where, one] : wire::positions_of(group.state, partitions_of)) {
      GroupDetails::Position& position = group.positions.emplace_back();
      position.topic = topics.at(where.topic).name;
      position.partition = where.partition;
      if (one.committed) position.committed = one.committed->value;
      position.member = one.member;
      const auto counted = counts.find({where, one.committed.value_or(Offset{})});
      if (counted == counts.end()) continue;
      position.end = counted->second.end.value;
      position.lag = counted->second.records;
    }
  }
  return {};
}

}  // namespace strandlog::http

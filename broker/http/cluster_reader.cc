#include "broker/http/cluster_reader.h"

#include <algorithm>
#include <tuple>

#include "base/health.h"
#include "broker/api/inspector.h"
#include "broker/operations/catalog_changes.h"

namespace strandlog::http {
namespace {

// Each limits what one request costs an event loop.
constexpr uint32_t kPartitionsPerPage = 2048;
constexpr size_t kGroupsPerDescribe = 16;

broker::Task<std::vector<BrokerReply>> call_each(const broker::Router& router,
                                                 std::vector<BrokerId> brokers,
                                                 broker::Router::Call call) {
  std::list<broker::Task<BrokerReply>> calls;
  for (const BrokerId id : brokers) {
    call.broker = id;
    calls.push_back(router.call_broker(call));
  }
  std::vector<BrokerReply> replies;
  for (auto& one : calls) {
    BrokerReply reply = co_await one;
    replies.push_back(std::move(reply));
  }
  co_return replies;
}

}  // namespace

bool is_alive(const Metadata& metadata, BrokerId broker) {
  return std::ranges::any_of(metadata.brokers, [broker](const Metadata::Broker& known) {
    return known.address.broker == broker && known.alive;
  });
}

size_t in_sync_count(const Metadata& metadata, const Metadata::Partition& partition) {
  return static_cast<size_t>(
      std::ranges::count_if(partition.replicas, [&](const Metadata::Replica& replica) {
        return replica.is_in_sync(is_alive(metadata, replica.broker));
      }));
}

bool is_under_replicated(const Metadata& metadata, const Metadata::Partition& partition) {
  return strandlog::is_under_replicated(in_sync_count(metadata, partition),
                                        partition.replicas.size(), partition.copies);
}

std::vector<BrokerReply> ClusterReader::call_all(std::vector<BrokerId> brokers,
                                                 wire::RequestBody request) {
  const size_t count = brokers.size();
  auto replies = run<std::vector<BrokerReply>>([brokers = std::move(brokers),
                                                request = std::move(request)](
                                                   const broker::Router& router,
                                                   const broker::RouteLimits& limits) {
    return call_each(
        router, brokers,
        {.broker = {}, .body = request, .deadline_ms = static_cast<uint32_t>(limits.timeout_ms)});
  });
  if (replies.ok()) return std::move(*replies);
  return std::vector(count, BrokerReply{broker::to_wire_error(replies.error()), {}, {}});
}

// The controller's own errors may be those of a bucket or of a link's source.
Result<BrokerReply> ClusterReader::call_leader(const wire::TopicPartition& where,
                                               wire::RequestBody request, bool waits) {
  return run<BrokerReply>([where, request = std::move(request), waits](const broker::Router& router,
                                                                       broker::RouteLimits limits) {
    if (!waits) limits.retry_ms = 0;
    limits.is_repeatable = where != broker::kCatalogPartition;
    return router.call_leader(where, {{}, request}, limits);
  });
}

std::map<BrokerId, BrokerReply> ClusterReader::call_brokers(const Metadata& metadata,
                                                            const wire::RequestBody& request) {
  std::vector<BrokerId> alive;
  for (const auto& broker : metadata.brokers) {
    if (broker.alive) alive.push_back(broker.address.broker);
  }
  auto replies = call_all(alive, request);
  std::map<BrokerId, BrokerReply> by_broker;
  for (size_t i = 0; i < alive.size(); ++i) by_broker[alive[i]] = std::move(replies[i]);
  return by_broker;
}

Result<void> ClusterReader::change_catalog(wire::RequestBody request) {
  TRY(run<Index>([request = std::move(request)](const broker::Router& router,
                                                const broker::RouteLimits& limits) {
    return broker::change_catalog(router, request, limits);
  }));
  return {};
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
  ASSIGN(Metadata whole, call<Metadata>(request));
  request.topics.clear();
  while (!whole.continue_after.empty()) {
    request.after = whole.continue_after;
    ASSIGN(Metadata page, call<Metadata>(request));
    std::ranges::move(page.topics, std::back_inserter(whole.topics));
    whole.continue_after = page.continue_after;
  }
  return whole;
}

Result<Metadata> ClusterReader::topic(const std::string& name) {
  ASSIGN(Metadata metadata, call<Metadata>(wire::MetadataRequest{.topics = {name}}));
  if (!metadata.topics.at(0).partitions.empty()) return metadata;
  if (const auto& error = metadata.topics.front().error; error && error->code == Code::kDenied)
    return Error{error->code, error->text};
  return Error{Code::kNotFound, "this broker knows no topic \"" + name + "\""};
}

PartitionDetails ClusterReader::describe(std::vector<wire::TopicPartition> partitions, bool waits) {
  PartitionDetails details;
  for (auto& item : ask_leaders<wire::DescribePartitionsAnswer>(
           wire::DescribePartitionsRequest{std::move(partitions)}, waits)) {
    const wire::TopicPartition where = item.where;
    if (!item.error) details.emplace(where, std::move(item));
  }
  return details;
}

RecordCounts ClusterReader::count(const std::set<CountFrom>& wanted, bool finds_ages) {
  wire::CountRecordsRequest request;
  for (const auto& [where, from] : wanted) request.items.push_back({where, from, 0, finds_ages});
  RecordCounts counts;
  auto next = wanted.begin();
  for (const auto& item : ask_leaders<wire::CountRecordsAnswer>(std::move(request), false)) {
    if (!item.error) counts[*next] = item;
    ++next;
  }
  return counts;
}

Result<void> ClusterReader::read_groups(const Coordinators::value_type& coordinator,
                                        const std::vector<std::string>& names,
                                        std::vector<GroupDetails>& groups) {
  using Answer = wire::DescribeGroupsAnswer;
  for (size_t next = 0; next < names.size();) {
    wire::DescribeGroupsRequest request{coordinator.first.partition, {}};
    while (next < names.size() && request.names.size() < kGroupsPerDescribe)
      request.names.push_back(names[next++]);
    ASSIGN(Answer described, ask_leader<Answer>(coordinator.first, std::move(request), false));
    for (auto& state : described.groups)
      groups.push_back({std::move(state), coordinator.second, {}});
  }
  return {};
}

Result<Coordinators> ClusterReader::coordinators() {
  ASSIGN(const Metadata metadata, call<Metadata>(wire::MetadataRequest{{wire::kGroupsTopic}}));
  if (const auto& error = metadata.topics.at(0).error; error && error->code == Code::kDenied)
    return Error{Code::kDenied,
                 "user " + principal_.name + " has no describe permission on any group"};
  Coordinators leaders;
  for (const auto& partition : metadata.topics.at(0).partitions)
    leaders[{metadata.topics.at(0).id, partition.partition}] = partition.leader;
  return leaders;
}

Result<std::vector<GroupDetails>> ClusterReader::groups(const Coordinators& coordinators,
                                                        bool& is_complete, bool finds_ages) {
  std::vector<std::tuple<bool, int64_t, wire::TopicPartition, std::string>> ranked;
  for (const auto& [partition, coordinator] : coordinators) {
    const auto listed = ask_leader<wire::DescribeGroupsAnswer>(
        partition, wire::DescribeGroupsRequest{partition.partition, {}}, false);
    is_complete = is_complete && listed.ok();
    if (!listed.ok()) continue;
    for (const wire::GroupState& group : listed->groups)
      ranked.emplace_back(!group.members.empty(), group.used_ms, partition, group.name);
  }
  std::ranges::sort(ranked, std::greater());
  is_complete = is_complete && ranked.size() <= kMaxGroups;
  ranked.resize(std::min(ranked.size(), kMaxGroups));
  std::map<wire::TopicPartition, std::vector<std::string>> chosen;
  for (auto& [has_members, used_ms, partition, name] : ranked)
    chosen[partition].push_back(std::move(name));
  std::vector<GroupDetails> groups;
  for (const auto& [partition, names] : chosen) {
    if (!read_groups(*coordinators.find(partition), names, groups).ok()) is_complete = false;
  }
  TRY(add_positions(groups, finds_ages));
  return groups;
}

Result<GroupDetails> ClusterReader::group(const std::string& name) {
  Error missing{Code::kNotFound, "group \"" + name + "\" does not exist"};
  ASSIGN(const auto leaders, coordinators());
  if (leaders.empty()) return missing;
  const wire::TopicPartition where{
      leaders.begin()->first.topic,
      wire::partition_of_group(name, static_cast<uint32_t>(leaders.size()))};
  ASSIGN(auto described, ask_leader<wire::DescribeGroupsAnswer>(
                             where, wire::DescribeGroupsRequest{where.partition, {name}}));
  if (described.groups.empty()) return missing;
  BrokerId coordinator;  // it may have been elected meanwhile
  TRY(gateway_.inspect(
      [&](const broker::Inspector& here) { coordinator = here.leader_of(where); }));
  std::vector<GroupDetails> groups = {{std::move(described.groups.front()), coordinator, {}}};
  TRY(add_positions(groups, true));
  return std::move(groups.front());
}

Result<void> ClusterReader::add_positions(std::vector<GroupDetails>& groups, bool finds_ages) {
  struct Topic {
    std::string name;
    size_t partitions = 0;  ///< 0 if the topic was deleted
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
        next->second = {topic->name, topic->partitions.size()};
      }
    }));
  }
  const auto partitions_of = [&](const TopicId& id) { return topics.at(id).partitions; };
  std::set<CountFrom> wanted;
  for (const GroupDetails& group : groups) {
    for (const auto& [where, one] : wire::positions_of(group.state, partitions_of))
      wanted.insert({where, one.committed.value_or(Offset{})});
  }
  const RecordCounts counts = count(wanted, finds_ages);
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
      position.oldest_unread_ms = counted->second.age_ms;
      if (counted->second.has_deleted)
        position.expired = one.committed ? counted->second.deleted : 0;
    }
  }
  return {};
}

}  // namespace strandlog::http

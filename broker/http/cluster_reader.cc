#include "broker/http/cluster_reader.h"

#include <algorithm>
#include <set>

namespace strandlog::http {
namespace {

// Each limits what one request costs an event loop.
constexpr uint32_t kPartitionsPerPage = 2048;
constexpr size_t kPartitionsPerDescribe = 1024;
constexpr size_t kGroupsPerDescribe = 16;

}  // namespace

const Metadata::Topic* find_topic(const Metadata& metadata, const std::string& name) {
  const auto found = std::ranges::find(metadata.topics, name, &Metadata::Topic::name);
  return found == metadata.topics.end() || found->partitions.empty() ? nullptr : &*found;
}

bool is_alive(const Metadata& metadata, BrokerId broker) {
  return std::ranges::any_of(metadata.brokers, [broker](const Metadata::Broker& known) {
    return known.address.broker == broker && known.alive;
  });
}

bool is_under_replicated(const Metadata& metadata, const Metadata::Partition& partition) {
  return partition.replicas.size() < partition.copies ||
         std::ranges::any_of(partition.replicas, [&](const Metadata::Replica& replica) {
           return replica.lost || replica.faulty || !is_alive(metadata, replica.broker);
         });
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
    sent.push_back({calls[i].broker, std::move(calls[i].request)});
    places.push_back(i);
  }
  auto received = gateway_.call(std::move(sent), timeout_);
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
  if (find_topic(metadata, name)) return metadata;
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
    std::vector<Gateway::Call> calls;
    for (auto& [leader, partitions] : pending) {
      const size_t kept = partitions.size() - std::min(partitions.size(), kPartitionsPerDescribe);
      calls.push_back(
          {leader, wire::DescribePartitionsRequest{
                       {partitions.begin() + static_cast<ptrdiff_t>(kept), partitions.end()}}});
      partitions.resize(kept);
    }
    std::erase_if(pending, [](const auto& entry) { return entry.second.empty(); });
    for (Gateway::Reply& reply : call_all(std::move(calls))) {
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

Result<void> ClusterReader::read_groups(BrokerId coordinator, uint32_t partition,
                                        std::vector<GroupDetails>& groups) {
  using Answer = wire::DescribeGroupsAnswer;
  ASSIGN(const Answer listed,
         call<Answer>(coordinator, wire::DescribeGroupsRequest{partition, {}}));
  for (size_t next = 0; next < listed.groups.size();) {
    if (groups.size() >= kMaxGroups) return Error{Code::kTooLarge, "there are too many groups"};
    wire::DescribeGroupsRequest request{partition, {}};
    while (next < listed.groups.size() && request.names.size() < kGroupsPerDescribe)
      request.names.push_back(listed.groups[next++].name);
    ASSIGN(Answer described, call<Answer>(coordinator, std::move(request)));
    for (auto& state : described.groups) groups.push_back({std::move(state), coordinator, {}});
  }
  return {};
}

std::vector<GroupDetails> ClusterReader::groups(const Metadata& everything,
                                                const std::vector<uint32_t>& partitions,
                                                bool& is_complete) {
  std::vector<GroupDetails> groups;
  const Metadata::Topic* topic = find_topic(everything, wire::kGroupsTopic);
  if (!topic) return groups;
  for (const uint32_t partition : partitions) {
    const BrokerId coordinator = topic->partitions.at(partition).leader;
    if (coordinator == BrokerId{} || !read_groups(coordinator, partition, groups).ok())
      is_complete = false;
  }
  add_positions(everything, groups);
  return groups;
}

Result<GroupDetails> ClusterReader::group(const Metadata& everything, const std::string& name) {
  const Error missing{Code::kNotFound, "group \"" + name + "\" does not exist"};
  const Metadata::Topic* topic = find_topic(everything, wire::kGroupsTopic);
  if (!topic) return missing;
  const uint32_t partition =
      wire::partition_of_group(name, static_cast<uint32_t>(topic->partitions.size()));
  const BrokerId coordinator = topic->partitions[partition].leader;
  ASSIGN(auto described, call<wire::DescribeGroupsAnswer>(
                             coordinator, wire::DescribeGroupsRequest{partition, {name}}));
  if (described.groups.empty()) return missing;
  std::vector<GroupDetails> groups = {{std::move(described.groups.front()), coordinator, {}}};
  add_positions(everything, groups);
  return std::move(groups.front());
}

void ClusterReader::add_positions(const Metadata& everything, std::vector<GroupDetails>& groups) {
  std::map<TopicId, const Metadata::Topic*> topics;
  for (const auto& topic : everything.topics) topics[topic.id] = &topic;
  const auto is_deleted = [&](const wire::CommittedOffset& committed) {
    const auto topic = topics.find(committed.where.topic);
    return topic == topics.end() || committed.where.partition >= topic->second->partitions.size();
  };
  std::set<std::pair<BrokerId, wire::TopicPartition>> led;
  for (GroupDetails& group : groups) {
    std::erase_if(group.state.offsets, is_deleted);
    for (const auto& committed : group.state.offsets) {
      const wire::TopicPartition& where = committed.where;
      led.emplace(topics.at(where.topic)->partitions[where.partition].leader, where);
    }
  }
  const PartitionDetails details = describe({led.begin(), led.end()});
  for (GroupDetails& group : groups) {
    std::map<wire::TopicPartition, std::string> owners;
    for (const auto& owned : group.state.owners) owners[owned.where] = owned.member;
    for (const auto& committed : group.state.offsets) {
      GroupDetails::Position& position = group.positions.emplace_back();
      position.topic = topics.at(committed.where.topic)->name;
      position.partition = committed.where.partition;
      position.committed = committed.offset.value;
      position.member = owners[committed.where];
      const auto log = details.find(committed.where);
      if (log == details.end()) continue;
      const uint64_t end = log->second.high_watermark.value;
      position.end = end;
      position.lag = end - std::min(end, std::max(position.committed, log->second.start.value));
    }
  }
}

}  // namespace strandlog::http

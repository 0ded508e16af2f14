#include "tests/sim/kafka_consumers.h"

#include <utility>

#include "base/endian.h"
#include "base/record_batch.h"

namespace strandlog::sim {
namespace {

constexpr const char* kConsumerGroup = "consumers";
constexpr int64_t kReadsWithoutHeartbeatMs = 30'000;  // the session has 45 s
constexpr int64_t kEarliest = -2;

template <class Node>
void point_at_node(KafkaLink& link, const Node& node) {
  link.point_at(node.host + ":" + std::to_string(node.port));
}

void point_at_any(KafkaLink& link, SimCluster& cluster, Dice& dice) {
  link.point_at(cluster.broker(1 + dice.below(cluster.broker_count())).kafka_address());
}

}  // namespace

KafkaConsumers::KafkaConsumers(SimCluster& cluster, uint64_t seed, std::string topic,
                               uint32_t partitions)
    : cluster_(cluster), topic_(std::move(topic)), partitions_(partitions) {
  Dice dice(seed);
  clients_.push_back(read(dice.fork()));
  for (size_t slot = 0; slot < members_.size(); ++slot)
    clients_.push_back(take_part(slot, dice.fork()));
}

void KafkaConsumers::finish() {
  members_come_and_go_ = false;
  const uint64_t before = responses_;
  if (!cluster_.wait_for(
          120'000, [&] { return responses_ > before && owned_partitions() == partitions_; })) {
    cluster_.violated("I24: 120 s after healing, Kafka consumers own " +
                      std::to_string(owned_partitions()) + " partitions, and have fetched " +
                      std::to_string(responses_ - before) + " times");
  }
  clients_.clear();
}

Task<bool> KafkaConsumers::find_leader(KafkaLink& link, Dice& dice, int32_t partition) {
  point_at_any(link, cluster_, dice);
  kafka::MetadataRequest request;
  request.topics.emplace().push_back({{}, topic_});
  auto task = link.call(request);
  const auto metadata = co_await task;
  if (!metadata || metadata->topics.at(0).partitions.empty()) co_return false;
  topic_id_ = metadata->topics[0].id;
  for (const auto& node : metadata->brokers) {
    if (node.id == metadata->topics[0].partitions.at(static_cast<size_t>(partition)).leader)
      point_at_node(link, node);
  }
  co_return true;
}

Task<bool> KafkaConsumers::read(Dice dice) {
  KafkaLink link(coroutines_, cluster_.network().streams());
  const Place where{topic_, static_cast<int32_t>(dice.below(partitions_))};
  int64_t offset = -1;
  size_t run = 0;
  for (bool has_leader = false;;) {
    co_await coroutines_.wait_ms(dice.spread(600));
    if (!has_leader) co_await find_leader(link, dice, where.partition);
    has_leader = false;
    if (offset < 0) {
      kafka::ListOffsetsRequest request;
      request.topics.push_back({topic_, {{.index = where.partition, .timestamp = kEarliest}}});
      auto task = link.call(request);
      const auto listed = co_await task;
      if (!listed || listed->topics.at(0).partitions.at(0).error != kafka::ErrorCode::kNone)
        continue;
      offset = listed->topics[0].partitions[0].offset;
      run = cluster_.history().runs[where].size();
      cluster_.history().runs[where].push_back({{}, false});
    }
    kafka::FetchRequest request;
    request.max_wait_ms = dice.pick<int32_t>({0, 500});  // a broker may let only two fetches wait
    request.min_bytes = dice.pick<int32_t>({1, 20'000});
    request.max_bytes = dice.pick<int32_t>({1, 20'000, 200'000});
    request.topics.push_back(
        {topic_, {{.index = where.partition, .offset = offset, .max_bytes = request.max_bytes}}});
    auto task = link.call(request);
    const auto fetched = co_await task;
    if (!fetched) continue;
    const auto& partition = fetched->topics.at(0).partitions.at(0);
    if (partition.error == kafka::ErrorCode::kOffsetOutOfRange) offset = -1;
    if (partition.error != kafka::ErrorCode::kNone) continue;
    has_leader = true;
    ++responses_;
    offset = take(partition.records, where, run, offset);
  }
}

int64_t KafkaConsumers::take(const kafka::Records& records, const Place& where, size_t run,
                             int64_t offset) {
  constexpr size_t kBytesBeforeLength = 12;
  Log& seen = cluster_.history().runs[where][run].seen;
  std::vector<uint8_t> scratch;
  for (ByteView rest : records.pieces) {
    while (!rest.empty()) {
      const ByteView batch =
          rest.first(kBytesBeforeLength + load_be<uint32_t>(rest.data() + sizeof(int64_t)));
      rest = rest.subspan(batch.size());
      if (const auto header = decode_batch_header(batch);
          header.ok() && (header->attributes & BatchHeader::kControl) != 0)
        continue;
      const auto visited = visit_records(batch, 64u << 20, scratch, [&](const RecordView& record) {
        const auto at = static_cast<int64_t>(record.offset.value);
        if (at < offset) return true;
        seen.push_back({at, brief(std::string(text_of(record.value.value_or(ByteView())))), true});
        offset = at + 1;
        ++checked_;
        return true;
      });
      if (!visited.ok()) seen.push_back({offset, "unreadable: " + visited.error().text, false});
    }
  }
  return offset;
}

Task<bool> KafkaConsumers::take_part(size_t slot, Dice dice) {
  KafkaLink link(coroutines_, cluster_.network().streams());
  Member& member = members_.at(slot);
  for (bool has_coordinator = false;;) {
    co_await coroutines_.wait_ms(dice.spread(1000));
    if (member.id.empty() || (members_come_and_go_ && dice.percent(1)))  // its process restarts
      member = {"member " + std::to_string(++members_made_)};
    if (!has_coordinator) {
      co_await find_leader(link, dice, 0);
      kafka::FindCoordinatorRequest request;
      request.keys.emplace_back(kConsumerGroup);
      auto task = link.call(request, 12'000);
      const auto found = co_await task;
      if (!found || found->coordinators.at(0).error != kafka::ErrorCode::kNone) continue;
      point_at_node(link, found->coordinators[0]);
    }
    if (members_come_and_go_ && member.epoch > 0 && dice.percent(4)) member = {member.id, -1};
    has_coordinator = co_await heartbeat(link, member);
  }
}

Task<bool> KafkaConsumers::heartbeat(KafkaLink& link, Member& member) {
  const Time sent = coroutines_.now();
  if (sent >= member.reads_until) member.partitions.clear();
  kafka::ConsumerGroupHeartbeatRequest request;
  request.group = kConsumerGroup;
  request.member_id = member.id;
  request.member_epoch = member.epoch;
  request.rebalance_timeout_ms = 30'000;
  request.topic_regex = topic_;
  request.owned.emplace().push_back(
      {topic_id_, {member.partitions.begin(), member.partitions.end()}});
  auto task = link.call(request, 8000);
  const auto response = co_await task;
  const bool is_out = response && (response->error == kafka::ErrorCode::kUnknownMemberId);
  if (member.epoch < 0 || is_out) {
    member = {};
    co_return false;
  }
  if (!response || response->error != kafka::ErrorCode::kNone) co_return false;
  member.epoch = response->member_epoch;
  member.reads_until = sent.plus_ms(kReadsWithoutHeartbeatMs);
  if (response->assignment) take_up(member, *response->assignment);
  co_return true;
}

void KafkaConsumers::take_up(Member& member,
                             const kafka::ConsumerGroupHeartbeatResponse::Assignment& assignment) {
  member.partitions.clear();
  for (const auto& topic : assignment.topics) {
    topic_id_ = topic.id;
    member.partitions.insert(topic.partitions.begin(), topic.partitions.end());
  }
  ++checked_;
  for (const Member& other : members_) {
    if (&other == &member || coroutines_.now() >= other.reads_until) continue;
    for (const int32_t partition : member.partitions) {
      if (other.partitions.contains(partition))
        cluster_.violated("I38: " + member.id + " got partition " + std::to_string(partition) +
                          " while " + other.id + " reads it");
    }
  }
}

size_t KafkaConsumers::owned_partitions() const {
  size_t count = 0;
  for (const Member& member : members_)
    count += coroutines_.now() < member.reads_until ? member.partitions.size() : 0;
  return count;
}

}  // namespace strandlog::sim

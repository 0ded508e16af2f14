#include "tests/sim/kafka_workload.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/record_batch.h"

namespace strandlog::sim {

namespace {

using kafka::ErrorCode;

constexpr const char* kClassicGroup = "classic";
constexpr const char* kNoPadding =
    "+0";  // a History ends each value with the length of its padding
constexpr uint32_t kFirstKafkaClient = 1000;  // native clients have lower numbers
constexpr size_t kBatchesInFlight = 5;
constexpr int32_t kClassicTimeoutMs = 6000;

kafka::ProduceRequest produce_request(const Sent& sent, int64_t producer, int32_t sequence) {
  BatchBuilder builder;
  CHECK(
      builder.add({.value = view_of(sent.value).first(sent.value.size() - std::strlen(kNoPadding))})
          .ok());
  kafka::ProduceRequest::Partition partition{sent.where.partition, {}};
  partition.records.pieces = {
      Bytes::take(builder.build(Codec::kNone, {producer, 0, sequence}).value())};
  return {.acks = -1, .timeout_ms = 4000, .topics = {{sent.where.topic, {partition}}}};
}

}  // namespace

KafkaWorkload::KafkaWorkload(SimCluster& cluster, uint64_t seed, std::string topic,
                             uint32_t partitions)
    : cluster_(cluster), topic_(std::move(topic)), partitions_(partitions) {
  Dice dice(seed);
  for (uint32_t i = 0; i < 2; ++i) clients_.push_back(produce(kFirstKafkaClient + i, dice.fork()));
  for (int i = 0; i < 3; ++i) clients_.push_back(take_part(i == 0, dice.fork()));
}

void KafkaWorkload::finish() {
  stop_producing();
  const int64_t before = acknowledged_offset_;
  if (!cluster_.wait_for(60'000,
                         [&] { return open_records_ == 0 && acknowledged_offset_ > before; })) {
    cluster_.violated("I24: 60 s after healing, Kafka clients have " +
                      std::to_string(open_records_) + " records open and have made " +
                      std::to_string(acknowledged_offset_ - before) + " commits");
  }
  clients_.clear();
}

std::string KafkaWorkload::any_broker(Dice& dice) const {
  return cluster_.broker(1 + dice.below(cluster_.broker_count())).kafka_address();
}

// ----------------------------------------------------------------------------------- producers

Task<bool> KafkaWorkload::produce(uint32_t client, Dice dice) {
  KafkaLink link(coroutines_, cluster_.network().streams());
  const auto partition = static_cast<int32_t>(dice.below(partitions_));
  std::deque<Batch> window;
  int64_t producer = -1;
  int32_t sequence = 0;
  for (uint64_t number = 0; is_producing_ || !window.empty();) {
    co_await coroutines_.wait_ms(dice.spread(700));
    if (producer < 0) {
      link.point_at(any_broker(dice));
      auto task = link.call(kafka::InitProducerIdRequest{});
      const auto response = co_await task;
      if (response) producer = response->producer_id;
      sequence = 0;
      continue;
    }
    for (const size_t size = 1 + dice.below(kBatchesInFlight);
         is_producing_ && window.size() < size; ++open_records_) {
      Sent& sent = cluster_.history().sent.emplace_back();
      sent.client = client;
      sent.where = {topic_, partition};
      sent.value = "kafka " + std::to_string(client) + " " + std::to_string(number++) + kNoPadding;
      sent.invoked = coroutines_.now();
      window.push_back({&sent, sequence++});
    }
    // Like a real client, it keeps using a leader until that fails.
    if (window.empty() || dice.percent(50)) co_await find_leader(link, dice, partition);
    const bool keeps_id = co_await send_window(link, dice, producer, window);
    if (!keeps_id) producer = -1;
  }
  co_return true;
}

Task<bool> KafkaWorkload::find_leader(KafkaLink& link, Dice& dice, int32_t partition) {
  link.point_at(any_broker(dice));
  kafka::MetadataRequest request;
  request.topics.emplace().push_back({{}, topic_});
  auto task = link.call(request);
  const auto metadata = co_await task;
  if (!metadata) co_return false;
  for (const auto& described : metadata->topics.at(0).partitions) {
    for (const auto& node : metadata->brokers) {
      if (described.index == partition && described.leader == node.id)
        link.point_at(node.host + ":" + std::to_string(node.port));
    }
  }
  co_return true;
}

Task<bool> KafkaWorkload::send_window(KafkaLink& link, Dice& dice, int64_t producer,
                                      std::deque<Batch>& window) {
  std::list<Task<std::optional<kafka::ProduceResponse>>> responses;
  for (const Batch& batch : window)
    responses.push_back(link.call(produce_request(*batch.sent, producer, batch.sequence)));
  if (dice.percent(10)) link.close();  // the requests still arrive
  for (auto& task : responses) {
    const auto response = co_await task;
    if (!response) break;
    const auto& result = response->topics.at(0).partitions.at(0);
    if (result.error == ErrorCode::kUnknownProducerId) {
      for (const Batch& batch : window) batch.sent->outcome = Sent::Outcome::kFailed;
      open_records_ -= std::exchange(window, {}).size();
      co_return false;
    }
    if (result.error == ErrorCode::kOutOfOrderSequenceNumber ||
        result.error == ErrorCode::kInvalidProducerEpoch) {
      cluster_.violated("I27: the first unacknowledged batch got a fatal error: " +
                        result.message.value_or(""));
    }
    if (result.error == ErrorCode::kNotEnoughReplicas) {
      // Like a real client, it retries on the same connection.
      while (!responses.back().is_done()) co_await coroutines_.wait_ms(10);
      co_return true;
    }
    if (result.error != ErrorCode::kNone) break;
    Sent& sent = *window.front().sent;
    sent.outcome = Sent::Outcome::kAcked;
    sent.offset = result.base_offset;
    sent.completed = coroutines_.now();
    window.pop_front();
    --open_records_;
    ++checked_;
  }
  if (!window.empty()) link.close();
  co_return true;
}

// ------------------------------------------------------------------------------------- members

Task<bool> KafkaWorkload::take_part(bool commits, Dice dice) {
  Member member{KafkaLink(coroutines_, cluster_.network().streams()), dice, commits};
  for (;;) {
    co_await coroutines_.wait_ms(member.dice.spread(300));
    member.link.point_at(any_broker(member.dice));
    kafka::FindCoordinatorRequest request;
    request.keys.emplace_back(kClassicGroup);
    auto task = member.link.call(request, 12'000);
    const auto found = co_await task;
    if (!found || found->coordinators.at(0).error != ErrorCode::kNone) continue;
    member.link.point_at(found->coordinators[0].host + ":" +
                         std::to_string(found->coordinators[0].port));
    // After a coordinator change, a member goes on in its generation if it can.
    ErrorCode error = ErrorCode::kRebalanceInProgress;
    if (member.generation >= 0) error = co_await stay(member);
    while (error == ErrorCode::kRebalanceInProgress || error == ErrorCode::kIllegalGeneration ||
           error == ErrorCode::kMemberIdRequired) {
      error = co_await join_and_sync(member);
      if (error == ErrorCode::kNone) error = co_await stay(member);
    }
    if (error != ErrorCode::kUnknownMemberId) continue;
    member.id.clear();
    member.generation = -1;
  }
}

Task<ErrorCode> KafkaWorkload::join_and_sync(Member& member) {
  member.generation = -1;
  kafka::JoinGroupRequest join;
  join.group = kClassicGroup;
  join.session_timeout_ms = join.rebalance_timeout_ms = kClassicTimeoutMs;
  join.member_id = member.id;
  join.protocol_type = "sim";
  join.protocols.push_back({"only", ""});
  auto joining = member.link.call(join, int64_t{2} * kClassicTimeoutMs);
  const auto joined = co_await joining;
  if (!joined) co_return ErrorCode::kRequestTimedOut;
  if (joined->error == ErrorCode::kMemberIdRequired) member.id = joined->member_id;
  if (joined->error != ErrorCode::kNone) co_return joined->error;

  kafka::SyncGroupRequest sync;
  sync.group = kClassicGroup;
  sync.generation = joined->generation;
  sync.member_id = member.id;
  const std::string assignment = "assignment " + std::to_string(++assignments_made_);
  for (const auto& other : joined->members)
    sync.assignments.push_back({other.member_id, assignment});
  auto syncing = member.link.call(sync, int64_t{2} * kClassicTimeoutMs);
  const auto synced = co_await syncing;
  if (!synced) co_return ErrorCode::kRequestTimedOut;
  if (synced->error != ErrorCode::kNone) co_return synced->error;
  member.generation = joined->generation;
  ++checked_;
  const std::string& first =
      assignments_.try_emplace(member.generation, synced->assignment).first->second;
  if (first != synced->assignment || first.empty()) {
    cluster_.violated("I28: generation " + std::to_string(member.generation) + " has \"" + first +
                      "\" and \"" + synced->assignment + "\"");
  }
  co_return ErrorCode::kNone;
}

Task<ErrorCode> KafkaWorkload::stay(Member& member) {
  for (;;) {
    if (member.dice.percent(15))
      co_await commit(member, member.generation - 1, std::max<int64_t>(acknowledged_offset_, 0));
    if (member.commits) {
      const int64_t offset = acknowledged_offset_ + 1;
      const ErrorCode error = co_await commit(member, member.generation, offset);
      if (error == ErrorCode::kNone) acknowledged_offset_ = offset;
    } else {
      co_await check_committed(member);
    }
    co_await coroutines_.wait_ms(member.dice.spread(1500));
    if (member.dice.percent(3)) co_return ErrorCode::kUnknownMemberId;  // its process restarts
    kafka::HeartbeatRequest heartbeat;
    heartbeat.group = kClassicGroup;
    heartbeat.generation = member.generation;
    heartbeat.member_id = member.id;
    auto task = member.link.call(heartbeat);
    const auto response = co_await task;
    if (!response) co_return ErrorCode::kRequestTimedOut;
    if (response->error != ErrorCode::kNone) co_return response->error;
  }
}

Task<ErrorCode> KafkaWorkload::commit(Member& member, int32_t generation, int64_t offset) {
  const int32_t newest = assignments_.rbegin()->first;
  kafka::OffsetCommitRequest request;
  request.group = kClassicGroup;
  request.generation = generation;
  request.member_id = member.id;
  request.topics.push_back({topic_, {{0, offset}}});
  auto task = member.link.call(request, 8000);
  const auto response = co_await task;
  if (!response) co_return ErrorCode::kRequestTimedOut;
  const ErrorCode error = response->topics.at(0).partitions.at(0).error;
  ++checked_;
  if (error == ErrorCode::kNone && generation < newest) {
    cluster_.violated("I29: a commit of generation " + std::to_string(generation) +
                      " counted after generation " + std::to_string(newest) + " was assigned");
  }
  co_return error;
}

Task<bool> KafkaWorkload::check_committed(Member& member) {
  const int64_t acknowledged = acknowledged_offset_;
  kafka::OffsetFetchRequest request;
  request.groups.emplace_back().group = kClassicGroup;
  request.groups[0].topics.emplace().push_back({topic_, {0}});
  auto task = member.link.call(request, 8000);
  const auto response = co_await task;
  if (!response || response->groups.at(0).error != ErrorCode::kNone) co_return false;
  const int64_t offset = response->groups[0].topics.at(0).partitions.at(0).offset;
  if (offset < acknowledged) {
    cluster_.violated("I30: the classic group's offset is " + std::to_string(offset) + " after " +
                      std::to_string(acknowledged) + " was acknowledged");
  }
  co_return true;
}

}  // namespace strandlog::sim

// GroupsTester: a broker that alone coordinates a group "g", and what its members say and hear.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>

#include "broker/coordinator/groups.h"
#include "store/state/memory_state_store.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {

class GroupsTester : public BrokerOne {
 protected:
  static constexpr Uid kAlone{10};

  GroupsTester() : log_(make(kAlone, {1}, wire::kGroupsTopic).group) {
    have_partitions(4);
    for (int i = 0; i < 100 && !replicas_.find(kAlone)->leads(); ++i) tick();
    act();
  }

  void have_partitions(uint64_t count) {
    CatalogState state;
    CatalogTopic all;
    all.id.bytes[0] = 9;
    all.name = wire::kGroupsTopic;
    all.partitions.push_back({log_, 1, {}, {}, true});
    state.topics[all.id] = all;
    CatalogTopic topic;
    topic.id = topic_;
    topic.name = "t";
    for (uint64_t n = 2; n < 2 + count; ++n) {
      topic.partitions.push_back({{{uint8_t(50 + n), uint8_t(n >> 8)}}, n, {}, {}, true});
    }
    state.topics[topic.id] = topic;
    state.applied = catalog_.applied().plus(1);
    catalog_ = *Catalog::from(std::move(state));
  }
  /// Until nothing moves.
  void act() {
    for (int i = 0; i < 10; ++i) {
      settle();
      write();
      settle();
      for (const ReplicaEvent& event : std::exchange(events_, {})) {
        if (event.kind == ReplicaEvent::Kind::kCommitted)
          logs_.advanced(*replicas_.find(event.uid));
        if (event.kind == ReplicaEvent::Kind::kDurable) logs_.advanced(*replicas_.find(event.uid));
        if (event.kind == ReplicaEvent::Kind::kReadReady) groups_.on_read_index(event.read);
        if (event.kind == ReplicaEvent::Kind::kLostLeadership) logs_.lost_leadership(event.uid);
      }
    }
  }
  void pass_ms(int64_t ms) {
    turn_.now = turn_.now.plus_ms(ms);
    logs_.tick();
    groups_.tick();
    act();
  }

  struct Member {
    std::string id;
    std::string instance = {};
    uint64_t generation = 0;
    std::vector<wire::TopicPartition> reads = {};
    uint64_t asked = 0;  ///< the request that it waits for, or was answered last
  };
  /// It says what it reads, and hears what it is to read: "0 1", "waits", or an error.
  std::string beat(Member& member, bool leaves = false) {
    say(member, leaves);
    act();
    return heard(member);
  }
  /// The same, and nothing comes of it before act().
  void say(Member& member, bool leaves = false) {
    wire::GroupHeartbeatRequest request;
    request.group = "g";
    request.member = {member.id, member.instance, "", {"t"}, 10'000};
    request.generation = member.generation;
    request.owned = member.reads;
    request.wait_ms = 3'000;
    request.leaves = leaves;
    member.asked = ++requests_;
    groups_.handle(client(member.asked), request, 60'000);
  }
  /// What it was told when it spoke last, by now.
  std::string heard(Member& member) {
    const wire::Answer* answer = answer_to(member.asked);
    if (!answer) return "waits";
    if (answer->error) return std::string(code_name(answer->error->code));
    const auto& heartbeat = std::get<wire::GroupHeartbeatAnswer>(answer->body);
    member.generation = heartbeat.generation;
    member.reads = heartbeat.assigned;
    std::string out;
    for (const auto& where : heartbeat.assigned) {
      out += (out.empty() ? "" : " ") + std::to_string(where.partition);
    }
    return out;
  }
  /// Without an id: as somebody who is no member.
  std::string commit(const std::string& id, uint32_t number, uint64_t offset) {
    const uint64_t request = ++requests_;
    groups_.handle(client(request), wire::CommitOffsetsRequest{
                                        {"g", id, {{{topic_, number}, Offset{offset}, "", 0}}}});
    act();
    const wire::Answer* answer = answer_to(request);
    if (!answer) return "no answer";
    if (answer->error) return std::string(code_name(answer->error->code));
    return std::get<wire::CommitOffsetsAnswer>(answer->body).refused.empty() ? "done" : "refused";
  }
  std::string commit(const Member& member, uint32_t number, uint64_t offset) {
    return commit(member.id, number, offset);
  }
  /// What its coordinator tells of the group; none: it knows of none.
  std::optional<wire::GroupState> described() {
    const uint64_t request = ++requests_;
    groups_.handle(client(request), wire::DescribeGroupsRequest{0, {"g"}}, 1'000);
    act();
    const wire::Answer* answer = answer_to(request);
    CHECK(answer && !answer->error);
    const auto& groups = std::get<wire::DescribeGroupsAnswer>(answer->body).groups;
    return groups.empty() ? std::nullopt : std::optional(groups.front());
  }
  /// nullptr: none yet.
  const wire::Answer* answer_to(uint64_t request) {
    for (wire::Answer& answer : answers()) told_[answer.id] = std::move(answer);
    auto found = told_.find(request);
    return found == told_.end() ? nullptr : &found->second;
  }

  const GroupId log_;
  TopicId topic_{{7}};
  uint64_t requests_ = 0;
  std::map<uint64_t, wire::Answer> told_;  ///< by request
  store::MemoryStateStore state_;
  CoordinatorLogs logs_{context_with(state_)};
  Groups groups_{config_,  turn_, dice_,    replicas_,
                 catalog_, logs_, metrics_, reporter_.conditions()};
};

}  // namespace strandlog::broker

// Restoration, from metadata alone; see restoration.h.
#include "client/admin/restoration.h"

#include <algorithm>

#include "base/replica_admission.h"

namespace strandlog::client {
namespace {

using Partition = wire::MetadataAnswer::Partition;
using Replica = wire::MetadataAnswer::Replica;

const wire::MetadataAnswer::Broker* find(const wire::MetadataAnswer& metadata, BrokerId id) {
  const auto& all = metadata.brokers;
  auto found = std::find_if(all.begin(), all.end(),
                            [id](const auto& broker) { return broker.address.broker == id; });
  return found == all.end() ? nullptr : &*found;
}

std::string move_state(const wire::MetadataAnswer& metadata, const Partition& partition,
                       const wire::MetadataAnswer::Move& move) {
  if (!has_majority(metadata, partition)) return "no_majority";
  if (move.cancelled) return "cancelled";
  if (move.to == BrokerId{}) return "leaving";
  if (!is_alive(metadata, move.to)) return "newcomer_silent";
  return move.made ? "catching_up" : "not_made";
}

/// Why nobody takes another replica of it; empty: somebody does.
std::string why_nobody(const wire::MetadataAnswer& metadata, const Partition& partition,
                       int needed = 1) {
  std::string why = "no_broker";
  for (const auto& broker : metadata.brokers) {
    const auto& all = partition.replicas;
    bool has_one = std::any_of(all.begin(), all.end(), [&](const Replica& replica) {
      return replica.broker == broker.address.broker;
    });
    if (has_one) continue;
    const ReplicaRefusal refusal = refusal_of({.is_reachable = broker.alive,
                                               .is_active = broker.wanted == wire::Wanted::kActive,
                                               .is_stalled = broker.is_stalled,
                                               .is_crowded = broker.crowded},
                                              ReplicaPurpose::kReplacement);
    if (refusal == ReplicaRefusal::kNone && --needed == 0) return "";
    if (refusal == ReplicaRefusal::kNoRoom) why = "no_room";
  }
  return why;
}

/// Why a replica that nothing moves yet should; empty: it should not.
std::string why_waiting(const wire::MetadataAnswer& metadata, const Partition& partition,
                        const Replica& replica) {
  bool leaves = wanted(metadata, replica.broker) == wire::Wanted::kLeaving;
  if (is_whole(metadata, replica) && !leaves) {
    if (!find(metadata, replica.broker)->is_stalled) return "";
    const std::string why = why_nobody(metadata, partition);
    return why.empty() ? "disk_stalled" : why;
  }
  if (!has_majority(metadata, partition)) return "no_majority";
  if (is_alive(metadata, replica.broker) && !leaves) return "queued";
  if (auto why = why_nobody(metadata, partition); !why.empty()) return why;
  return leaves ? "queued" : "broker_silent";
}

}  // namespace

bool is_alive(const wire::MetadataAnswer& metadata, BrokerId broker) {
  const auto* found = find(metadata, broker);
  return found && found->alive;
}

bool is_whole(const wire::MetadataAnswer& metadata, const Replica& replica) {
  return !replica.lost && !replica.faulty && is_alive(metadata, replica.broker);
}

bool has_majority(const wire::MetadataAnswer& metadata, const Partition& partition) {
  const auto& all = partition.replicas;
  auto whole = std::count_if(all.begin(), all.end(),
                             [&](const auto& replica) { return is_whole(metadata, replica); });
  return static_cast<size_t>(whole) >= all.size() / 2 + 1;
}

wire::MetadataRequest about_everything(bool complete) {
  wire::MetadataRequest request;
  request.topics = {kCatalogTopic};
  request.all = true;
  request.complete = complete;
  return request;
}

wire::Wanted wanted(const wire::MetadataAnswer& metadata, BrokerId broker) {
  const auto* found = find(metadata, broker);
  return found ? found->wanted : wire::Wanted::kActive;
}

std::vector<KnownMove> moves_of(const wire::MetadataAnswer& metadata) {
  std::vector<KnownMove> moves;
  for (const auto& topic : metadata.topics) {
    for (const Partition& partition : topic.partitions) {
      if (!partition.created) continue;
      KnownMove known{{topic.id, partition.partition}, partition.leader, {}, {}};
      known.shown.topic = topic.name;
      known.shown.partition = static_cast<int32_t>(partition.partition);
      const auto& move = partition.move;
      for (const Replica& replica : partition.replicas) {
        KnownMove waiting = known;
        waiting.shown.from = static_cast<int32_t>(replica.broker.value);
        if (move && move->from == replica.uid) {
          known.shown.from = waiting.shown.from;
          continue;
        }
        waiting.shown.state = why_waiting(metadata, partition, replica);
        if (!waiting.shown.state.empty()) moves.push_back(std::move(waiting));
      }
      if (!move && partition.replicas.size() < partition.copies) {
        KnownMove waiting = known;  // it went on without those that were lost
        const bool needs_pair = partition.replicas.size() == 1 && partition.copies >= 3;
        waiting.shown.state = why_nobody(metadata, partition, needs_pair ? 2 : 1);
        if (waiting.shown.state.empty()) waiting.shown.state = "queued";
        if (!has_majority(metadata, partition)) waiting.shown.state = "no_majority";
        moves.push_back(std::move(waiting));
      }
      if (!move) continue;
      known.learner = move->uid;
      known.shown.under_way = true;
      known.shown.state = move_state(metadata, partition, *move);
      if (move->to != BrokerId{}) known.shown.to = static_cast<int32_t>(move->to.value);
      moves.push_back(known);
      if (move->second_uid == Uid{}) continue;
      known.learner = move->second_uid;
      known.shown.to = static_cast<int32_t>(move->second_to.value);
      known.shown.state = move_state(metadata, partition,
                                     {move->second_to, {}, {}, move->second_made, move->cancelled});
      moves.push_back(std::move(known));
    }
  }
  return moves;
}

}  // namespace strandlog::client

// AdminCore: what an operator does with brokers and replicas.
#include <algorithm>

#include "client/admin/admin_core.h"
#include "client/admin/restoration.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

constexpr int64_t kPollMs = 50;

BrokerId broker_of(int32_t number) { return BrokerId{static_cast<uint64_t>(std::max(number, 0))}; }

Error no_broker(int32_t number) {
  return public_error(strandlog::Code::kNotFound,
                      "the cluster has no broker " + std::to_string(number));
}

/// Whether a partition that is led on `here` could be led by a broker that nobody drains.
bool has_another_leader(const wire::MetadataAnswer& metadata,
                        const wire::MetadataAnswer::Partition& partition, BrokerId here) {
  const auto& all = partition.replicas;
  return std::any_of(all.begin(), all.end(), [&](const auto& replica) {
    return replica.broker != here && is_whole(metadata, replica) &&
           wanted(metadata, replica.broker) == wire::Wanted::kActive;
  });
}

void add_progress(const wire::DescribePartitionsAnswer::Item& item, const KnownMove& known,
                  MoveDescription& out) {
  out.bytes_wanted = item.bytes;
  for (const auto& replica : item.replicas) {
    if (replica.broker == known.leader) out.entries_wanted = replica.match.value;
    if (replica.uid != known.learner) continue;
    out.entries = replica.match.value;
    out.bytes = replica.bytes;
  }
}

}  // namespace

Result<BrokerDetails> AdminCore::describe_broker(int32_t broker) {
  auto answer = metadata(about_everything(true));
  if (!answer.ok()) return answer.error();
  BrokerDetails out;
  const ClusterDescription cluster = cluster_of(*answer);
  auto found = std::find_if(cluster.brokers.begin(), cluster.brokers.end(),
                            [&](const auto& one) { return one.broker == broker; });
  if (found == cluster.brokers.end()) return no_broker(broker);
  out.broker = *found;
  const BrokerId here = broker_of(broker);
  for (const auto& topic : answer->topics) {
    for (const auto& partition : topic.partitions) {
      for (const auto& replica : partition.replicas) {
        if (replica.broker != here) continue;
        out.replicas.push_back({topic.name, static_cast<int32_t>(partition.partition),
                                replica.uid.value, partition.leader == here,
                                has_another_leader(*answer, partition, here)});
      }
    }
  }
  return out;
}

Result<std::vector<BrokerConnection>> AdminCore::broker_connections(const std::string& address) {
  if (auto checked = check_address(address); !checked.ok()) return checked.error();
  std::vector<BrokerConnection> all;
  for (uint64_t after = 0;;) {
    const auto page = body_of<wire::ListConnectionsAnswer>(
        port_.call(address, wire::ListConnectionsRequest{after}, timeouts_.request_ms), address);
    if (!page.ok()) return page.error();
    for (const wire::Connection& one : page->connections)
      all.push_back({one.protocol, one.user, one.client_id, one.host, milliseconds(one.age_ms),
                     milliseconds(one.idle_ms), one.requests});
    if (page->continue_after <= after) return all;
    after = page->continue_after;
  }
}

Result<void> AdminCore::accept_time(const std::string& address) {
  if (auto checked = check_address(address); !checked.ok()) return checked;
  const auto done = body_of<wire::DoneAnswer>(
      port_.call(address, wire::AcceptTimeRequest{}, timeouts_.request_ms), address);
  if (!done.ok()) return done.error();
  return {};
}

Result<void> AdminCore::operate(wire::RequestBody request) {
  const auto* want = std::get_if<wire::WantBrokerRequest>(&request);
  const bool ends_something = std::holds_alternative<wire::CancelMoveRequest>(request) ||
                              (want && want->wanted == wire::Wanted::kLeaving);
  AnyReply reply = port_.ask_any(std::move(request), timeouts_.request_ms, timeouts_.request_ms);
  // After an attempt without an answer, what is not there any more may be that attempt's own work.
  const bool is_gone = reply.failure && reply.failure->code == Code::kNotFound;
  if (is_gone && reply.repeated && ends_something) return {};
  auto done = body_of<wire::DoneAnswer>(std::move(reply));
  if (!done.ok()) return done.error();
  port_.require_catalog(done->catalog_index);
  return {};
}

Result<void> AdminCore::want_broker(int32_t broker, wire::Wanted wanted) {
  return operate(wire::WantBrokerRequest{broker_of(broker), wanted});
}

Result<void> AdminCore::pause_repairs(bool is_paused) {
  using Action = wire::RepairRequest::Action;
  return operate(wire::RepairRequest{is_paused ? Action::kPause : Action::kResume});
}

Result<void> AdminCore::invite_broker(int32_t broker) {
  return operate(
      wire::RepairRequest{wire::RepairRequest::Action::kInvite, broker_of(broker).value});
}

Result<void> AdminCore::set_broker_count(uint32_t count) {
  return operate(wire::RepairRequest{wire::RepairRequest::Action::kSetBrokerCount, count});
}

Result<std::vector<MoveDescription>> AdminCore::list_moves() {
  auto answer = metadata(about_everything(true));
  if (!answer.ok()) return answer.error();
  const std::vector<KnownMove> moves = moves_of(*answer);
  std::vector<std::pair<BrokerId, wire::TopicPartition>> led;
  for (const KnownMove& move : moves) {
    if (move.learner != Uid{} && move.leader != BrokerId{})
      led.push_back({move.leader, move.where});
  }
  const auto items = ask_brokers(*answer, led);
  std::vector<MoveDescription> out;
  for (const KnownMove& move : moves) {
    out.push_back(move.shown);
    auto told = std::find_if(items.begin(), items.end(), [&](const auto& item) {
      return item.where == move.where && !item.error;
    });
    if (move.learner != Uid{} && told != items.end()) add_progress(*told, move, out.back());
  }
  return out;
}

Result<AdminCore::Place> AdminCore::find_partition(const std::string& topic, int32_t partition) {
  wire::MetadataRequest request;
  request.topics = {topic};
  request.complete = true;
  auto answer = metadata(std::move(request));
  if (!answer.ok()) return answer.error();
  if (answer->topics.empty() || answer->topics.front().error) return no_topic(topic, *answer);
  const auto& found = answer->topics.front();
  if (partition < 0 || static_cast<size_t>(partition) >= found.partitions.size()) {
    return no_partition(topic, found.partitions.size(), partition);
  }
  const auto number = static_cast<uint32_t>(partition);
  Place place{{found.id, number}, ""};
  for (const auto& broker : answer->brokers) {
    if (broker.address.broker != found.partitions[number].leader) continue;
    place.leader = broker.address.client_address;
  }
  return place;
}

Result<void> AdminCore::move_replica(const std::string& topic, int32_t partition, int32_t from,
                                     int32_t to, bool dry_run) {
  auto place = find_partition(topic, partition);
  if (!place.ok()) return place.error();
  return operate(
      wire::MoveReplicaRequest{place->where, broker_of(from), broker_of(to), dry_run, true});
}

Result<void> AdminCore::cancel_move(const std::string& topic, int32_t partition) {
  auto place = find_partition(topic, partition);
  if (!place.ok()) return place.error();
  return operate(wire::CancelMoveRequest{place->where});
}

// Only the leader of the moment can hand over, and it may be another one by the time it is asked.
Result<void> AdminCore::transfer_leader(const std::string& topic, int32_t partition, int32_t to) {
  const Time deadline = port_.now().plus_ms(timeouts_.request_ms);
  while (true) {
    auto place = find_partition(topic, partition);
    if (!place.ok()) return place.error();
    Result<wire::DoneAnswer> done = public_error(
        strandlog::Code::kNoLeader, topic + "/" + std::to_string(partition) +
                                        " has no leader, so its leadership cannot be transferred");
    if (!place->leader.empty()) {
      done = body_of<wire::DoneAnswer>(
          port_.call(place->leader, wire::TransferLeaderRequest{place->where, broker_of(to)},
                     timeouts_.request_ms),
          place->leader);
    }
    if (done.ok()) return {};
    const bool moved =
        done.error().code == Code::kNoLeader || done.error().code == Code::kNotLeader;
    if (!moved || port_.now() >= deadline) return done.error();
    port_.pause(kPollMs);
  }
}

}  // namespace strandlog::client

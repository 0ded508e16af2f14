// The endpoints about the cluster as a whole.
#include <algorithm>
#include <array>

#include "base/health.h"
#include "broker/http/api.h"

namespace strandlog::http {
namespace {

constexpr size_t kMaxEvents = 500;
constexpr size_t kMaxRebuilds = 1000;

HealthFacts health_facts(ClusterReader& cluster, const Metadata& metadata) {
  HealthFacts facts;
  const auto statuses = cluster.call_brokers(metadata, wire::StatusRequest{});
  for (const auto& broker : metadata.brokers) {
    auto& added = facts.brokers.emplace_back();
    added = {static_cast<int32_t>(broker.address.broker.value), broker.address.client_address,
             broker.alive, std::nullopt};
    if (!broker.alive) continue;
    const BrokerReply& reply = statuses.at(broker.address.broker);
    if (const auto* status = std::get_if<wire::StatusAnswer>(&reply.answer)) {
      added.status = HealthFacts::Status{status->state, status->counters, status->conditions};
    } else if (reply.error) {
      added.status = Error{reply.error->code, reply.error->text};
    }
  }
  facts.has_controller = metadata.catalog_leader != BrokerId{};
  for (const auto& topic : metadata.topics) {
    auto& counts = topic.name == broker::kCatalogName ? facts.catalog : facts.partitions;
    const size_t min_in_sync = min_in_sync_of(topic.name, topic.settings, facts.brokers);
    for (const auto& partition : topic.partitions) {
      ++counts.total;
      counts.internal += topic.name == wire::kGroupsTopic ? 1 : 0;
      counts.leaderless += partition.leader == BrokerId{} ? 1 : 0;
      counts.under_replicated += is_under_replicated(metadata, partition) ? 1 : 0;
      counts.note_replicas(topic.name, partition.partition, in_sync_count(metadata, partition),
                           partition.replicas.size(), min_in_sync);
    }
  }
  return facts;
}

Json conditions_json(const HealthFacts& facts) {
  Json list = Json::array();
  for (const HealthFacts::Broker& broker : facts.brokers) {
    if (!broker.status || !broker.status->ok()) continue;
    for (const auto& [name, cause, runbook] : conditions_in(**broker.status))
      list.push_back(
          {{"broker", broker.id}, {"condition", name}, {"cause", cause}, {"runbook", runbook}});
  }
  return list;
}

struct Rebuild {
  const Metadata::Topic* topic;
  const Metadata::Partition* partition;
  BrokerId from, to;
  bool is_running;
  Uid learner = {};
};

void add_rebuilds(const Metadata::Topic& topic, const Metadata::Partition& partition,
                  std::vector<Rebuild>& rebuilds) {
  const auto& move = partition.move;
  BrokerId source;
  for (const auto& replica : partition.replicas) {
    if (move && move->from == replica.uid) {
      source = replica.broker;
    } else if (replica.lost || replica.faulty) {
      rebuilds.push_back({&topic, &partition, replica.broker, replica.broker, false});
    }
  }
  if (move) rebuilds.push_back({&topic, &partition, source, move->to, true, move->uid});
  if (move && move->second_uid != Uid{})
    rebuilds.push_back({&topic, &partition, source, move->second_to, true, move->second_uid});
}

Json rebuild_json(const Rebuild& rebuild, const PartitionDetails& details) {
  const char* kind = rebuild.from == rebuild.to   ? "rebuild"
                     : rebuild.from == BrokerId{} ? "add"
                     : rebuild.to == BrokerId{}   ? "remove"
                                                  : "move";
  Json copied, total;
  const auto log = details.find({rebuild.topic->id, rebuild.partition->partition});
  if (log != details.end()) {
    total = log->second.bytes;
    copied = 0;
    for (const auto& replica : log->second.replicas) {
      if (rebuild.is_running && replica.uid == rebuild.learner)
        copied = std::min(replica.bytes, log->second.bytes);
    }
  }
  const char* state = rebuild.partition->leader == BrokerId{} ? "no_leader"
                      : !rebuild.is_running                   ? "queued"
                      : rebuild.partition->move->cancelled    ? "cancelled"
                                                              : "copying";
  return {{"topic", rebuild.topic->name},
          {"partition", rebuild.partition->partition},
          {"kind", kind},
          {"state", state},
          {"from", broker_or_null(rebuild.from)},
          {"to", broker_or_null(rebuild.to)},
          {"bytes", copied},
          {"bytes_wanted", total}};
}

Json steps_json(const std::vector<wire::BalanceAnswer::Step>& steps) {
  Json list = Json::array();
  for (const auto& step : steps) {
    list.push_back({{"topic", step.topic},
                    {"partition", step.partition},
                    {"from", broker_or_null(step.from)},
                    {"to", broker_or_null(step.to)},
                    {"bytes", step.bytes},
                    {"running", step.is_running}});
  }
  return list;
}

}  // namespace

Result<Json> get_health(ClusterReader& cluster) {
  const auto metadata = cluster.everything();
  if (!metadata.ok()) return Json{{"state", "unavailable"}, {"reasons", {metadata.error().text}}};
  const HealthFacts facts = health_facts(cluster, *metadata);
  const HealthVerdict verdict = judge_health(facts);
  constexpr std::array kStates = {"healthy", "degraded", "unavailable"};
  return Json{{"state", kStates.at(static_cast<size_t>(verdict.state))},
              {"reasons", verdict.reasons},
              {"conditions", conditions_json(facts)},
              {"cluster", metadata->cluster.text()},
              {"controller", broker_or_null(metadata->catalog_leader)},
              {"brokers", facts.brokers.size()},
              {"brokers_alive", verdict.brokers_alive},
              {"partitions", facts.partitions.total},
              {"leaderless", facts.partitions.leaderless},
              {"survivable_failures", verdict.survivable_failures},
              {"weakest_partition", verdict.weakest_partition},
              {"under_replicated", facts.partitions.under_replicated}};
}

Result<Json> get_brokers(ClusterReader& cluster) {
  constexpr std::array kWanted = {"active", "draining", "leaving"};
  ASSIGN(const Metadata metadata, cluster.everything());
  std::map<BrokerId, uint64_t> leaders, replicas, lost;
  for (const auto& topic : metadata.topics) {
    if (topic.name == broker::kCatalogName) continue;
    for (const auto& partition : topic.partitions) {
      ++leaders[partition.leader];
      for (const auto& replica : partition.replicas)
        ++(replica.lost ? lost : replicas)[replica.broker];
    }
  }
  auto statuses = cluster.call_brokers(metadata, wire::StatusRequest{});
  Json list = Json::array();
  for (const auto& broker : metadata.brokers) {
    const BrokerId id = broker.address.broker;
    const auto* status = std::get_if<wire::StatusAnswer>(&statuses[id].answer);
    list.push_back({{"broker", id.value},
                    {"address", broker.address.client_address},
                    {"kafka_address", broker.software.kafka_address},
                    {"kafka_listeners", broker.software.kafka_listeners},
                    {"rack", broker.software.rack},
                    {"version", broker.software.version},
                    {"alive", broker.alive},
                    {"controller", id == metadata.catalog_leader},
                    {"wanted", kWanted.at(static_cast<size_t>(broker.wanted))},
                    {"leaders", leaders[id]},
                    {"replicas", replicas[id]},
                    {"lost_replicas", lost[id]},
                    {"state", status ? Json(status->state) : Json()},
                    {"counters", status ? Json(status->counters) : Json::object()}});
  }
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return Json{{"time_ms", std::chrono::floor<std::chrono::milliseconds>(now).count()},
              {"brokers", std::move(list)}};
}

// It has the first page of each broker.
Result<Json> get_connections(ClusterReader& cluster) {
  ASSIGN(const Metadata metadata, cluster.brokers());
  const auto replies = cluster.call_brokers(metadata, wire::ListConnectionsRequest{});
  bool is_complete = replies.size() == metadata.brokers.size();
  Json list = Json::array();
  for (const auto& [broker, reply] : replies) {
    const auto* page = std::get_if<wire::ListConnectionsAnswer>(&reply.answer);
    is_complete = is_complete && page != nullptr && page->continue_after == 0;
    if (page == nullptr) continue;
    for (const wire::Connection& one : page->connections) {
      list.push_back({{"broker", broker.value},
                      {"protocol", one.protocol},
                      {"user", one.user},
                      {"client", one.client_id},
                      {"host", one.host},
                      {"age_ms", one.age_ms},
                      {"idle_ms", one.idle_ms},
                      {"requests", one.requests}});
    }
  }
  return Json{{"complete", is_complete}, {"connections", std::move(list)}};
}

Result<Json> get_events(ClusterReader& cluster) {
  // A broker that is not in a cluster yet has events too.
  const auto metadata = cluster.brokers();
  std::map<BrokerId, BrokerReply> replies;
  if (metadata.ok()) replies = cluster.call_brokers(*metadata, wire::EventsRequest{});
  ASSIGN(auto own, cluster.call<wire::EventsAnswer>(wire::EventsRequest{}));
  const BrokerId self = own.broker;
  replies[self].answer = std::move(own);
  std::vector<std::pair<BrokerId, const wire::Event*>> events;
  for (const auto& [broker, reply] : replies) {
    const auto* answer = std::get_if<wire::EventsAnswer>(&reply.answer);
    if (!answer) continue;
    for (auto at = answer->events.rbegin(); at != answer->events.rend(); ++at)
      events.emplace_back(broker, &*at);
  }
  std::ranges::stable_sort(events, std::greater(),
                           [](const auto& one) { return one.second->time_ms; });
  events.resize(std::min(events.size(), kMaxEvents));
  Json list = Json::array();
  for (const auto& [broker, event] : events) {
    list.push_back({{"time_ms", event->time_ms},
                    {"broker", broker.value},
                    {"level", event->level},
                    {"name", event->name},
                    {"text", event->text},
                    {"fields", event->fields}});
  }
  return Json{{"events", std::move(list)}};
}

Result<Json> get_rebuilds(ClusterReader& cluster) {
  ASSIGN(const Metadata metadata, cluster.everything());
  std::vector<Rebuild> rebuilds;
  for (const auto& topic : metadata.topics) {
    for (const auto& partition : topic.partitions) add_rebuilds(topic, partition, rebuilds);
  }
  const size_t total = rebuilds.size();
  std::ranges::stable_sort(rebuilds, std::greater(), &Rebuild::is_running);
  rebuilds.resize(std::min(total, kMaxRebuilds));
  std::vector<wire::TopicPartition> led;
  led.reserve(rebuilds.size());
  for (const Rebuild& rebuild : rebuilds)
    led.push_back({rebuild.topic->id, rebuild.partition->partition});
  const PartitionDetails details = cluster.describe(led);
  Json list = Json::array();
  for (const Rebuild& rebuild : rebuilds) list.push_back(rebuild_json(rebuild, details));
  return Json{{"total", total}, {"rebuilds", std::move(list)}};
}

Result<Json> get_balance(ClusterReader& cluster) {
  ASSIGN(const auto balance, cluster.ask_leader<wire::BalanceAnswer>(broker::kCatalogPartition,
                                                                     wire::BalanceRequest{}));
  return Json{{"state", balance.state},
              {"reason", balance.reason},
              {"held_partitions", balance.held_partitions},
              {"moves", steps_json(balance.moves)},
              {"transfers", steps_json(balance.transfers)}};
}

}  // namespace strandlog::http

#include "broker/listeners.h"

#include "broker/api/partition_services.h"
#include "broker/controller/cluster_services.h"

namespace strandlog::broker {

Listeners::Listeners(const ShardContext& context, const Ports& ports, Security& security,
                     const Events& events, ClusterServices& cluster, PartitionServices& partitions,
                     Coordinators& coordinators, RepairServices& repair)
    : admin(context.self, context.turn, context.broker_state, context.store, context.replicas,
            context.catalog, context.locator, context.health, context.metrics, events,
            cluster.control, cluster.copy_guard, context.reporter.conditions()),
      dispatcher(context, security, admin, cluster, partitions, coordinators),
      forwarder(context.self, context.turn, context.peers, context.health, dispatcher),
      inspector(context.config, context.self, context.broker_state, context.replicas,
                context.catalog, context.locator, context.health, context.metrics, admin),
      native(context.turn, context.broker_state, ports.transport, context.metrics, security,
             dispatcher),
      gate(context.config, context.self, context.turn, context.broker_state, context.store,
           context.replicas, context.peers, context.catalog, context.metrics, context.reporter,
           cluster.founding, cluster.control),
      peer(context, security.authenticator, gate, cluster, partitions.appends, repair, forwarder),
      kafka_backend(context.config, context.turn, context.broker_state, context.random,
                    context.catalog, context.metrics, dispatcher, context.client, context.router,
                    security, context.health, context.reporter.conditions()),
      kafka(kafka_backend, ports.kafka, context.reporter.conditions()) {
  dispatcher.set_connection_source(
      [this](const auto& request) { return list_connections(request); });
  context.client.connect(
      [this, &self = context.self](InternalClient::Call call, const ReplyTo& to) {
        wire::Request request;
        request.deadline_ms = call.deadline_ms;
        request.body = std::move(call.body);
        if (call.broker == BrokerId{} || call.broker == self.address.broker) {
          dispatcher.dispatch(to, std::move(request), call.frames);
        } else {
          forwarder.forward(call.broker, to, std::move(request), call.frames);
        }
      });
}

// The native connections come first. The highest bit of the cursor says that they are done.
wire::ListConnectionsAnswer Listeners::list_connections(
    const wire::ListConnectionsRequest& request) {
  constexpr uint64_t kInKafka = uint64_t{1} << 63;
  wire::ListConnectionsAnswer answer;
  const bool is_in_kafka = (request.after & kInKafka) != 0;
  if (!is_in_kafka)
    answer.continue_after = native.list_connections(request.after, answer.connections);
  if (answer.continue_after != 0) return answer;
  const uint64_t last =
      kafka.list_connections(is_in_kafka ? request.after - kInKafka : 0, answer.connections);
  if (last != 0) answer.continue_after = last + kInKafka;
  return answer;
}

void Listeners::tick() {
  gate.watch_seeds();
  gate.look_for_silent_brokers();
  forwarder.expire();
  admin.tick();
}

void Listeners::on_event(const ReplicaEvent& event, const Replica* replica) {
  if (event.kind == ReplicaEvent::Kind::kLeads && replica &&
      replica->spec.topic_name == wire::kGroupsTopic)
    kafka_backend.late_requests().on_elected(replica->spec.partition);
}

}  // namespace strandlog::broker

// Records of one key stay in order, whatever happens to brokers: 07_keyed_order HOST:PORT TOPIC
#include <cstdio>
#include <map>
#include <string>

#include "strandlog/admin.h"
#include "strandlog/client.h"
#include "strandlog/consumer.h"
#include "strandlog/producer.h"

using namespace strandlog::client;

namespace {

constexpr int kSteps = 100;

int fail(const Error& error) {
  std::fprintf(stderr, "%s: %s\n", code_name(error.code), error.text.c_str());
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fprintf(stderr, "usage: %s HOST:PORT TOPIC\n", argv[0]);
    return 2;
  }
  const std::string topic = argv[2];
  ClientConfig config;
  config.servers = {argv[1]};
  Result<Client> client = Client::connect(config);
  if (!client.ok()) return fail(client.error());
  Result<TopicDescription> described = client->admin().describe_topic(topic);
  if (!described.ok()) return fail(described.error());
  std::map<TopicPartition, Position> from_now_on;
  for (const PartitionDescription& one : described->partitions) {
    from_now_on[{topic, one.partition}] = Position::end();
  }
  Result<Consumer> consumer = client->consumer({});
  if (!consumer.ok()) return fail(consumer.error());
  if (auto done = consumer->assign(from_now_on); !done.ok()) return fail(done.error());

  // A key decides the partition, and a partition keeps the order of its producer.
  Result<Producer> producer = client->producer({});
  if (!producer.ok()) return fail(producer.error());
  for (int step = 0; step < kSteps; ++step) {
    for (const char* order : {"order-1", "order-2", "order-3"}) {
      Record record{.topic = topic, .key = order, .value = std::to_string(step)};
      if (auto sent = producer->send(record); !sent.ok()) return fail(sent.error());
    }
  }
  if (auto done = producer->flush(milliseconds(30000)); !done.ok()) return fail(done.error());

  std::map<std::string, int> steps;
  for (int seen = 0; seen < 3 * kSteps;) {
    Result<Polled> polled = consumer->poll();
    if (!polled.ok()) return fail(polled.error());
    for (const ConsumerEvent& event : polled->events) {
      fail(event.error);
      const bool is_final = event.error.retry == Retry::kNever;
      if (event.kind == ConsumerEvent::Kind::kError && is_final) return 1;
    }
    for (const ConsumedRecord& record : polled->records) {
      int& next = steps[record.key.value_or("")];
      if (record.value != std::to_string(next)) {
        std::fprintf(stderr, "%s: expected step %d\n", record.key->c_str(), next);
        return 1;
      }
      ++next;
      ++seen;
    }
  }
  for (const auto& [order, count] : steps) std::printf("%s: %d in order\n", order.c_str(), count);
  return 0;
}

// Reads a topic together with others of its group: 06_group HOST:PORT TOPIC GROUP
// Start it twice, then stop one: the other goes on where it was.
#include <csignal>
#include <cstdio>

#include "strandlog/client.h"
#include "strandlog/consumer.h"

using namespace strandlog::client;

namespace {

volatile std::sig_atomic_t is_over = 0;

int fail(const Error& error) {
  std::fprintf(stderr, "%s: %s\n", code_name(error.code), error.text.c_str());
  return 1;
}

struct Listener : GroupListener {
  void on_assigned(const std::vector<TopicPartition>& partitions) override {
    std::fprintf(stderr, "assigned %zu more partitions\n", partitions.size());
  }
  void on_revoking(const std::vector<TopicPartition>& partitions) override {
    std::fprintf(stderr, "revoked %zu partitions\n", partitions.size());
  }
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fprintf(stderr, "usage: %s HOST:PORT TOPIC GROUP\n", argv[0]);
    return 2;
  }
  std::signal(SIGINT, [](int) { is_over = 1; });
  ClientConfig config;
  config.servers = {argv[1]};
  Result<Client> client = Client::connect(config);
  if (!client.ok()) return fail(client.error());

  ConsumerConfig reading;
  reading.group_id = argv[3];
  reading.enable_auto_commit = false;  // what is printed is committed, nothing before
  Result<Consumer> consumer = client->consumer(reading);
  if (!consumer.ok()) return fail(consumer.error());
  Listener listener;
  if (auto joined = consumer->subscribe({argv[2]}, &listener); !joined.ok()) {
    return fail(joined.error());
  }
  while (!is_over) {
    Result<Polled> polled = consumer->poll(500, milliseconds(200));
    if (!polled.ok()) return fail(polled.error());
    for (const ConsumedRecord& record : polled->records) {
      std::printf("%d/%lld %s\n", record.where.partition, static_cast<long long>(record.offset),
                  record.value.value_or("").c_str());
    }
    std::fflush(stdout);
    // A partition may have gone to somebody else meanwhile, who reads these again.
    if (polled->records.empty()) continue;
    if (auto done = consumer->commit(); !done.ok()) fail(done.error());
  }
  return 0;
}

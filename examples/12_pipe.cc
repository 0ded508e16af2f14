// Copies a topic to another, and loses nothing: 12_pipe HOST:PORT FROM TO GROUP
// Stop it and start it again, or several at once: each record arrives at least once.
#include <atomic>
#include <csignal>
#include <cstdio>

#include "strandlog/client.h"
#include "strandlog/consumer.h"
#include "strandlog/producer.h"

using namespace strandlog::client;

namespace {

volatile std::sig_atomic_t is_over = 0;

int fail(const Error& error) {
  std::fprintf(stderr, "%s: %s\n", code_name(error.code), error.text.c_str());
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) {
    std::fprintf(stderr, "usage: %s HOST:PORT FROM TO GROUP\n", argv[0]);
    return 2;
  }
  std::signal(SIGINT, [](int) { is_over = 1; });
  ClientConfig config;
  config.servers = {argv[1]};
  Result<Client> client = Client::connect(config);
  if (!client.ok()) return fail(client.error());
  std::atomic<int> failed{0};  // the producer may count until it ends
  Result<Producer> producer = client->producer({});
  if (!producer.ok()) return fail(producer.error());
  ConsumerConfig reading;
  reading.group_id = argv[4];
  reading.enable_auto_commit = false;  // nothing is committed before it has arrived
  Result<Consumer> consumer = client->consumer(reading);
  if (!consumer.ok()) return fail(consumer.error());
  if (auto done = consumer->subscribe({argv[2]}); !done.ok()) return fail(done.error());

  while (!is_over) {
    Result<Polled> polled = consumer->poll(5000, milliseconds(200));
    if (!polled.ok()) return fail(polled.error());
    for (const ConsumerEvent& event : polled->events) fail(event.error);
    if (polled->records.empty()) continue;
    for (ConsumedRecord& record : polled->records) {
      Record copy{.topic = argv[3],
                  .key = std::move(record.key),
                  .value = std::move(record.value),
                  .headers = std::move(record.headers),
                  .timestamp_ms = record.timestamp_ms};
      auto sent = producer->send(std::move(copy), [&failed](const Result<Ack>& ack) {
        if (!ack.ok()) ++failed;
      });
      if (!sent.ok()) return fail(sent.error());
    }
    if (auto done = producer->flush(milliseconds(130000)); !done.ok()) return fail(done.error());
    if (failed > 0) {
      std::fprintf(stderr, "%d records were not acknowledged\n", failed.load());
      return 1;
    }
    // A partition may have gone to another copy of this program, which sends these again.
    if (auto done = consumer->commit(); !done.ok()) fail(done.error());
  }
  return 0;
}

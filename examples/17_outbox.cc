// Sends one receipt for each payment of 16_order_service. docs/KEYS.md explains it.
//   17_outbox HOST:PORT
// It needs the topic "receipts", with key.index=true.
#include <cstdio>

#include "strandlog/producer.h"
#include "strandlog/replay.h"

using namespace strandlog::client;

namespace {

// The events are the outbox. After a crash it sends some receipts again, and their IDs drop them.
class Publisher : public ReplayListener {
 public:
  explicit Publisher(Producer producer) : producer_(std::move(producer)) {}

  Result<void> on_record(const ConsumedRecord& event) override {
    if (event.value != "paid") return {};
    const std::string id =
        std::to_string(event.where.partition) + "/" + std::to_string(event.offset);
    const Result<Ack> ack = producer_.send_sync(
        {.topic = "receipts", .key = event.key, .value = "thank you", .id = id});
    return ack.ok() ? Result<void>() : ack.error();
  }

 private:
  Producer producer_;
};

Result<void> publish(Client& client) {
  Result<Producer> producer = client.producer({});
  if (!producer.ok()) return producer.error();
  Publisher publisher(std::move(*producer));
  Result<Replay> replay = client.replay({.topic = "orders", .name = "outbox"});
  return replay.ok() ? replay->run(&publisher) : replay.error();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fprintf(stderr, "usage: %s HOST:PORT\n", argv[0]);
    return 2;
  }
  Result<Client> client = Client::connect({.servers = {argv[1]}});
  const Result<void> done = client.ok() ? publish(*client) : client.error();
  if (done.ok()) return 0;
  std::fprintf(stderr, "%s: %s\n", code_name(done.error().code), done.error().text.c_str());
  return 1;
}

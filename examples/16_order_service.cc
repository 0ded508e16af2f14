// An event-sourced order service, which handles one command. docs/KEYS.md explains it.
//   16_order_service HOST:PORT place|pay ORDER COMMAND_ID
// It needs the topic "orders", with key.index=true and retention.ms=-1.
#include <cstdio>

#include "strandlog/keys.h"

using namespace strandlog::client;

namespace {

struct Order {
  std::string state = "new";  // its last event
  int64_t version = kNoRecord;
  bool has_command = false;
};

Result<Order> load(KeyReader& keys, const std::string& name, const std::string& command_id) {
  Order order;
  for (KeyHistory page; !page.is_end;) {
    Result<KeyHistory> next = keys.history("orders", name, page.next);
    if (!next.ok()) return next.error();
    page = std::move(*next);
    for (const ConsumedRecord& event : page.records) {
      order.state = event.value.value_or("new");
      order.version = event.value ? event.offset : kNoRecord;
      order.has_command |= event.header(kMessageIdHeader) == command_id;
    }
  }
  return order;
}

Result<void> handle(Client& client, const std::string& command, const std::string& name,
                    const std::string& command_id) {
  Result<KeyReader> keys = client.key_reader();
  Result<Producer> producer = client.producer({});
  if (!keys.ok() || !producer.ok()) return keys.ok() ? producer.error() : keys.error();
  const bool pays = command == "pay";
  while (true) {
    const Result<Order> order = load(*keys, name, command_id);
    if (!order.ok()) return order.error();
    if (order->has_command) return {};  // an earlier attempt has succeeded
    if (order->state != (pays ? "placed" : "new"))
      return Error{.code = Code::kConflict, .text = name + " is " + order->state};
    const Record event{
        .topic = "orders", .key = name, .value = pays ? "paid" : "placed", .id = command_id};
    const Result<Ack> ack = producer->send_if_sync(order->version, {event});
    if (ack.ok()) return {};
    if (ack.error().code != Code::kConditionFailed) return ack.error();
    // Another command came first, so it decides again.
  }
}

}  // namespace

int main(int argc, char** argv) {
  const std::string command = argc == 5 ? argv[2] : "";
  if (command != "place" && command != "pay") {
    std::fprintf(stderr, "usage: %s HOST:PORT place|pay ORDER COMMAND_ID\n", argv[0]);
    return 2;
  }
  Result<Client> client = Client::connect({.servers = {argv[1]}});
  const Result<void> done =
      client.ok() ? handle(*client, command, argv[3], std::string(argv[3]) + "/" + argv[4])
                  : client.error();
  if (done.ok()) return 0;
  std::fprintf(stderr, "%s: %s\n", code_name(done.error().code), done.error().text.c_str());
  return 1;
}

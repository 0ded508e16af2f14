// A durable log without a daemon: durable_log DIR LINE… appends the lines in one transaction, and
// prints those that it has not printed before.
#include <cstdio>

#include "strandlog/admin.h"
#include "strandlog/broker.h"
#include "strandlog/consumer.h"

using namespace strandlog::client;

namespace {

template <class T>
T or_exit(Result<T> result) {
  if (!result.ok()) {
    std::fprintf(stderr, "%s\n", result.error().text.c_str());
    std::exit(1);
  }
  if constexpr (!std::is_void_v<T>) return std::move(result).value();
}

}  // namespace

int main(int argc, char** argv) {
  // It is declared first, so that it outlives its clients.
  const auto broker = or_exit(strandlog::Broker::start({.data_dir = argc > 1 ? argv[1] : ""}));
  Client client = or_exit(Client::connect({.servers = broker.servers()}));
  if (!client.admin().find_topic("lines").ok())
    or_exit(client.admin().create_topic({"lines", 1, 0, {}}));

  Producer producer = or_exit(client.producer({.transactional_id = "durable-log"}));
  or_exit(producer.init_transactions());
  or_exit(producer.begin_transaction());
  int64_t last = -1;
  for (int i = 2; i < argc; ++i)
    last = or_exit(producer.send_sync({.topic = "lines", .value = argv[i]})).offset;
  or_exit(producer.commit_transaction());

  ConsumerConfig config;
  config.group_id = "printer";
  Consumer consumer = or_exit(client.consumer(config));
  const TopicPartition log{"lines", 0};
  or_exit(consumer.assign({{log, Position::at(or_exit(consumer.committed({"lines"}))[log])}}));
  while (or_exit(consumer.position(log)) <= last) {
    for (const auto& record : or_exit(consumer.poll()).records)
      std::puts(record.value.value_or("").c_str());
  }
  or_exit(consumer.commit());
}

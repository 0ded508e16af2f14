// The native worker of bank.py, which describes the pipeline: bank_worker SERVERS WORKER
#include <cstdio>
#include <cstdlib>
#include <sstream>

#include "strandlog/client.h"
#include "strandlog/consumer.h"
#include "strandlog/producer.h"

namespace strandlog::client {
namespace {

constexpr int32_t kLedgerPartitions = 4;

template <class T>
Result<T> must(Result<T> result) {
  if (result.ok()) return result;
  std::fprintf(stderr, "bank_worker: %s: %s\n", code_name(result.error().code),
               result.error().text.c_str());
  std::_Exit(1);
}

int64_t restore_total(Client& client, int32_t worker) {
  ConsumerConfig config;
  config.enable_partition_eof = true;
  auto consumer = must(client.consumer(config));
  (void)must(consumer->assign({{{"totals", worker}, Position::start()}}));
  for (int64_t total = 0;;) {
    const auto polled = must(consumer->poll());
    for (const ConsumedRecord& record : polled->records)
      total = std::stoll(record.value.value_or(""));
    for (const ConsumerEvent& event : polled->events) {
      if (event.kind == ConsumerEvent::Kind::kEnd) return total;
      (void)must(Result<void>(event.error));
    }
  }
}

/// Returns the new total.
int64_t transfer(Producer& producer, const ConsumedRecord& record, int64_t total) {
  int32_t number = 0, source = 0, target = 0, amount = 0;
  std::istringstream(record.value.value_or("")) >> number >> source >> target >> amount;
  const auto begin = [&](const std::string& name, int64_t new_total) {
    (void)must(producer.begin_transaction());
    for (const auto& [account, change] : {std::pair(source, -amount), std::pair(target, amount)}) {
      const std::string line = name + " " + std::to_string(account) + " " + std::to_string(change);
      (void)must(producer.send({"ledger", account % kLedgerPartitions, {}, line, {}, {}}));
    }
    (void)must(producer.send(
        {"totals", record.where.partition, "total", std::to_string(new_total), {}, {}}));
    (void)must(producer.send_offsets({{record.where, record.offset + 1}}, {"bank"}));
  };
  if (record.offset % 10 == 0) {
    begin("aborted", -1);
    // A record that send() refuses must fail its transaction.
    if (record.offset % 20 == 0 && !producer.send({"ledger", -2, {}, "refused", {}, {}}).ok())
      (void)producer.commit_transaction().ok();
    (void)must(producer.abort_transaction());
  }
  begin(std::to_string(number), total + amount);
  (void)must(producer.commit_transaction());
  return total + amount;
}

void work(const std::string& servers, int32_t worker) {
  ClientConfig config;
  std::istringstream list(servers);
  config.servers.clear();
  for (std::string server; std::getline(list, server, ',');) config.servers.push_back(server);
  auto client = must(Client::connect(config));
  auto producer = must(client->producer({.transactional_id = "bank-" + std::to_string(worker)}));
  (void)must(producer->init_transactions());
  int64_t total = restore_total(*client, worker);

  ConsumerConfig reading;
  reading.group_id = "bank";
  reading.enable_auto_commit = false;
  auto consumer = must(client->consumer(reading));
  const TopicPartition input{"transfers", worker};
  auto committed = must(consumer->committed({input.topic}));
  (void)must(consumer->assign({{input, Position::at((*committed)[input])}}));
  for (;;) {
    const auto polled = must(consumer->poll());
    for (const ConsumedRecord& record : polled->records) total = transfer(*producer, record, total);
  }
}

}  // namespace
}  // namespace strandlog::client

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  strandlog::client::work(argv[1], std::stoi(argv[2]));
}

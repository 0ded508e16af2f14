// consumer_width HOST:PORT TOPIC PARTITIONS: this client's CPU time for sending and polling one
// record, in microseconds, with that many partitions assigned.
#include <cstdio>
#include <ctime>

#include "strandlog/consumer.h"

int main(int argc, char** argv) {
  using namespace strandlog::client;
  constexpr int kWarmUp = 500, kRecords = 3000;
  if (argc != 4) return 2;
  Client client = *Client::connect({.servers = {argv[1]}});
  Producer producer = *client.producer({});
  Consumer consumer = *client.consumer({});
  std::map<TopicPartition, Position> positions;
  for (int i = 0; i < std::stoi(argv[3]); ++i) positions[{argv[2], i}] = Position::end();
  consumer.assign(positions).value();
  std::clock_t began = 0;
  for (int i = -kWarmUp; i < kRecords; ++i) {
    if (i == 0) began = std::clock();
    producer.send_sync({.topic = argv[2], .partition = 0, .value = "x"}).value();
    while (consumer.poll().value().records.empty()) continue;
  }
  std::printf("%.1f\n",
              1e6 * static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC / kRecords);
}

// A chat in one thread and one loop, of poll(2): 11_event_loop HOST:PORT TOPIC
// What is typed is sent, what anybody sent is printed; ends with the input.
#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <string>

#include "strandlog/client.h"
#include "strandlog/consumer.h"
#include "strandlog/producer.h"

using namespace strandlog::client;

namespace {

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
  ClientConfig config;
  config.servers = {argv[1]};
  Result<Client> client = Client::connect(config);
  if (!client.ok()) return fail(client.error());
  Result<Producer> producer = client->producer({});
  if (!producer.ok()) return fail(producer.error());
  Result<Consumer> consumer = client->consumer({});
  if (!consumer.ok()) return fail(consumer.error());
  if (auto done = consumer->assign({{{argv[2], 0}, Position::end()}}); !done.ok()) {
    return fail(done.error());
  }

  pollfd sources[] = {{STDIN_FILENO, POLLIN, 0}, {consumer->fd(), POLLIN, 0}};
  std::string typed;
  while (::poll(sources, 2, -1) > 0) {
    if (sources[1].revents != 0) {
      Result<Polled> polled = consumer->poll(500, milliseconds(0));
      if (!polled.ok()) return fail(polled.error());
      for (const ConsumerEvent& event : polled->events) fail(event.error);
      for (const ConsumedRecord& record : polled->records) {
        std::printf("%s\n", record.value.value_or("").c_str());
      }
      std::fflush(stdout);
    }
    if (sources[0].revents == 0) continue;
    char buffer[4096];
    const ssize_t count = ::read(STDIN_FILENO, buffer, sizeof buffer);
    if (count <= 0) break;
    typed.append(buffer, static_cast<size_t>(count));
    for (size_t end = typed.find('\n'); end != std::string::npos; end = typed.find('\n')) {
      Record record{.topic = argv[2], .partition = 0, .value = typed.substr(0, end)};
      if (auto sent = producer->send(std::move(record)); !sent.ok()) return fail(sent.error());
      typed.erase(0, end + 1);
    }
  }
  return 0;
}

// Sends the lines of a file as they come, like `tail -F`: 09_tail HOST:PORT TOPIC FILE
#include <sys/stat.h>

#include <csignal>
#include <cstdio>
#include <string>
#include <thread>
#include <utility>

#include "strandlog/client.h"
#include "strandlog/producer.h"

using namespace strandlog::client;

namespace {

volatile std::sig_atomic_t is_over = 0;

int fail(const Error& error) {
  std::fprintf(stderr, "%s: %s\n", code_name(error.code), error.text.c_str());
  return 1;
}

/// The lines of a file as they come, then those of the next one with its name.
struct Tail {
  const char* path;
  std::FILE* file = nullptr;
  std::string part = {};  ///< of a line that is still being written

  bool next(std::string& line) {
    for (int c = 0; file && (c = std::fgetc(file)) != EOF; part += static_cast<char>(c)) {
      if (c != '\n') continue;
      line = std::exchange(part, "");
      return true;
    }
    follow();
    return false;
  }
  void follow() {
    struct stat there {
    }, here{};
    if (file) std::clearerr(file);
    if (stat(path, &there) != 0) return;
    const bool is_same = file && fstat(fileno(file), &here) == 0 && here.st_ino == there.st_ino;
    if (is_same && there.st_size >= std::ftell(file)) return;
    if (!is_same && file && std::ungetc(std::fgetc(file), file) != EOF) return;  // its rest first
    if (file) std::fclose(file);  // rotated, or cut to nothing
    file = std::fopen(path, "r");
  }
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fprintf(stderr, "usage: %s HOST:PORT TOPIC FILE\n", argv[0]);
    return 2;
  }
  std::signal(SIGINT, [](int) { is_over = 1; });
  ClientConfig config;
  config.servers = {argv[1]};
  Result<Client> client = Client::connect(config);
  if (!client.ok()) return fail(client.error());
  Result<Producer> producer = client->producer({});
  if (!producer.ok()) return fail(producer.error());
  Tail tail{argv[3]};
  for (std::string line; !is_over;) {
    if (!tail.next(line)) {
      std::this_thread::sleep_for(milliseconds(50));
      continue;
    }
    Record record{.topic = argv[2], .value = line};
    if (auto sent = producer->send(std::move(record)); !sent.ok()) return fail(sent.error());
  }
  Result<Producer::Totals> totals = producer->close(milliseconds(30000));
  if (!totals.ok()) return fail(totals.error());
  std::printf("%llu lines\n", static_cast<unsigned long long>(totals->acked));
  return totals->failed == 0 ? 0 : 7;
}

// Prints what a topic took between two times: 08_replay HOST:PORT TOPIC FROM TO
// Times are seconds since 1970, or, below 0, before now. It fails unless it has printed all of it.
#include <chrono>
#include <cstdio>
#include <cstdlib>

#include "strandlog/replay.h"

using namespace strandlog::client;

namespace {

int fail(const Error& error) {
  std::fprintf(stderr, "%s: %s\n", code_name(error.code), error.text.c_str());
  return 1;
}

Bound time_of(const char* text) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const long long ms = static_cast<long long>(std::atof(text) * 1000);
  return Bound::at_time(ms >= 0 ? ms : std::chrono::duration_cast<milliseconds>(now).count() + ms);
}

class Printer : public ReplayListener {
  Result<void> on_record(const ConsumedRecord& record) override {
    std::printf("%s\n", record.value.value_or("").c_str());
    return {};
  }
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) {
    std::fprintf(stderr, "usage: %s HOST:PORT TOPIC FROM TO\n", argv[0]);
    return 2;
  }
  Result<Client> client = Client::connect({.servers = {argv[1]}});
  if (!client.ok()) return fail(client.error());

  // The plan fails if retention has deleted records of that time. With `.into` and `.name`, the run
  // would copy the records into another topic, exactly once.
  Result<Replay> replay =
      client->replay({.topic = argv[2], .from = time_of(argv[3]), .to = time_of(argv[4])});
  if (!replay.ok()) return fail(replay.error());

  Printer printer;
  const Result<void> done = replay->run(&printer);
  const ReplayReceipt& receipt = replay->receipt();
  for (const ReplayGap& gap : receipt.gaps) std::fprintf(stderr, "%s\n", gap.text.c_str());
  std::fprintf(stderr, "%llu records\n", static_cast<unsigned long long>(receipt.written));
  return done.ok() ? 0 : fail(done.error());
}

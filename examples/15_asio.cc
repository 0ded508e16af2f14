// Sends ten jobs and works on them, all on one Boost.Asio thread that never waits for a broker:
// 15_asio HOST:PORT TOPIC QUEUE. Create the queue first: strandlog queue create QUEUE --topic TOPIC
#include <cstdio>
#include <utility>
// Boost 1.74 needs <utility> first.
#include <boost/asio.hpp>

#include "strandlog/queue.h"

using namespace strandlog::client;
namespace asio = boost::asio;

namespace {

constexpr size_t kJobs = 10;

int report(const Error& error) {
  std::fprintf(stderr, "%s: %s\n", code_name(error.code), error.text.c_str());
  return 1;
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 4)
    return report({.code = Code::kInvalidArgument, .text = "give HOST:PORT TOPIC QUEUE"});
  asio::io_context loop;  // it must outlive the callbacks
  Result<Client> client = Client::connect({.servers = {argv[1]}});
  if (!client.ok()) return report(client.error());
  Result<Producer> producer = client->producer({});
  if (!producer.ok()) return report(producer.error());
  Result<QueueConsumer> queue = client->queue_consumer(argv[3]);  // it waits, so before the loop
  if (!queue.ok()) return report(queue.error());

  // Callbacks run on the library's thread, so they only post to the loop.
  const auto fail = [&loop](const Error& error) {
    asio::post(loop, [&loop, error] { report(error), loop.stop(); });
  };
  size_t sent = 0, done = 0;
  asio::steady_timer timer(loop);
  std::function<void(boost::system::error_code)> send = [&](auto) {
    const auto accepted = producer->try_send({.topic = argv[2], .value = std::to_string(sent)},
                                             [fail](const Result<Ack>& ack) {
                                               if (!ack.ok()) fail(ack.error());
                                             });
    if (!accepted.ok() && accepted.error().code != Code::kBusy) return fail(accepted.error());
    if (accepted.ok() && ++sent == kJobs) return;
    timer.expires_after(milliseconds(10));
    timer.async_wait(send);
  };
  asio::posix::stream_descriptor ready(loop, ::dup(queue->fd()));
  std::function<void(boost::system::error_code)> work = [&](auto) {
    const auto jobs = queue->poll(kJobs, milliseconds(0));
    if (!jobs.ok()) return fail(jobs.error());
    for (const Job& job : *jobs) {
      std::puts(job.value.value_or("").c_str());
      queue->accept(job);
    }
    queue->commit_async([fail](const auto& failed) {
      if (!failed.empty()) fail(failed.front().error);
    });
    done += jobs->size();
    if (done < kJobs) ready.async_wait(asio::posix::descriptor_base::wait_read, work);
  };
  timer.async_wait(send);
  ready.async_wait(asio::posix::descriptor_base::wait_read, work);
  loop.run();
  return queue->close().empty() && done >= kJobs ? 0 : 1;
} catch (const std::exception& error) {  // from Asio
  return report({.code = Code::kIo, .text = error.what()});
}

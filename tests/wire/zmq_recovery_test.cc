// Links under signals, slow name servers and foreign listeners, on loopback.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <csignal>
#include <future>

#include "tests/wire/node.h"

namespace strandlog::wire {
namespace {

using Addresses = Result<std::vector<std::string>>;

TEST(ZmqRecovery, SignalsDuringASendLeaveOutNoFrame) {
  constexpr size_t kMessages = 2000;
  constexpr size_t kFrames = 200;
  Node server;
  Node client;
  const LinkId link = client.transport.connect(at(server.listen(ListenerKind::kPeer, kAnyPort)));
  ASSERT_TRUE(run_until({&server, &client}, [&] { return client.count(kUp) == 1; }));
  struct sigaction action {};
  struct sigaction before {};
  action.sa_handler = [](int) {};
  sigaction(SIGALRM, &action, &before);
  itimerval timer{{0, 50}, {0, 50}};
  setitimer(ITIMER_REAL, &timer, nullptr);

  const std::vector<Bytes> frames(kFrames, pattern(8, 1));
  size_t sent = 0;
  size_t whole = 0;
  size_t received = 0;
  const bool finished = run_until({&server, &client}, [&] {
    for (int i = 0; i < 50 && sent < kMessages; ++i) {
      sent += client.transport.send(link, message("m", frames)) ? 1 : 0;
    }
    for (const NetEvent& event : std::exchange(server.events, {})) {
      ++received;
      whole += event.message.blobs.size() == kFrames ? 1 : 0;
    }
    return received >= kMessages;
  });

  timer = {};
  setitimer(ITIMER_REAL, &timer, nullptr);
  sigaction(SIGALRM, &before, nullptr);
  EXPECT_TRUE(finished);
  EXPECT_EQ(whole, received);
}

TEST(ZmqRecovery, ANameThatNeverResolvesDelaysNeitherOtherNamesNorTheEnd) {
  std::promise<void> release;
  Node server;
  const std::string port = std::to_string(server.listen(ListenerKind::kPeer, kAnyPort));
  {
    Node client({.lookup = [released = release.get_future().share()](const std::string& host) {
      if (host == "dead.test") released.wait();
      return Addresses(std::vector<std::string>{"127.0.0.1"});
    }});
    client.transport.connect("dead.test:" + port);
    const LinkId live = client.transport.connect("live.test:" + port);

    EXPECT_TRUE(run_until({&server, &client}, [&] { return client.count(kUp) == 1; }));
    EXPECT_EQ(client.events.at(0).link, live);
  }
  release.set_value();
}

TEST(ZmqRecovery, TriesEveryAddressOfANameAndKeepsThemWhileTheNameServerFails) {
  auto server = std::make_unique<Node>();
  const uint16_t port = server->listen(ListenerKind::kPeer, kAnyPort);
  auto lookups = std::make_shared<std::atomic<int>>(0);
  Node client({.lookup = [lookups](const std::string&) -> Addresses {
    if (++*lookups > 1) return Error{Code::kNotFound, "no name server"};
    return std::vector<std::string>{"[::1]", "127.0.0.2", "127.0.0.1"};
  }});
  client.transport.connect("several.test:" + std::to_string(port));
  ASSERT_TRUE(run_until({server.get(), &client}, [&] { return client.count(kUp) == 1; }));

  server.reset();
  ASSERT_TRUE(run_until({&client}, [&] { return *lookups > 2; }));
  server = std::make_unique<Node>();
  server->listen(ListenerKind::kPeer, at(port));

  EXPECT_TRUE(run_until({server.get(), &client}, [&] { return client.count(kUp) == 2; }));
}

TEST(ZmqRecovery, ReconnectsAfterAListenerOfAnotherProtocol) {
  const int foreign = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  const int yes = 1;
  setsockopt(foreign, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  ASSERT_EQ(bind(foreign, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(getsockname(foreign, reinterpret_cast<sockaddr*>(&address), &size), 0);
  ASSERT_EQ(listen(foreign, 1), 0);
  Node client;
  client.transport.connect(at(ntohs(address.sin_port)));
  int connection = -1;
  ASSERT_TRUE(run_until({&client}, [&] {
    connection = accept(foreign, nullptr, nullptr);
    return connection >= 0;
  }));
  std::string greeting("\xff\0\0\0\0\0\0\0\x01\x7f\x03\0CURVE", 17);
  greeting.resize(64);
  ASSERT_EQ(write(connection, greeting.data(), greeting.size()), 64);
  ASSERT_TRUE(run_until({&client}, [&] {
    return recv(connection, greeting.data(), greeting.size(), MSG_DONTWAIT) == 0;
  }));
  close(connection);
  close(foreign);

  Node server;
  server.listen(ListenerKind::kPeer, at(ntohs(address.sin_port)));

  EXPECT_TRUE(run_until({&server, &client}, [&] { return client.count(kUp) == 1; }));
}

}  // namespace
}  // namespace strandlog::wire

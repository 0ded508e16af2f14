// Peers that speak no ZeroMQ, lie, never read, or read next to nothing.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/wire/node.h"

namespace strandlog::wire {
namespace {

/// A TCP connection that says whatever it likes; closed with the object.
class RawPeer {
 public:
  explicit RawPeer(uint16_t port) : fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  }
  ~RawPeer() { ::close(fd_); }
  RawPeer(const RawPeer&) = delete;
  RawPeer& operator=(const RawPeer&) = delete;

  void say(const std::string& bytes) {
    (void)::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }
  /// True once the other side has closed the connection; reads what it said.
  bool was_closed() {
    char buffer[4096];
    ssize_t n = 1;
    while (n > 0) {
      n = recv(fd_, buffer, sizeof buffer, MSG_DONTWAIT);
      if (n > 0) heard_ += static_cast<size_t>(n);
    }
    return n == 0 || (errno != EAGAIN && errno != EWOULDBLOCK);
  }
  /// Reads a single byte.
  void sip() {
    char byte = 0;
    (void)recv(fd_, &byte, 1, MSG_DONTWAIT);
  }
  /// True once more than `bytes` have come from the other side.
  bool heard_more_than(size_t bytes) {
    (void)was_closed();
    return heard_ > bytes;
  }

 private:
  int fd_;
  size_t heard_ = 0;
};

/// ZMTP 3.x: signature, version, mechanism NULL, filler.
std::string greeting(char major) {
  std::string bytes("\xff\0\0\0\0\0\0\0\x01\x7f", 10);
  bytes += major;
  bytes += '\0';
  bytes += std::string("NULL").append(16, '\0');
  bytes += std::string(32, '\0');
  return bytes;
}

/// The READY command of a DEALER, with a routing id of its own choice if not empty.
std::string ready(const std::string& routing_id) {
  std::string body(
      "\x05READY\x0bSocket-Type\0\0\0\x06"
      "DEALER",
      6 + 12 + 4 + 6);
  body += std::string("\x08Identity\0\0\0", 12);
  body += static_cast<char>(routing_id.size());
  body += routing_id;
  return std::string("\x04", 1) + static_cast<char>(body.size()) + body;
}

/// Both greetings and READYs: what is said after it are messages.
void shake_hands(Node& server, RawPeer& peer, const std::string& routing_id) {
  constexpr size_t kGreetingBytes = 64;
  peer.say(greeting('\x03') + ready(routing_id));
  ASSERT_TRUE(run_until({&server}, [&] { return peer.heard_more_than(kGreetingBytes + 2); }));
}

std::string frame(const std::string& body, bool more) {
  return std::string(1, more ? '\x01' : '\x00') + static_cast<char>(body.size()) + body;
}

void expect_good_client_is_served(Node& server, uint16_t port) {
  Node client;
  LinkId link = client.transport.connect(at(port));
  ASSERT_TRUE(client.transport.send(link, message("good", {pattern(9000, 1)})));
  size_t before = server.count(kMessage);
  ASSERT_TRUE(run_until({&server, &client}, [&] { return server.count(kMessage) == before + 1; }));
  EXPECT_EQ(server.of(kMessage).back()->message.control.text(), "good");
}

TEST(ZmqTransportHostile, RawTcpOfAnyKindLeavesTheListenerServing) {
  Node server;
  uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  RawPeer silent(port);
  RawPeer garbage(port);
  garbage.say(std::string(pattern(100000, 0x31).text()));
  RawPeer http(port);
  http.say("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
  RawPeer old_version(port);
  old_version.say(std::string("\xff\0\0\0\0\0\0\0\x01\x7f\x02\x05", 12));
  RawPeer new_version(port);
  new_version.say(greeting('\x09'));
  RawPeer half(port);
  half.say(greeting('\x03').substr(0, 30));

  expect_good_client_is_served(server, port);
  EXPECT_EQ(server.count(kMessage), 1u);
}

TEST(ZmqTransportHostile, AFrameThatAnnouncesMoreThanTheLimitEndsTheConnection) {
  Node server;
  uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  RawPeer huge(port);
  shake_hands(server, huge, "");
  huge.say(std::string("\x02\x40\0\0\0\0\0\0\0abc", 12));  // a long frame of 2^62 bytes

  EXPECT_TRUE(run_until({&server}, [&] { return huge.was_closed(); }));
  expect_good_client_is_served(server, port);
  EXPECT_EQ(server.count(kMessage), 1u);
}

TEST(ZmqTransportHostile, ATcpClientThatSpeaksProperlyIsHeard) {
  // The control for the tests around it: the same bytes without the trick do arrive.
  Node server;
  uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  RawPeer proper(port);
  shake_hands(server, proper, "");
  proper.say(frame("control", true) + frame("blob", false));

  ASSERT_TRUE(run_until({&server}, [&] { return server.count(kMessage) == 1; }));
  EXPECT_EQ(server.of(kMessage)[0]->message.blobs.at(0).text(), "blob");
}

TEST(ZmqTransportHostile, TheNextRoutingIdOfANewProcessCannotBePredicted) {
  std::srand(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the state in which a process starts
  Node server;
  const uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  RawPeer named(port);
  shake_hands(server, named, std::string("\0\x6b\x8b\x45\x67", 5));  // glibc's first rand()
  named.say(frame("control", false));
  ASSERT_TRUE(run_until({&server}, [&] { return server.count(kMessage) == 1; }));

  expect_good_client_is_served(server, port);
}

TEST(ZmqTransportHostile, AClientThatNamesItselfIsNotHeard) {
  Node server;
  uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  RawPeer named(port);
  shake_hands(server, named, "admin");
  named.say(frame("control", false));

  ASSERT_TRUE(run_until({&server}, [&] { return server.transport.dropped_messages() == 1; }));
  EXPECT_EQ(server.count(kMessage), 0u);
  expect_good_client_is_served(server, port);
}

TEST(ZmqTransportHostile, TooManyFramesAreDroppedAndTheNextMessageIsWhole) {
  Node server;
  uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  RawPeer chatty(port);
  std::string frames;
  for (size_t i = 0; i < 20000; ++i) frames += frame("x", true);
  shake_hands(server, chatty, "");
  chatty.say(frames + frame("end", false));
  chatty.say(frame("next", false));

  ASSERT_TRUE(run_until({&server}, [&] { return server.count(kMessage) == 1; }));
  EXPECT_EQ(server.of(kMessage)[0]->message.control.text(), "next");
  EXPECT_EQ(server.transport.dropped_messages(), 1u);
}

TEST(ZmqTransportHostile, AClientThatNeverReadsFillsItsOwnQueueAndNobodyElseWaits) {
  constexpr size_t kBlobBytes = 1u << 20, kQueued = 8, kMost = 1000;
  ZmqOptions options;
  options.queued_bytes_per_link = kQueued * kBlobBytes;
  Node server(options), good;
  uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  auto deaf = std::make_unique<RawPeer>(port);
  shake_hands(server, *deaf, "");
  deaf->say(frame("ask", false));
  ASSERT_TRUE(run_until({&server}, [&] { return server.count(kMessage) == 1; }));
  const LinkId to_deaf = server.of(kMessage)[0]->link;
  const LinkId to_server = good.transport.connect(at(port));

  const Bytes blob = pattern(kBlobBytes, 1);
  size_t sent = 0;  // the system's own buffers take some, too
  for (size_t i = 1; i <= 20; ++i) {
    while (sent < kMost && server.transport.send(to_deaf, message("answer", {blob}))) ++sent;
    EXPECT_LE(blob.owner().use_count(), static_cast<long>(1 + kQueued)) << "copies are kept";
    ASSERT_TRUE(good.transport.send(to_server, message("ask")));
    ASSERT_TRUE(run_until({&server, &good}, [&] { return server.count(kMessage) == 1 + i; }));
    ASSERT_TRUE(server.transport.send(server.of(kMessage).back()->link, message("answer")));
    ASSERT_TRUE(run_until({&server, &good}, [&] { return good.count(kMessage) == i; }));
  }
  EXPECT_LT(sent, kMost);

  deaf.reset();
  EXPECT_TRUE(run_until({&server}, [&] { return blob.owner().use_count() == 1; }));
}

/// Clients that asked something, are answered without end, and read a byte of it now and then.
class Sippers {
 public:
  Sippers(Node& server, uint16_t port, size_t count) : server_(server) {
    for (size_t i = 0; i < count; ++i) {
      peers_.push_back(std::make_unique<RawPeer>(port));
      shake_hands(server, *peers_.back(), "");
      peers_.back()->say(frame("ask", false));
      EXPECT_TRUE(run_until({&server}, [&] { return server.count(kMessage) == i + 1; }));
      links_.push_back(server.of(kMessage).back()->link);
    }
  }
  /// As much as each one's link takes.
  void answer(const Bytes& blob) {
    for (LinkId link : links_) {
      for (int i = 0; i < 100 && server_.transport.send(link, message("answer", {blob})); ++i) {
      }
    }
    for (auto& peer : peers_) peer->sip();
  }

 private:
  Node& server_;
  std::vector<std::unique_ptr<RawPeer>> peers_;
  std::vector<LinkId> links_;
};

TEST(ZmqTransportHostile, ManyClientsThatHardlyReadKeepNobodyElseFromBeingAnswered) {
  constexpr size_t kBlobBytes = 1u << 20, kSippers = 4;
  ZmqOptions options;
  options.queued_bytes_per_link = 8 * kBlobBytes;
  options.queued_bytes_incoming = 2 * options.queued_bytes_per_link;
  Node server(options), good;
  uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  Sippers sippers(server, port, kSippers);
  const LinkId to_server = good.transport.connect(at(port));

  const Bytes blob = pattern(kBlobBytes, 1);
  for (size_t i = 1; i <= 20; ++i) {
    sippers.answer(blob);
    EXPECT_LE(blob.owner().use_count(), 1 + 16) << "copies are kept";
    ASSERT_TRUE(good.transport.send(to_server, message("ask")));
    ASSERT_TRUE(
        run_until({&server, &good}, [&] { return server.count(kMessage) == kSippers + i; }));
    ASSERT_TRUE(server.transport.send(server.of(kMessage).back()->link, message("", {blob}))) << i;
    ASSERT_TRUE(run_until({&server, &good}, [&] { return good.count(kMessage) == i; }));
  }
}

}  // namespace
}  // namespace strandlog::wire

// Two transports over loopback, and connections that come and go.
#include <unistd.h>

#include "tests/wire/node.h"
#include "wire/messages.h"

namespace strandlog::wire {
namespace {

// ------------------------------------------------------------------------------------- exchange

TEST(ZmqTransport, CarriesMessagesWithBlobsOfAllSizesBothWays) {
  Node server;
  Node client;
  LinkId link = client.transport.connect(at(server.listen(ListenerKind::kPeer, kAnyPort)));
  const std::vector<size_t> sizes = {0, 1, 1023, 1024, 8191, 8192, 8193, 65536, 1u << 20};
  for (size_t size : sizes)
    ASSERT_TRUE(client.transport.send(
        link, message("to", {pattern(size, 1), pattern(size + 1, 2), pattern(size, 3)})));

  ASSERT_TRUE(
      run_until({&server, &client}, [&] { return server.count(kMessage) == sizes.size(); }));
  for (size_t i = 0; i < sizes.size(); ++i) {
    const NetEvent& event = *server.of(kMessage)[i];
    EXPECT_EQ(event.listener, ListenerKind::kPeer);
    EXPECT_TRUE(event.incoming);
    EXPECT_EQ(event.message.control.text(), "to");
    ASSERT_EQ(event.message.blobs.size(), 3u);
    EXPECT_EQ(event.message.blobs[0].text(), pattern(sizes[i], 1).text());
    EXPECT_EQ(event.message.blobs[1].text(), pattern(sizes[i] + 1, 2).text());
    EXPECT_EQ(event.message.blobs[2].text(), pattern(sizes[i], 3).text());
    ASSERT_TRUE(server.transport.send(event.link, message("back", event.message.blobs)));
  }

  ASSERT_TRUE(
      run_until({&server, &client}, [&] { return client.count(kMessage) == sizes.size(); }));
  for (size_t i = 0; i < sizes.size(); ++i) {
    const NetEvent& event = *client.of(kMessage)[i];
    EXPECT_EQ(event.link, link);
    EXPECT_FALSE(event.incoming);
    EXPECT_EQ(event.message.blobs[1].text(), pattern(sizes[i] + 1, 2).text());
  }
  EXPECT_EQ(client.events.front().kind, kUp);
}

TEST(ZmqTransport, KeepsTheOrderOfALinkAndTellsClientsApart) {
  Node server;
  Node a;
  Node b;
  uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  LinkId to_a = a.transport.connect(at(port));
  LinkId to_b = b.transport.connect(at(port));
  constexpr int kEach = 1000;
  int sent_a = 0;
  int sent_b = 0;

  ASSERT_TRUE(run_until({&server, &a, &b}, [&] {
    while (sent_a < kEach && a.transport.send(to_a, message("a" + std::to_string(sent_a))))
      ++sent_a;
    while (sent_b < kEach && b.transport.send(to_b, message("b" + std::to_string(sent_b))))
      ++sent_b;
    return server.count(kMessage) == 2 * kEach;
  }));

  std::map<LinkId, int> next;
  std::map<LinkId, char> name;
  for (const NetEvent* event : server.of(kMessage)) {
    std::string text(event->message.control.text());
    char who = name.emplace(event->link, text[0]).first->second;
    EXPECT_EQ(text, who + std::to_string(next[event->link]++));
  }
  EXPECT_EQ(name.size(), 2u);
}

TEST(ZmqTransport, ForgetsClosedConnectionsAndKeepsIdleOnes) {
  Node server;
  Node client;
  const uint16_t port = server.listen(ListenerKind::kClient, kAnyPort);
  for (size_t count = 1; count <= 200; ++count) {
    const LinkId link = client.transport.connect(at(port));
    ASSERT_TRUE(client.transport.send(link, message("hello")));
    ASSERT_TRUE(run_until({&server, &client}, [&] { return server.count(kMessage) == count; }));
    if (count > 1) client.transport.close(link);
  }

  EXPECT_FALSE(server.transport.is_connected(server.of(kMessage)[1]->link));
  ASSERT_TRUE(server.transport.send(server.of(kMessage)[0]->link, message("late")));
  EXPECT_TRUE(run_until({&server, &client}, [&] { return client.count(kMessage) == 1; }));
}

TEST(ZmqTransport, WaitHearsOfWhatCameWhileSomethingWasSent) {
  Node server;
  Node client;
  LinkId link = client.transport.connect(at(server.listen(ListenerKind::kPeer, kAnyPort)));
  ASSERT_TRUE(run_until({&server, &client}, [&] { return client.count(kUp) == 1; }));
  constexpr size_t kAll = 1000;
  const int64_t deadline_us = std::chrono::microseconds(kDeadline).count();
  auto receive = [&](Node& node) {
    node.events.clear();
    node.transport.wait(deadline_us, {});
    node.transport.poll(node.events);
    return node.count(kMessage);
  };
  // Something comes meanwhile, and the send that follows takes the sign of it away.
  auto slowly = [](size_t number) {
    Bytes made = pattern(number % 50 == 0 ? 4u << 20 : 1, 0);
    return message("m", {made.slice(0, 1)});
  };
  auto start = std::chrono::steady_clock::now();

  std::thread other([&] {
    for (size_t answered = 0; answered < kAll;) {
      (void)receive(server);
      for (const NetEvent& event : server.events)
        if (event.kind == kMessage) (void)server.transport.send(event.link, slowly(answered++));
    }
  });
  for (size_t sent = 0, heard = 0; heard < kAll;) {
    for (size_t i = 0; i < 3 && sent < kAll; ++i)
      sent += client.transport.send(link, slowly(sent)) ? 1 : 0;
    if (heard < sent) heard += receive(client);
  }
  other.join();

  EXPECT_LT(std::chrono::steady_clock::now() - start, kDeadline);
}

TEST(ZmqTransport, ReleasesSentBytesAndRefusesBeyondItsQueue) {
  Node server;
  ZmqOptions options;
  options.queued_bytes_per_link = 32u << 20;
  Node client(options);
  LinkId link = client.transport.connect(at(server.listen(ListenerKind::kPeer, kAnyPort)));
  ASSERT_TRUE(run_until({&server, &client}, [&] { return client.count(kUp) == 1; }));

  Bytes blob = pattern(1u << 20, 1);
  size_t sent = 0;
  while (sent < 100000 && client.transport.send(link, message("m", {blob}))) ++sent;

  EXPECT_GE(sent, 31u);
  EXPECT_LT(sent, 100000u);
  ASSERT_TRUE(run_until({&server, &client}, [&] {
    return server.count(kMessage) == sent && blob.owner().use_count() == 1;
  }));
  EXPECT_TRUE(client.transport.send(link, message("again", {blob})));
}

TEST(ZmqTransport, RefusesMessagesNoReceiverWouldTake) {
  Node node;
  LinkId link = node.transport.connect("127.0.0.1:1");

  EXPECT_FALSE(node.transport.send(link, message(std::string(kMaxControlFrame + 1, 'x'))));
  EXPECT_FALSE(node.transport.send(link, message("m", std::vector<Bytes>(kMaxBlobFrames + 1))));
  EXPECT_FALSE(node.transport.send(link, message("m", {pattern((4u << 20) + 1, 0)})));
  Bytes large = pattern(4u << 20, 0);
  EXPECT_FALSE(node.transport.send(link, message("m", {large, large, large, large})));
  EXPECT_FALSE(node.transport.send({99}, message("unknown link")));
}

TEST(ZmqTransport, OnePollIsBounded) {
  Node server;
  Node client;
  LinkId link = client.transport.connect(at(server.listen(ListenerKind::kPeer, kAnyPort)));
  ASSERT_TRUE(run_until({&server, &client}, [&] { return client.count(kUp) == 1; }));
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(client.transport.send(link, message("m")));

  size_t most = 0;
  ASSERT_TRUE(run_until({&client}, [&] {
    std::vector<NetEvent> events;
    server.transport.wait(1000, {});
    server.transport.poll(events);
    most = std::max(most, events.size());
    for (NetEvent& event : events) server.events.push_back(std::move(event));
    return server.count(kMessage) == 2000;
  }));

  EXPECT_LE(most, 256u);
}

// -------------------------------------------------------------------------------- up and down

TEST(ZmqTransport, ReportsDownWhenTheListenerGoesAndUpWhenItReturns) {
  Node client;
  auto server = std::make_unique<Node>();
  uint16_t port = server->listen(ListenerKind::kPeer, kAnyPort);
  LinkId link = client.transport.connect(at(port));
  ASSERT_TRUE(run_until({server.get(), &client}, [&] { return client.count(kUp) == 1; }));

  server.reset();
  ASSERT_TRUE(run_until({&client}, [&] { return client.count(kDown) == 1; }));

  server = std::make_unique<Node>();
  server->listen(ListenerKind::kPeer, at(port));
  ASSERT_TRUE(run_until({server.get(), &client}, [&] { return client.count(kUp) == 2; }));
  ASSERT_TRUE(client.transport.send(link, message("hello again")));
  ASSERT_TRUE(run_until({server.get(), &client}, [&] { return server->count(kMessage) == 1; }));
  EXPECT_EQ(client.count(kDown), 1u);
}

TEST(ZmqTransport, WhatIsSentBeforeTheListenerIsThereWaitsInASmallQueue) {
  Node probe;
  uint16_t port = probe.listen(ListenerKind::kPeer, kAnyPort);
  LinkId early = probe.transport.connect(at(port));

  size_t sent = 0;
  while (sent < 1000 && probe.transport.send(early, message(std::to_string(sent)))) ++sent;

  EXPECT_EQ(sent, 64u);
  ASSERT_TRUE(run_until({&probe}, [&] { return probe.count(kMessage) == 64; }));
  for (size_t i = 0; i < sent; ++i)
    EXPECT_EQ(probe.of(kMessage)[i]->message.control.text(), std::to_string(i));
}

TEST(ZmqTransport, ACloseLetsWhatWasSentLeave) {
  Node server;
  Node client;
  LinkId link = client.transport.connect(at(server.listen(ListenerKind::kPeer, kAnyPort)));
  ASSERT_TRUE(run_until({&server, &client}, [&] { return client.count(kUp) == 1; }));

  ASSERT_TRUE(client.transport.send(link, message("goodbye")));
  client.transport.close(link);

  EXPECT_FALSE(client.transport.send(link, message("too late")));
  ASSERT_TRUE(run_until({&server, &client}, [&] { return server.count(kMessage) == 1; }));
}

TEST(ZmqTransport, SendingToAClientThatLeftIsRefused) {
  Node server;
  auto client = std::make_unique<Node>();
  LinkId link = client->transport.connect(at(server.listen(ListenerKind::kClient, kAnyPort)));
  ASSERT_TRUE(client->transport.send(link, message("hello")));
  ASSERT_TRUE(run_until({&server, client.get()}, [&] { return server.count(kMessage) == 1; }));
  LinkId back = server.of(kMessage)[0]->link;

  client.reset();

  ASSERT_TRUE(run_until({&server}, [&] { return !server.transport.send(back, message("?")); }));
}

TEST(ZmqTransport, AnAddressThatCanNeverWorkIsDownAtOnce) {
  Node node;
  LinkId link = node.transport.connect("no port here");

  ASSERT_TRUE(run_until({&node}, [&] { return node.count(kDown) == 1; }));

  EXPECT_EQ(node.events[0].link, link);
  EXPECT_FALSE(node.transport.send(link, message("m")));
}

TEST(ZmqTransport, ListenSaysWhyItCannot) {
  Node one;
  Node two;
  std::string address = at(one.listen(ListenerKind::kClient, kAnyPort));

  auto taken = two.transport.listen(ListenerKind::kClient, address);
  ASSERT_FALSE(taken.ok());
  EXPECT_EQ(taken.error().code, Code::kConflict);
  EXPECT_EQ(taken.error().text, "cannot listen on " + address + ": address in use");

  EXPECT_EQ(two.transport.listen(ListenerKind::kClient, "nonsense").error().code,
            Code::kInvalidArgument);
  EXPECT_EQ(two.transport.listen(ListenerKind::kClient, "203.0.113.1:0").error().code,
            Code::kInvalidArgument);
  EXPECT_EQ(two.transport.bound_port(ListenerKind::kClient), 0);
  EXPECT_EQ(one.transport.listen(ListenerKind::kClient, kAnyPort).error().code, Code::kConflict);
}

TEST(ZmqTransport, WaitEndsByWakeAndByAReadableFile) {
  Node node;
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  auto start = std::chrono::steady_clock::now();

  std::thread other([&] { node.transport.wake(); });
  node.transport.wait(3600'000'000, {});
  other.join();
  ASSERT_EQ(write(ends[1], "x", 1), 1);
  node.transport.wait(3600'000'000, {ends[0]});

  EXPECT_LT(std::chrono::steady_clock::now() - start, kDeadline);
  ::close(ends[0]);
  ::close(ends[1]);
}

}  // namespace
}  // namespace strandlog::wire

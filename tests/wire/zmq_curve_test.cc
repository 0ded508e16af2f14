// CURVE and ZAP on real sockets: who is admitted, and what the others are told.
#include <algorithm>
#include <zmq.hpp>

#include "tests/wire/node.h"

namespace strandlog::wire {
namespace {

using security::KeyFile;
using security::SecretKey;

class Curve : public testing::Test {
 protected:
  /// The client listener admits `user_`, and the peer listener `peer_`.
  ZmqOptions server_options() const {
    ZmqOptions options;
    options.curve.listener_key = cluster_;
    options.curve.admit = [this](ListenerKind kind, const security::PublicKey& key,
                                 const std::string&) {
      return key == (kind == ListenerKind::kPeer ? peer_ : user_).public_key()
                 ? Admission::kAdmitted
                 : Admission::kRejected;
    };
    return options;
  }
  static ZmqOptions client_options(const SecretKey& own, const std::vector<SecretKey>& trusted,
                                   bool may_fall_back = false) {
    KeyFile file{{own}};
    for (const SecretKey& key : trusted) file.cluster_keys.push_back(key.public_key());
    return {
        .curve = {[keys = std::make_shared<const KeyFile>(file)] { return keys; }, may_fall_back}};
  }
  /// kNone if the client's message has arrived.
  static Refusal attempt(Node& server, ListenerKind kind, const ZmqOptions& options) {
    Node client(options);
    server.events.clear();
    client.transport.send(client.transport.connect(at(server.transport.bound_port(kind))),
                          message("hello"));
    const auto refusals = [&] { return client.of(NetEvent::Kind::kRefused); };
    EXPECT_TRUE(run_until({&server, &client},
                          [&] { return server.count(kMessage) > 0 || !refusals().empty(); }));
    if (refusals().empty()) return Refusal::kNone;
    EXPECT_EQ(server.count(kMessage) + client.count(kUp), 0u);
    return refusals().front()->refusal;
  }
  void SetUp() override {
    server_.listen(ListenerKind::kClient, kAnyPort);
    server_.listen(ListenerKind::kPeer, kAnyPort);
  }

  const SecretKey cluster_ = SecretKey::generate(), user_ = SecretKey::generate(),
                  peer_ = SecretKey::generate();
  const SecretKey other_ = SecretKey::generate();
  Node server_{server_options()};
};

TEST_F(Curve, AMessageCarriesTheKeyThatItsSenderProved) {
  ASSERT_EQ(attempt(server_, ListenerKind::kClient, client_options(user_, {cluster_})),
            Refusal::kNone);
  const NetEvent event = *server_.of(kMessage).front();
  EXPECT_EQ(event.key, user_.public_key().bytes);
  EXPECT_EQ(event.host, "127.0.0.1");
  EXPECT_TRUE(run_until({&server_}, [&] { return !server_.transport.is_connected(event.link); }));
}

TEST_F(Curve, EachRefusalHasItsReason) {
  EXPECT_EQ(attempt(server_, ListenerKind::kClient, {}), Refusal::kKeyRequired);
  EXPECT_EQ(attempt(server_, ListenerKind::kClient, client_options(other_, {cluster_})),
            Refusal::kKeyRejected);
  EXPECT_EQ(attempt(server_, ListenerKind::kClient, client_options(user_, {other_})),
            Refusal::kNoHandshake);
}

TEST_F(Curve, AClientsKeyDoesNotOpenThePeerPort) {
  EXPECT_EQ(attempt(server_, ListenerKind::kPeer, client_options(user_, {cluster_})),
            Refusal::kKeyRejected);
  EXPECT_EQ(attempt(server_, ListenerKind::kClient, client_options(peer_, {cluster_})),
            Refusal::kKeyRejected);
  EXPECT_EQ(attempt(server_, ListenerKind::kPeer, client_options(peer_, {cluster_})),
            Refusal::kNone);
}

TEST_F(Curve, WithTheZapHandlerStoppedNobodyIsAdmitted) {
  server_.transport.stop_admitting();
  for (const SecretKey& key : {user_, peer_, other_}) {
    EXPECT_NE(attempt(server_, ListenerKind::kClient, client_options(key, {cluster_})),
              Refusal::kNone);
    EXPECT_NE(attempt(server_, ListenerKind::kPeer, client_options(key, {cluster_})),
              Refusal::kNone);
  }
}

TEST_F(Curve, AListenerWithoutAZapHandlerAdmitsNobody) {
  Node server({.curve = {.listener_key = cluster_}});
  server.listen(ListenerKind::kClient, kAnyPort);
  EXPECT_NE(attempt(server, ListenerKind::kClient, client_options(user_, {cluster_})),
            Refusal::kNone);
}

TEST_F(Curve, AClientFallsBackToPlaintextOnlyIfItMay) {
  Node plain;
  plain.listen(ListenerKind::kClient, kAnyPort);
  EXPECT_EQ(attempt(plain, ListenerKind::kClient, client_options(user_, {cluster_})),
            Refusal::kNotEncrypted);
  EXPECT_EQ(attempt(plain, ListenerKind::kClient, client_options(user_, {cluster_}, true)),
            Refusal::kNone);
  EXPECT_TRUE(plain.of(kMessage).front()->key.empty());
  EXPECT_EQ(attempt(server_, ListenerKind::kClient, client_options(user_, {cluster_}, true)),
            Refusal::kNone);
}

TEST_F(Curve, ALinkFollowsTheListenerToItsNextKey) {
  Node client(client_options(user_, {cluster_, other_}));
  client.transport.connect(at(server_.transport.bound_port(ListenerKind::kClient)));
  ASSERT_TRUE(run_until({&server_, &client}, [&] { return client.count(kUp) == 1; }));
  ASSERT_TRUE(server_.transport.change_listener_key(other_).ok());
  EXPECT_TRUE(run_until({&server_, &client}, [&] { return client.count(kUp) == 2; }));
  EXPECT_EQ(attempt(server_, ListenerKind::kClient, client_options(user_, {cluster_})),
            Refusal::kNoHandshake);
}

/// A client of the user's key that chooses its routing ID.
zmq::socket_t connect_named(zmq::context_t& context, uint16_t port, const SecretKey& own,
                            const SecretKey& cluster) {
  zmq::socket_t socket(context, zmq::socket_type::dealer);
  socket.set(zmq::sockopt::linger, 0);
  socket.set(zmq::sockopt::reconnect_ivl, -1);
  socket.set(zmq::sockopt::routing_id, "same");
  socket.set(zmq::sockopt::curve_serverkey, zmq::buffer(cluster.public_key().bytes));
  socket.set(zmq::sockopt::curve_publickey, zmq::buffer(own.public_key().bytes));
  socket.set(zmq::sockopt::curve_secretkey, zmq::buffer(own.bytes));
  socket.connect("tcp://" + at(port));
  return socket;
}

TEST_F(Curve, MessagesUnderATakenRoutingIdAreDroppedAndNotKept) {
  zmq::context_t context;
  std::vector<zmq::socket_t> clients;
  for (uint64_t count = 1; count <= 2; ++count) {
    clients.push_back(connect_named(context, server_.transport.bound_port(ListenerKind::kClient),
                                    user_, cluster_));
    ASSERT_TRUE(clients.back().send(zmq::str_buffer("hello")));
    ASSERT_TRUE(
        run_until({&server_}, [&] { return server_.transport.dropped_messages() == count; }));
  }
}

TEST_F(Curve, TheLargestFrameStillFits) {
  Node client(client_options(user_, {cluster_}));
  const LinkId link =
      client.transport.connect(at(server_.transport.bound_port(ListenerKind::kClient)));
  ASSERT_TRUE(run_until({&server_, &client}, [&] { return client.count(kUp) == 1; }));
  const Bytes largest = pattern(static_cast<size_t>(ZmqOptions().max_client_frame_bytes), 1);
  ASSERT_TRUE(client.transport.send(link, message("c", {largest})));
  ASSERT_TRUE(run_until({&server_, &client}, [&] { return server_.count(kMessage) == 1; }));
  EXPECT_TRUE(server_.of(kMessage).front()->message.blobs.at(0).text() == largest.text());
}

}  // namespace
}  // namespace strandlog::wire

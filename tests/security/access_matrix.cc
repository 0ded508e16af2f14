// Every request type on the native, peer and Kafka ports, with every kind of credential.
// MATRIX_KEYS names the cluster's security directory, and MATRIX_PORT its first port.
#include <gtest/gtest.h>
#include <poll.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <list>

#include "strandlog/admin.h"
#include "tests/security/cases.h"
#include "tests/security/connections.h"
#include "wire/codec.h"

namespace strandlog::matrix {
namespace {

constexpr int kBrokers = 3;
constexpr int kKafkaOffset = 1;
constexpr int kPeerOffset = 100;
constexpr const char* kPassword = "right";

std::string setting(const char* name) {
  const char* value = std::getenv(name);
  CHECK(value);
  return value;
}

int port_of(int broker, int offset = 0) {
  return std::stoi(setting("MATRIX_PORT")) + 10 * (broker - 1) + offset;
}

/// What one broker did with one request.
struct Outcome {
  bool has_response = false;
  std::set<int> errors = {};
  bool is_denied = false;
  bool shows_secret = false;  ///< one that the request did not have
};

bool shows_secret(std::string_view request, std::string_view response) {
  constexpr std::string_view kInName = "abcdefghijklmnopqrstuvwxyz-";
  for (size_t at = response.find(kSecret); at != std::string_view::npos;
       at = response.find(kSecret, at + 1)) {
    const std::string_view name = response.substr(at, response.find_first_not_of(kInName, at) - at);
    if (request.find(name) == std::string_view::npos) return true;
  }
  return false;
}

void collect_error(const std::optional<wire::WireError>& error, std::set<int>& errors) {
  if (error) errors.insert(static_cast<int>(error->code));
}
void collect_error(kafka::ErrorCode error, std::set<int>& errors) {
  if (error != kafka::ErrorCode::kNone) errors.insert(static_cast<int>(error));
}

template <class Message>
void collect_errors(const Message& message, std::set<int>& errors) {
  [[maybe_unused]] const auto in_all = [&](const auto& list) {
    for (const auto& item : list) collect_errors(item, errors);
  };
  if constexpr (requires { message.error; }) collect_error(message.error, errors);
  if constexpr (requires { message.items; }) in_all(message.items);
  if constexpr (requires { message.topics; }) in_all(message.topics);
  if constexpr (requires { message.partitions.begin(); }) in_all(message.partitions);
  if constexpr (requires { message.groups.begin(); }) in_all(message.groups);
  if constexpr (requires { message.members; }) in_all(message.members);
  if constexpr (requires { message.resources; }) in_all(message.resources);
  if constexpr (requires { message.results; }) in_all(message.results);
  if constexpr (requires { message.coordinators; }) in_all(message.coordinators);
  if constexpr (requires { message.transactions; }) in_all(message.transactions);
  if constexpr (requires { message.markers; }) in_all(message.markers);
  if constexpr (requires { message.users; }) in_all(message.users);
  if constexpr (requires { message.entries.begin(); }) in_all(message.entries);
}

struct Rules {
  std::string name;
  std::vector<Right> rights;
  Without without;
  int expected_error;
};
struct NativeCase : Rules {
  wire::RequestBody body;

  Outcome send(ZmqConnection& connection) const {
    const bool is_produce = std::holds_alternative<wire::ProduceRequest>(body);
    const Message response =
        connection.call(body, is_produce ? std::vector{Cases::batch()} : std::vector<Bytes>());
    const wire::Answer answer = wire::decode_answer(response.control).value();
    Outcome outcome{true};
    collect_error(answer.error, outcome.errors);
    std::visit([&](const auto& typed) { collect_errors(typed, outcome.errors); }, answer.body);
    outcome.is_denied =
        outcome.errors == std::set{static_cast<int>(Code::kDenied)} && response.blobs.empty();
    outcome.shows_secret = shows_secret(encoded().text(), response.control.text());
    return outcome;
  }
  Bytes encoded() const {
    wire::Request request;
    request.body = body;
    return wire::encode(request);
  }
};
struct KafkaCase : Rules {
  int16_t key;
  int16_t min_version;
  int16_t max_version;
  std::function<Outcome(KafkaConnection&, int16_t version)> send;
};

template <class Request>
Outcome send_kafka(Request request, const TopicId& topic, KafkaConnection& connection,
                   int16_t version) {
  if constexpr (Request::kApi.first_version_with_ids <= Request::kApi.max_version) {
    if (version >= Request::kApi.first_version_with_ids) {
      if constexpr (std::is_same_v<Request, kafka::OffsetFetchRequest>) {
        request.groups.at(0).topics.value().at(0).name = text_of(topic.bytes);
      } else {
        request.topics.at(0).name = text_of(topic.bytes);
      }
    }
  }
  const auto encoded = kafka::encode_request(request, version, 1, "matrix");
  const auto frame = connection.exchange(encoded);
  if (!frame) return {};
  Outcome outcome{true};
  collect_errors(kafka::decode_response<Request>(*frame, version, 1).value(), outcome.errors);
  outcome.is_denied = !outcome.errors.empty() && std::ranges::all_of(outcome.errors, [](int error) {
    return std::set{29, 30, 31, 53}.contains(error);  // the four …_AUTHORIZATION_FAILED
  });
  outcome.shows_secret = shows_secret(encoded.front().text(), frame->text());
  return outcome;
}

client::Client connect_as_admin() {
  return client::Client::connect({.servers = {"127.0.0.1:" + std::to_string(port_of(1))},
                                  .request_timeout = client::milliseconds(30'000),
                                  .key_file = setting("MATRIX_KEYS") + "/admin.key"})
      .value();
}

class Matrix : public testing::Test {
 protected:
  void SetUp() override {
    const auto metadata = ask_as_admin<wire::MetadataAnswer>(
        1, wire::MetadataRequest{{wire::kGroupsTopic, kSecretTopic}});
    const auto& topic = metadata.topics.at(1);
    topic_ = topic.id;
    const auto count = static_cast<uint32_t>(metadata.topics.at(0).partitions.size());
    const Cases cases{{topic.id, 0},
                      topic.partitions.at(0).leader,
                      wire::partition_of_group(kSecretGroup, count),
                      wire::partition_of_group("secret-tx", count),
                      wire::partition_of_group(kSecretQueue, count)};
    [&]<class... Requests>(std::type_identity<std::variant<Requests...>>) {
      (add_native(cases.of(std::type_identity<Requests>())), ...);
    }(std::type_identity<wire::RequestVariant>());
    kafka::AllRequests::for_each([&](auto type) { add_kafka(cases.of(type)); });
  }

  template <class Request>
  void add_native(const std::vector<Case<Request>>& cases) {
    for (const auto& one : cases) {
      const std::string name =
          testing::internal::GetTypeName<Request>() + " " + std::to_string(&one - cases.data());
      native_.push_back({{name, one.rights, one.without, one.expected_error}, one.request});
    }
  }
  template <class Request>
  void add_kafka(const std::vector<Case<Request>>& cases) {
    constexpr kafka::Api api = Request::kApi;
    for (const auto& one : cases) {
      const std::string name = std::string(api.name) + " " + std::to_string(&one - cases.data());
      kafka_.push_back(
          {{name, one.rights, one.without, one.expected_error},
           api.key,
           api.min_version,
           api.max_version,
           [request = one.request, topic = topic_](KafkaConnection& connection, int16_t version) {
             return send_kafka(request, topic, connection, version);
           }});
    }
  }

  template <class Answer>
  Answer ask_as_admin(int broker, const wire::RequestBody& body) {
    return std::get<Answer>(
        wire::decode_answer(ZmqConnection(port_of(broker), admin_keys_).call(body, {}).control)
            ->body);
  }
  /// Every change of the catalog, of the topic's records or of a group changes it.
  std::string state() {
    uint64_t catalog_index = 0;
    for (int broker = 1; broker <= kBrokers; ++broker)
      catalog_index = std::max(
          catalog_index,
          ask_as_admin<wire::MetadataAnswer>(broker, wire::MetadataRequest{}).catalog_index);
    std::string text = std::to_string(catalog_index);
    for (const char* topic : {kSecretTopic, wire::kGroupsTopic}) {
      const auto described = admin_.describe_topic(topic).value();
      for (const auto& partition : described.partitions)
        text += " " + std::to_string(partition.bytes);
    }
    return text + " " + std::to_string(admin_.list_groups().value().size());
  }
  /// With a key and a password.
  security::KeyFile create_user(const std::string& name) {
    security::KeyFile keys{{security::SecretKey::generate()}, admin_keys_.cluster_keys};
    CHECK(admin_
              .create_user({.name = name,
                            .password = kPassword,
                            .add_keys = {keys.own.front().public_key().text()}})
              .ok());
    return keys;
  }
  static std::vector<client::Acl> acls_for(const std::string& user,
                                           const std::vector<Right>& rights, bool is_deny) {
    std::vector<client::Acl> acls;
    acls.reserve(rights.size());
    for (const Right& right : rights)
      acls.push_back({user, right.resource, right.name, right.operation, false, is_deny});
    return acls;
  }
  void allow_everything(const std::string& user) {
    using enum client::AclResource;
    const auto all = client::AclOperation::kAll;
    CHECK(admin_
              .create_acls(acls_for(user,
                                    {{all, kCluster},
                                     {all, kTopic, "*"},
                                     {all, kGroup, "*"},
                                     {all, kTransactionalId, "*"}},
                                    false))
              .ok());
  }

  /// Connections of one user to all brokers.
  struct Session {
    Session(const std::string& user, const security::KeyFile& keys) {
      for (int broker = 1; broker <= kBrokers; ++broker) {
        CHECK(native.emplace_back(port_of(broker), keys).is_up());
        CHECK(kafka.emplace_back(port_of(broker, kKafkaOffset), true).log_in(user, kPassword));
      }
    }
    std::vector<Outcome> send(const NativeCase& one) {
      std::vector<Outcome> outcomes;
      for (ZmqConnection& connection : native) outcomes.push_back(one.send(connection));
      return outcomes;
    }
    std::vector<Outcome> send(const KafkaCase& one, std::optional<int16_t> version = {}) {
      std::vector<Outcome> outcomes;
      for (KafkaConnection& connection : kafka)
        outcomes.push_back(one.send(connection, version.value_or(one.max_version)));
      return outcomes;
    }
    std::list<ZmqConnection> native;
    std::list<KafkaConnection> kafka;
  };

  static void expect_refused(const Rules& rules, const std::vector<Outcome>& outcomes,
                             bool may_see_names = false) {
    for (const Outcome& outcome : outcomes) {
      EXPECT_TRUE(outcome.has_response) << rules.name;
      EXPECT_TRUE(may_see_names || !outcome.shows_secret) << rules.name;
      EXPECT_EQ(outcome.is_denied, rules.without == Without::kDenied)
          << rules.name << testing::PrintToString(outcome.errors);
    }
  }
  template <class Visit>
  void for_each_case(const Visit& visit) {
    for (const NativeCase& one : native_) visit(one);
    for (const KafkaCase& one : kafka_) visit(one);
  }

  const security::KeyFile admin_keys_ =
      security::KeyFile::read(setting("MATRIX_KEYS") + "/admin.key").value();
  client::Client client_ = connect_as_admin();
  client::Admin admin_ = client_.admin();
  TopicId topic_;  ///< of kSecretTopic
  std::vector<NativeCase> native_;
  std::vector<KafkaCase> kafka_;
};

TEST_F(Matrix, TheZeroMqPortsAdmitNoStranger) {
  const security::KeyFile revoked = create_user("gone");
  ASSERT_TRUE(admin_.delete_user("gone").ok());
  const security::KeyFile unknown{{security::SecretKey::generate()}, admin_keys_.cluster_keys};
  const auto broker =
      security::KeyFile::read(setting("MATRIX_KEYS") + "/broker-3/broker.key").value();
  const std::string before = state();
  using Keys = std::optional<security::KeyFile>;
  for (const int offset : {0, kPeerOffset}) {
    for (const Keys& keys :
         {Keys(), Keys(unknown), Keys(revoked), Keys(offset == 0 ? broker : admin_keys_)}) {
      constexpr size_t kQueuedPerLink = 64;  // while it is down
      for (size_t first = 0; first < native_.size(); first += kQueuedPerLink) {
        ZmqConnection connection(port_of(1, offset), keys);
        EXPECT_FALSE(connection.is_up());
        for (size_t i = first; i < std::min(first + kQueuedPerLink, native_.size()); ++i)
          connection.send({native_[i].encoded(), {}});
        EXPECT_EQ(connection.count_responses(300), 0u);
      }
    }
  }
  EXPECT_EQ(state(), before);
}

TEST_F(Matrix, ABrokersKeyDoesNotSpeakForAnotherBroker) {
  const auto failures = [&] {
    return ask_as_admin<wire::StatusAnswer>(1, wire::StatusRequest{})
        .counters["logins_failed_total"];
  };
  const std::string before = state();
  const uint64_t failed_before = failures();
  ZmqConnection connection(
      port_of(1, kPeerOffset),
      security::KeyFile::read(setting("MATRIX_KEYS") + "/broker-3/broker.key").value());
  ASSERT_TRUE(connection.is_up());
  for (const NativeCase& one : native_) {
    wire::PeerMessage message;
    message.from = BrokerId{2};
    message.request = one.encoded().text();
    connection.send({wire::encode(message), {}});
  }
  for (int look = 0; look < 100 && failures() < failed_before + native_.size(); ++look)
    EXPECT_EQ(connection.count_responses(100), 0u);
  EXPECT_EQ(failures(), failed_before + native_.size());
  EXPECT_EQ(state(), before);
}

TEST_F(Matrix, TheKafkaPortAdmitsNoStranger) {
  const std::string before = state();
  int attempt = 0;
  for (const KafkaCase& one : kafka_) {
    const bool precedes_login = one.key == kafka::ApiVersionsRequest::kApi.key ||
                                one.key == kafka::SaslHandshakeRequest::kApi.key;
    const int port = port_of(1 + ++attempt % kBrokers, kKafkaOffset);
    KafkaConnection plaintext(port, false), anonymous(port, true), half_way(port, true),
        wrong(port, true);
    EXPECT_FALSE(one.send(plaintext, one.max_version).has_response) << one.name;
    EXPECT_EQ(one.send(anonymous, one.max_version).has_response, precedes_login) << one.name;
    ASSERT_TRUE(half_way.call(kafka::SaslHandshakeRequest{"SCRAM-SHA-256"}));
    const Outcome early = one.send(half_way, one.max_version);
    EXPECT_TRUE(!early.has_response || early.errors.contains(static_cast<int>(
                                           kafka::ErrorCode::kSaslAuthenticationFailed)))
        << one.name;
    EXPECT_FALSE(
        wrong.log_in(attempt < 20 ? "admin" : "nobody-" + std::to_string(attempt), "wrong"));
    EXPECT_FALSE(one.send(wrong, one.max_version).has_response) << one.name;
  }
  EXPECT_EQ(state(), before);
}

TEST_F(Matrix, AChallengeDoesNotTellWhoExists) {
  const auto shape_for = [](const std::string& user) {
    KafkaConnection stranger(port_of(1, kKafkaOffset), true);
    CHECK(stranger.call(kafka::SaslHandshakeRequest{"SCRAM-SHA-256"}));
    const auto response = stranger.call(kafka::SaslAuthenticateRequest{"n,,n=" + user + ",r=1"});
    CHECK(response);
    const std::string salt_and_count = response->token.substr(response->token.find(",s="));
    return std::pair(salt_and_count.size(), salt_and_count.substr(salt_and_count.find(",i=")));
  };
  // Kafka's tools choose the salt and the iteration count themselves.
  wire::AlterAccessRequest request;
  request.change.users.push_back({wire::UserChange::Action::kCreate, {.name = "salty"}});
  request.change.users.back().added.passwords.push_back(
      security::ScramCredential::of_salted_password(security::Hash::kSha256, 8192,
                                                    std::string(64, 's'), std::string(32, 'p')));
  for (int broker = 1; broker <= kBrokers; ++broker)  // one of them is the controller
    ZmqConnection(port_of(broker), admin_keys_).call(request, {});
  create_user("plain");
  std::set<std::pair<size_t, std::string>> decoys;
  for (int i = 0; i < 200; ++i) decoys.insert(shape_for("nobody-" + std::to_string(i)));
  EXPECT_EQ(shape_for("salty").second, ",i=8192");
  EXPECT_TRUE(decoys.contains(shape_for("salty")));
  EXPECT_TRUE(decoys.contains(shape_for("plain")));
}

TEST_F(Matrix, APatternMatchesOnlyTopicsWithAnAcl) {
  const security::KeyFile keys = create_user("matcher");
  using enum client::AclResource;
  const auto read = client::AclOperation::kRead;
  ASSERT_TRUE(admin_
                  .create_acls(acls_for(
                      "matcher", {{read, kGroup, "any"}, {read, kTopic, kSecretTopic}}, false))
                  .ok());
  Session session("matcher", keys);
  std::optional<size_t> topics;
  for (KafkaConnection& connection : session.kafka) {
    const auto response = connection.call(kafka::ConsumerGroupHeartbeatRequest{
        .group = "any", .member_id = "m", .rebalance_timeout_ms = 1000, .topic_regex = ".*"});
    if (response && response->assignment) topics = response->assignment->topics.size();
    // Otherwise the member's session expires during a later test, which sees a change of state.
    ASSERT_TRUE(connection.call(kafka::ConsumerGroupHeartbeatRequest{
        .group = "any", .member_id = "m", .member_epoch = -1}));
  }
  EXPECT_EQ(topics, 1u);
}

TEST_F(Matrix, AuthorizedOperationsFollowTheAcls) {
  const security::KeyFile keys = create_user("reader");
  const Right read{client::AclOperation::kRead, client::AclResource::kTopic, kSecretTopic};
  ASSERT_TRUE(admin_.create_acls(acls_for("reader", {read}, false)).ok());
  Session session("reader", keys);
  const auto metadata =
      session.kafka.front().call(kafka::MetadataRequest{.include_topic_operations = true});
  ASSERT_TRUE(metadata);
  ASSERT_EQ(metadata->topics.size(), 1u);
  EXPECT_EQ(metadata->topics.front().operations, 1 << 3 | 1 << 8) << "read and describe";
  const auto cluster = session.kafka.front().call(kafka::DescribeClusterRequest{true});
  ASSERT_TRUE(cluster);
  EXPECT_EQ(cluster->operations, 0);
}

TEST_F(Matrix, ARevocationEndsLiveConnections) {
  const security::KeyFile keys = create_user("revoked");
  allow_everything("revoked");
  Session session("revoked", keys);
  std::list<KafkaConnection> connections;
  for (size_t i = 0; i < kafka_.size(); ++i)
    ASSERT_TRUE(
        connections.emplace_back(port_of(2, kKafkaOffset), true).log_in("revoked", kPassword));
  ASSERT_TRUE(admin_
                  .alter_user({.name = "revoked",
                               .password = "another",
                               .revoke_keys = {keys.own.front().public_key().text()}})
                  .ok());
  const std::string before = state();
  for (NativeCase one : native_) {
    one.without = Without::kDenied;
    expect_refused(one, session.send(one));
  }
  for (const KafkaCase& one : kafka_) {
    EXPECT_FALSE(one.send(connections.front(), one.max_version).has_response) << one.name;
    connections.pop_front();
  }
  EXPECT_FALSE(KafkaConnection(port_of(1, kKafkaOffset), true).log_in("revoked", kPassword));
  EXPECT_EQ(state(), before);
}

TEST_F(Matrix, AUserWithoutRightsGetsNothingInAnyVersion) {
  Session session("nobody", create_user("nobody"));
  const std::string before = state();
  for (const NativeCase& one : native_) expect_refused(one, session.send(one));
  for (const KafkaCase& one : kafka_) {
    for (int16_t version = one.min_version; version <= one.max_version; ++version) {
      SCOPED_TRACE("version " + std::to_string(version));
      Rules rules = one;
      // These versions have no field for the error; the response is empty.
      if (one.key == kafka::DescribeLogDirsRequest::kApi.key && version < 3)
        rules.without = Without::kFiltered;
      expect_refused(rules, session.send(one, version));
    }
  }
  EXPECT_EQ(state(), before);
}

TEST_F(Matrix, AllOtherRightsAreNotEnough) {
  Session session("almost", create_user("almost"));
  allow_everything("almost");
  for_each_case([&](const auto& one) {
    if (one.rights.empty()) return;
    const auto denials = acls_for("almost", one.rights, true);
    ASSERT_TRUE(admin_.create_acls(denials).ok());
    const std::string before = state();
    expect_refused(one, session.send(one),
                   one.rights.front().operation != client::AclOperation::kDescribe);
    EXPECT_EQ(state(), before) << one.name;
    ASSERT_TRUE(admin_.delete_acls(denials).ok());
  });
}

// The last test, because it changes the cluster.
TEST_F(Matrix, WithTheRightEachRequestSucceeds) {
  Session session("holder", create_user("holder"));
  for_each_case([&](const auto& one) {
    const auto acls = acls_for("holder", one.rights, false);
    ASSERT_TRUE(admin_.create_acls(acls).ok());
    // After an earlier case has moved a queue's coordinator, that waits for members before a
    // deletion.
    const auto is_loading = [](const Outcome& outcome) {
      constexpr int kBusy = static_cast<int>(Code::kBusy), kCoordinatorLoadInProgress = 14;
      return outcome.errors.contains(kBusy) || outcome.errors.contains(kCoordinatorLoadInProgress);
    };
    std::vector<Outcome> outcomes = session.send(one);
    for (int left = 150; left > 0 && std::ranges::any_of(outcomes, is_loading); --left) {
      ::poll(nullptr, 0, 100);
      outcomes = session.send(one);
    }
    const std::set<int> expected =
        one.expected_error == 0 ? std::set<int>() : std::set{one.expected_error};
    EXPECT_TRUE(std::ranges::any_of(outcomes,
                                    [&](const Outcome& outcome) {
                                      return outcome.has_response && outcome.errors == expected &&
                                             (one.without != Without::kFiltered ||
                                              outcome.shows_secret);
                                    }))
        << one.name
        << testing::PrintToString(
               std::vector{outcomes[0].errors, outcomes[1].errors, outcomes[2].errors});
    ASSERT_TRUE(admin_.delete_acls(acls).ok());
  });
  std::printf("   %zu native and %zu Kafka cases\n", native_.size(), kafka_.size());
}

}  // namespace
}  // namespace strandlog::matrix

// Keys, key files, SASL messages and certificates.
#include <gmock/gmock.h>

#include "base/printable.h"
#include "base/security/acl.h"
#include "base/security/certificates.h"
#include "base/security/key_file.h"
#include "tests/dice.h"

namespace strandlog::security {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

/// The client's side of SCRAM, for the server's first message `challenge`.
std::string scram_final(const ScramCredential& credential, const std::string& password,
                        const std::string& first_bare, const std::string& challenge) {
  const Hash hash = credential.hash;
  const std::string bare = "c=biws," + challenge.substr(0, challenge.find(','));
  std::string proof =
      hmac(hash, pbkdf2(hash, password, credential.salt, credential.iterations), "Client Key");
  const std::string signature =
      hmac(hash, digest(hash, proof), first_bare + "," + challenge + "," + bare);
  for (size_t i = 0; i < proof.size(); ++i) proof[i] = static_cast<char>(proof[i] ^ signature[i]);
  return bare + ",p=" + base64(proof);
}

KeyFile sample_key_file() {
  const SecretKey own = SecretKey::generate(), listener = SecretKey::generate();
  const User admin{"admin",
                   {ScramCredential::of_password(Hash::kSha512, "pw")},
                   {SecretKey::generate().public_key()}};
  return {{own, SecretKey::generate()},
          {listener.public_key()},
          {listener},
          {{own.public_key(), BrokerId{7}}},
          {{"admin", admin}}};
}

TEST(Scram, AcceptsOnlyTheRightPassword) {
  for (const Hash hash : {Hash::kSha256, Hash::kSha512}) {
    const auto credential = ScramCredential::of_password(hash, "pencil");
    EXPECT_TRUE(credential.matches("pencil"));
    EXPECT_FALSE(credential.matches("pencil "));
    auto server = ScramServer::begin("n,,n=a=2Cb=3D,r=abc").value();
    EXPECT_EQ(server.user(), "a,b=");
    const std::string challenge = server.challenge(credential, "xyz");
    EXPECT_TRUE(
        server.finish(scram_final(credential, "pencil", "n=a=2Cb=3D,r=abc", challenge)).ok());
    EXPECT_EQ(
        server.finish(scram_final(credential, "pen", "n=a=2Cb=3D,r=abc", challenge)).error().code,
        Code::kDenied);
  }
}

TEST(Scram, RefusesAReplayAndEveryChangedByte) {
  const auto credential = ScramCredential::of_password(Hash::kSha256, "pencil");
  auto server = ScramServer::begin("n,,n=u,r=abc").value();
  auto later = server;
  const std::string final_message =
      scram_final(credential, "pencil", "n=u,r=abc", server.challenge(credential, "one"));
  later.challenge(credential, "two");
  EXPECT_FALSE(later.finish(final_message).ok());
  Dice dice(1);
  for (int round = 0; round < 2000; ++round) {
    std::string changed = final_message;
    char& byte = changed[dice.below(changed.size() - 2)];  // the last two have padding bits
    byte = static_cast<char>(byte ^ dice.between(1, 255));
    EXPECT_FALSE(server.finish(changed).ok()) << changed;
  }
}

TEST(Sasl, NobodyActsAsAnotherUser) {
  using namespace std::string_literals;
  EXPECT_FALSE(ScramServer::begin("n,a=admin,n=alice,r=abc").ok());
  EXPECT_FALSE(ScramServer::begin("p=tls-unique,,n=alice,r=abc").ok());
  EXPECT_FALSE(parse_plain("admin\0alice\0pw"s).ok());
  EXPECT_FALSE(parse_plain("\0alice\0"s).ok());
  EXPECT_EQ(parse_plain("alice\0alice\0p w"s)->password, "p w");
}

TEST(KeyFile, ReadsWhatItWrites) {
  const KeyFile file = sample_key_file();
  EXPECT_TRUE(KeyFile::parse(file.reveal()).value() == file);
}

TEST(KeyFile, NoErrorShowsASecret) {
  const KeyFile file = sample_key_file();
  Dice dice(2);
  size_t errors = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string text = file.reveal();
    for (int64_t left = dice.between(1, 3); left > 0; --left)
      text.replace(dice.below(text.size()), dice.below(3),
                   dice.pick<std::string>({"", " ", "\n", "#", "x", "cluster "}));
    const auto parsed = KeyFile::parse(text);
    if (parsed.ok()) continue;
    ++errors;
    EXPECT_THAT(parsed.error().text, Not(testing::ContainsRegex("[0-9a-f]{8}")));
  }
  EXPECT_GT(errors, 1000u);
  const std::string secret = file.own.front().reveal();
  EXPECT_THAT(KeyFile::read(secret).error().text, Not(HasSubstr(secret)));
  EXPECT_THAT(PublicKey::parse(secret).error().text, Not(HasSubstr(secret)));
}

TEST(Acl, RefusesWhatWouldNeverMatch) {
  const Acl valid{"alice", Resource::kTopic, false, "orders", Operation::kRead, "::1"};
  EXPECT_TRUE(valid.check().ok());
  for (const char* host : {"example.com", "10.0.0.0/8", "0:0::1", "::ffff:10.0.0.1", ""}) {
    Acl acl = valid;
    acl.host = host;
    EXPECT_FALSE(acl.check().ok()) << host;
  }
  EXPECT_FALSE((Acl{"alice", Resource::kTopic, false, "orders.*"}).check().ok());
  EXPECT_FALSE((Acl{"alice", Resource::kCluster, false, "mine"}).check().ok());
  EXPECT_FALSE((Acl{kAnonymous, Resource::kTopic, false, "orders"}).check().ok());
}

TEST(Certificates, KeepTheirHostsAndFindTheirAuthority) {
  const Certificate old_one = make_authority(1), current = make_authority(1);
  const Certificate both{old_one.certificate + current.certificate, current.key};
  const auto issued =
      issue_server_certificate(both, "broker", {"*.example.com", "10.0.0.1", "[::1]"}, 1);
  EXPECT_THAT(hosts_in_certificate(issued->certificate).value(),
              ElementsAre("*.example.com", "10.0.0.1", "::1"));
  EXPECT_EQ(without_replaced_authorities(both), current.certificate);
  EXPECT_FALSE(issue_server_certificate(both, "broker", {"a,DNS:b"}, 1).ok());
  EXPECT_FALSE(issue_client_certificate({old_one.certificate, current.key}, "alice", 1).ok());
}

TEST(Acl, AnExternalUserCannotBeConfusedWithItsHost) {
  Acl acl;
  acl.resource = Resource::kTopic;
  acl.operation = Operation::kRead;
  acl.name = acl.host = "*";
  acl.user = "CN=billing app 2";
  EXPECT_TRUE(acl.check().ok());
  for (const char* user : {"app 10.0.0.1", "app ::1 x", "app *"}) {
    acl.user = user;
    EXPECT_FALSE(acl.check().ok()) << user;
  }
}

}  // namespace
}  // namespace strandlog::security

// The files of sources, and the login to one.
#include <gtest/gtest.h>

#include "base/security/scram.h"
#include "tests/dice.h"
#include "wire/source/profile.h"

namespace strandlog::wire {
namespace {

Result<SourceProfile> profile_of(const std::string& text) {
  return SourceProfile::parse("bootstrap.servers=SSL://a:1, b\n" + text, "/dir");
}

TEST(SourceProfile, ReadsJavasSpelling) {
  const SourceProfile profile = profile_of(R"(! a comment
security.protocol : SASL_SSL
sasl.mechanism SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
    username = 'm\u00e4x' \
    password="a=b; \\"c";
ssl.truststore.location=trust.p12
ssl.keystore.location=/keys.p12
ssl.keystore.password=x\:y
ssl.endpoint.identification.algorithm=
linger.ms=5)")
                                    .value();
  EXPECT_EQ(profile.servers.at(0).text() + " " + profile.servers.at(1).text(), "a:1 b:9092");
  EXPECT_EQ(profile.login->user + "|" + profile.login->password, "mäx|a=b; \"c");
  EXPECT_EQ(profile.tls->authorities.path, "/dir/trust.p12");
  EXPECT_EQ(profile.tls->key.path + "|" + profile.tls->key.password, "/keys.p12|x:y");
  EXPECT_FALSE(profile.tls->checks_host);
}

TEST(SourceProfile, AnyPasswordSurvivesBothSpellings) {
  Dice dice(1);
  const std::string head = "security.protocol=sasl_plaintext\nsasl.mechanisms=PLAIN\n";
  for (int i = 0; i < 1000; ++i) {
    std::string password, java = head + R"(sasl.jaas.config=M required username=u password=")";
    for (uint64_t left = 1 + dice.below(8); left > 0; --left) {
      password += R"(\"'=:;#!un)"[dice.below(10)];
      java += password.back() == '\\' ? R"(\\\)" : password.back() == '"' ? R"(\\)" : "";
      java += password.back();
    }
    EXPECT_EQ(profile_of(java + "\";").value().login->password, password);
    EXPECT_EQ(
        profile_of(std::string(head).append("sasl.password=" + password + "\nsasl.username=u"))
            .value()
            .login->password,
        password);
  }
}

TEST(SourceProfile, RefusesWhatIsUnsafeAndRepeatsNoValue) {
  for (const char* text : {"security.protocl=SSL\nssl.key.password=secret",
                           "security.protocol=secret", "bootstrap.servers=u:secret@host:1",
                           "security.protocol=SSL\nenable.ssl.certificate.verification=false",
                           "security.protocol=SSL\nssl.endpoint.identification.algorithm=none",
                           "security.protocol=SSL\nssl.key.pem=secret",
                           "security.protocol=SASL_SSL\nsasl.mechanism=secret", "a=secret\\u12",
                           ("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config=M "
                            "username=u password=\"secret")}) {
    const auto profile = profile_of(text);
    ASSERT_FALSE(profile.ok()) << text;
    EXPECT_EQ(profile.error().text.find("secret"), std::string::npos);
  }
}

TEST(ScramClient, ProvesItsPasswordAndChecksTheServer) {
  for (const auto hash : {security::Hash::kSha256, security::Hash::kSha512}) {
    security::ScramClient client(hash, "a,b=c", "nonce");
    auto server = security::ScramServer::begin(client.first()).value();
    EXPECT_EQ(server.user(), "a,b=c");
    const std::string challenge =
        server.challenge(security::ScramCredential::of_password(hash, "right"), "more");
    EXPECT_FALSE(client.finish("").ok());
    EXPECT_FALSE(client.prove("r=other,s=YQ==,i=4096", "right").ok());
    EXPECT_FALSE(client.prove("r=nonce1,s=YQ==,i=1", "right").ok());
    EXPECT_FALSE(server.finish(client.prove(challenge, "wrong").value()).ok());
    EXPECT_TRUE(
        client.finish(server.finish(client.prove(challenge, "right").value()).value()).ok());
    EXPECT_FALSE(client.finish("v=YQ==").ok());
  }
}

}  // namespace

}  // namespace strandlog::wire

// The rates that quotas allow, in virtual time.
#include "broker/security/quotas.h"

#include <gtest/gtest.h>

#include "tests/broker/sent_transport.h"

namespace strandlog::broker {
namespace {

class QuotasTest : public testing::Test {
 protected:
  static constexpr uint64_t kRate = 1'000'000;
  static constexpr uint64_t kRequestBytes = 100'000;

  QuotasTest() { catalog_.apply(Index{1}, wire::ChangeAccess{.quotas = {{"", kRate, kRate}}}); }

  /// Every link asks each millisecond, always in the same order. Returns the bytes of each.
  std::vector<uint64_t> flood(const std::string& user, Traffic traffic, size_t links, int seconds) {
    const Principal principal = Principal::served(user, "::1");
    std::vector<uint64_t> bytes(links);
    for (int ms = 0; ms < 1000 * seconds; ++ms, turn_.now = turn_.now.plus_ms(1)) {
      for (size_t link = 0; link < links; ++link) {
        if (!quotas_.admit(principal, traffic, LinkId{link + 1})) continue;
        quotas_.charge(principal, traffic, kRequestBytes);
        bytes[link] += kRequestBytes;
      }
    }
    return bytes;
  }

  BrokerConfig config_;
  Turn turn_{1000};
  Catalog catalog_;
  SentTransport transport_;
  Metrics metrics_;
  Quotas quotas_{config_, turn_, catalog_, transport_, metrics_};
};

TEST_F(QuotasTest, AUserGetsItsRateAfterABurst) {
  for (const Traffic traffic : {Traffic::kProduce, Traffic::kFetch}) {
    EXPECT_LE(flood("alice", traffic, 1, 1)[0], 3 * kRate + kRequestBytes);
    const uint64_t bytes = flood("alice", traffic, 1, 10)[0];
    EXPECT_GE(bytes, 10 * kRate - kRequestBytes);
    EXPECT_LE(bytes, 10 * kRate + kRequestBytes);
    EXPECT_GT(quotas_.throttle_ms(Principal::served("alice", "::1"), traffic), 0U);
    EXPECT_EQ(quotas_.throttle_ms(Principal::served("bob", "::1"), traffic), 0U);
  }
}

TEST_F(QuotasTest, TheLinksOfAUserShareItsRateAndNoneStarves) {
  flood("alice", Traffic::kProduce, 6, 3);
  uint64_t total = 0;
  for (const uint64_t bytes : flood("alice", Traffic::kProduce, 6, 30)) {
    EXPECT_GE(bytes, 30 * kRate / 6 / 4);
    total += bytes;
  }
  EXPECT_GE(total, 29 * kRate);
  EXPECT_LE(total, 31 * kRate);
}

// An identity provider or a certificate can name users that the catalog does not have.
TEST_F(QuotasTest, UsersOutsideTheCatalogKeepTheirDebtAndConnections) {
  catalog_.apply(Index{2}, wire::ChangeAccess{.quotas = {{.user = "", .connections = 1}}});
  const Principal indebted = Principal::served("indebted", "::1", true);
  const Principal connected = Principal::served("connected", "::1", true);
  const Principal linked = Principal::served("linked", "::1", true);
  quotas_.charge(indebted, Traffic::kProduce, 100 * kRate);
  const auto slot = quotas_.open_connection(connected);
  ASSERT_TRUE(slot.ok() && quotas_.use_link(linked, LinkId{1}).ok());
  for (int i = 0; i < 5000; ++i, turn_.now = turn_.now.plus_ms(1))
    quotas_.charge(Principal::served(std::to_string(i), "::1", true), Traffic::kProduce, 1);
  EXPECT_FALSE(quotas_.admit(indebted, Traffic::kProduce, LinkId{2}));
  EXPECT_FALSE(quotas_.open_connection(connected).ok());
  EXPECT_FALSE(quotas_.use_link(linked, LinkId{3}).ok());
  EXPECT_LT(quotas_.tracked_users(), 4000U);
}

}  // namespace
}  // namespace strandlog::broker

#include "broker/controller/store_claims.h"

#include "broker/replication/peers.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kLateMs = 2000;   // a round trip takes less, except over very slow links
constexpr int64_t kSilentMs = 500;  // five heartbeats, and time for a new link
constexpr int64_t kSpeaksStillMs = 10'000;
}  // namespace

// A message from a replaced disk may arrive minutes late. A broken link does not mean that a disk
// is gone, so a second store must wait until the first has been silent for a while.
bool StoreClaims::accept(const wire::RegisterReport& report, Time said_after) {
  const StoreId& store = report.address.store;
  if (said_after < turn_.now.plus_ms(-kLateMs) || catalog_.is_barred(store)) return false;
  if (claims_.size() >= Peers::kMostPeers) claims_.clear();
  const Claim latest{store, turn_.now, report.address.client_address};
  Claim& claim = claims_.try_emplace(report.address.broker, latest).first->second;
  if (claim.store != store && turn_.now < claim.heard.plus_ms(kSilentMs)) return false;
  claim = latest;
  return true;
}

bool StoreClaims::has_another_store(const wire::CatalogReplica& replica) const {
  auto claim = claims_.find(replica.broker);
  return claim != claims_.end() && claim->second.store != replica.store &&
         turn_.now < claim->second.heard.plus_ms(kSpeaksStillMs);
}

const std::string* StoreClaims::address_of(BrokerId broker) const {
  const auto claim = claims_.find(broker);
  const bool speaks =
      claim != claims_.end() && turn_.now < claim->second.heard.plus_ms(kSpeaksStillMs);
  return speaks ? &claim->second.client_address : nullptr;
}

}  // namespace strandlog::broker

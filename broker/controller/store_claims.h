// StoreClaims: which data directory currently speaks for each broker ID.
#pragma once

#include <map>
#include <string>

#include "broker/catalog/catalog.h"
#include "broker/common/turn.h"

namespace strandlog::broker {

/// Every broker tracks this, because a forced recovery needs it while there is no controller.
class StoreClaims {
 public:
  StoreClaims(const Turn& turn, const Catalog& catalog) : turn_(turn), catalog_(catalog) {}

  /// Records a registration that was sent after `said_after` on this broker's clock. Returns false
  /// if the registration does not count: it may be old, its store is barred, or another store spoke
  /// for the same ID a moment ago.
  bool accept(const wire::RegisterReport& report, Time said_after);
  /// Another store than the replica's has recently spoken for the replica's broker.
  bool has_another_store(const wire::CatalogReplica& replica) const;
  /// The client address of the process that has recently spoken for the ID; otherwise null.
  const std::string* address_of(BrokerId broker) const;

 private:
  struct Claim {
    StoreId store;
    Time heard;
    std::string client_address;
  };

  const Turn& turn_;
  const Catalog& catalog_;
  std::map<BrokerId, Claim> claims_;
};

}  // namespace strandlog::broker

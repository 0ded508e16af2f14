// CatalogServer: sends committed catalog entries to brokers that fetch them.
#pragma once

#include <map>

#include "broker/cluster/catalog_follower.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "store/store.h"

namespace strandlog::broker {

/// Any broker with a replica of the catalog serves, whether it leads or not.
class CatalogServer {
 public:
  CatalogServer(const Turn& turn, store::Store& store, Replicas& replicas, Peers& peers,
                const CatalogFollower& follower)
      : turn_(turn), store_(store), replicas_(replicas), peers_(peers), follower_(follower) {}

  void on_fetch(BrokerId from, const wire::CatalogFetch& fetch);
  void on_read(const store::ReadDone& event);

 private:
  struct Serving {
    BrokerId to;
    Index after;
    Index commit;
  };
  struct Served {
    Index after;
    Time again;  ///< the same entries are not sent again before this time
  };
  void serve(const Serving& serving, const store::ReadResult& result);

  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  const CatalogFollower& follower_;
  std::map<uint64_t, Serving> serving_;  ///< by the ticket of the disk read
  std::map<BrokerId, Served> served_;
};

}  // namespace strandlog::broker

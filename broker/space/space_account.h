// SpaceAccount: this broker's disk space, and the reservations on it (ADR 54).
#pragma once

#include <set>
#include <vector>

#include "base/metrics.h"
#include "broker/common/sweep.h"
#include "broker/common/turn.h"
#include "broker/space/room.h"

namespace strandlog::broker {

/// Reservations travel in the brokers' heartbeats, and are stored nowhere:
/// 1. A leader lists a claim for each replica that its work will write to.
/// 2. The broker of that replica grants the claim if it fits beside those granted before, and lists
///    its verdict. It decides again on a refused claim for as long as that is listed.
/// 3. The leader starts the work once it has seen the grant (reservation_of()).
/// 4. The reservation ends when no reachable broker lists the claim any more.
///
/// Producers do not wait for reserved space. The work checks again before it writes.
class SpaceAccount {
 public:
  SpaceAccount(const BrokerConfig& config, const Self& self, const Turn& turn, store::Store& store,
               Replicas& replicas, Peers& peers, const Catalog& catalog, PeerHealth& health,
               Metrics& metrics)
      : config_(config),
        self_(self),
        turn_(turn),
        store_(store),
        replicas_(replicas),
        peers_(peers),
        catalog_(catalog),
        health_(health),
        metrics_(metrics) {}

  BrokerId broker() const { return self_.address.broker; }
  /// Replaces this broker's claims for compaction. Those for copies follow from the catalog.
  void claim_for_compaction(std::vector<wire::SpaceClaim> claims);
  /// What this broker's indexes of keys are going to write. It needs no grant from another broker.
  void reserve_for_indexes(uint64_t bytes) { for_indexes_ = bytes; }
  /// The most that they can reserve.
  uint64_t room_for_indexes() const { return room_for_indexes_; }
  /// Brings this broker's report in PeerHealth up to date, if that is due. Call it in every turn.
  void update();

 private:
  /// A replica, and whether the claim is for compaction.
  using Key = std::pair<Uid, bool>;

  void count_padding();
  std::vector<wire::SpaceClaim> own_claims();
  /// Those that are granted already come first.
  std::vector<wire::SpaceClaim> received_claims(const std::vector<wire::SpaceClaim>& own) const;
  void decide(wire::SpaceClaim& claim, wire::SpaceReport& report);

  const BrokerConfig& config_;
  const Self& self_;
  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  const Catalog& catalog_;
  PeerHealth& health_;
  Metrics& metrics_;

  std::vector<wire::SpaceClaim> compaction_claims_;
  std::set<Key> granted_;
  RoundNumber counted_in_;
  uint64_t used_ = 0;
  uint64_t for_indexes_ = 0, room_for_indexes_ = 0;
  uint64_t seen_claims_ = 0;  ///< PeerHealth::claims_version()
  Time next_update_, next_count_;
  Sweep<Uid> padding_sweep_;
  uint64_t counted_padding_ = 0;  ///< in the running pass
};

}  // namespace strandlog::broker

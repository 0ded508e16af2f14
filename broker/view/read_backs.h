// ReadBacks: which replicas the brokers want read from their disks, and how far each has been read.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "base/env.h"
#include "wire/peer_messages.h"

namespace strandlog::broker {

/// A copy is deleted only after those that remain have been read. Heartbeats carry the requests and
/// the results, and nothing stores them: after a restart, the reading starts again.
class ReadBacks {
 public:
  /// With this many remaining replicas, none has to be read.
  static constexpr size_t kEnoughReplicas = 3;
  /// Of one broker's requests. Further ones wait until some have ended.
  static constexpr size_t kMaxWanted = 512;

  void observe(BrokerId broker, std::optional<wire::ReadBackReport> report);
  /// Ends the own requests that were not repeated, and forgets the reports of silent brokers.
  void update(Time now);

  /// Asks for the replica to be read, for the next few seconds. Returns how far that has come;
  /// nothing if its broker has not begun.
  std::optional<wire::ReadBack> ask(const wire::CatalogReplica& replica);
  bool is_asked(Uid replica) const { return asked_until_.contains(replica); }

  // ---- for the reader on this broker
  /// By any broker, including this one. Most are other brokers' replicas.
  std::set<Uid> wanted() const;
  void set_own_results(std::map<Uid, wire::ReadBack> results) { own_ = std::move(results); }
  /// Nothing if it would be empty.
  std::optional<wire::ReadBackReport> own_report() const;

 private:
  struct Heard {
    wire::ReadBackReport report;
    Time at;
  };

  Time now_;
  std::map<Uid, Time> asked_until_;
  std::map<Uid, wire::ReadBack> own_;
  std::map<BrokerId, Heard> heard_;
};

}  // namespace strandlog::broker

// SessionHistory: which stores this process has had sessions with, and which outlived which.
#pragma once

#include <map>
#include <vector>

#include "wire/peer_messages.h"

namespace strandlog::broker {

/// A disk can be rolled back only between two processes, and each session begins with a comparison
/// of histories. So a process is known to lack nothing that it committed with another store if it
/// has met that store itself, and has run ever since. A third broker confirms that as a witness.
/// None of this is stored: after a restart, neither side can vouch for the time before it.
class SessionHistory {
 public:
  /// Takes a message from a member, in a confirmed session.
  void observe(const wire::PeerMessage& message, Time now);
  /// As a witness: the stores that fell silent while this broker knew the process that runs
  /// `broker` now. At most the 16 that did so last.
  std::vector<StoreId> outlived_by(BrokerId broker) const;

  /// That store has compared its memory of this one with this process.
  bool has_met(const StoreId& store) const { return sessions_.contains(store); }
  /// A broker that saw this process outlive the store; 0 if there is none.
  BrokerId witness_for(const StoreId& store) const;

 private:
  /// The times are on this broker's clock.
  struct Session {
    BrokerId broker;
    BootId boot;
    Time since;     ///< that process had started by then
    Time alive_at;  ///< it received a message that was sent then
    BrokerId witness;
  };

  std::map<StoreId, Session> sessions_;
  std::map<BrokerId, StoreId> current_;
};

}  // namespace strandlog::broker

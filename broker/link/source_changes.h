// SourceChanges: when a link has last seen each topic and group change at its source.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

class SourceChanges {
 public:
  void note(const SyncRound& round);
  /// Why the subjects for which `matters` holds have not been quiet after `since`, if they have
  /// not.
  std::optional<std::string> since(Time since,
                                   const std::function<bool(const LinkSubject&)>& matters) const;

 private:
  struct Seen {
    uint64_t digest = 0;
    Time at;
    bool has_changed = false;  ///< otherwise it was first seen then
  };

  std::map<LinkSubject, Seen> seen_;
};

}  // namespace strandlog::broker

// What a thorough round means for the promotion of a link, or of some of its topics and groups.
#pragma once

#include "broker/link/source_changes.h"

namespace strandlog::broker {

struct Promotion {
  wire::LinkStatus status;
  bool is_whole = false;  ///< it ends the link
  bool is_ready = false;  ///< otherwise `status` has the reasons as its `waits`
  /// They make this cluster the owner. A whole promotion must then change the link's state.
  std::vector<wire::ChangeConfigs> changes = {};
};

/// kNotFound if a pattern of the request matches nothing.
Result<Promotion> plan_promotion(const SyncRound& round, const wire::LinkRequest& request,
                                 const SourceChanges& changes);

}  // namespace strandlog::broker

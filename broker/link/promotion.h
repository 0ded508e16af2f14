// What a thorough round means for the promotion of a link, or of some of its topics and groups.
#pragma once

#include "broker/link/source_changes.h"

namespace strandlog::broker {

struct Promotion {
  wire::LinkStatus status;
  /// It makes this cluster the owner. Nothing: `status` has the reasons as its `waits`.
  std::optional<wire::ChangeLink::Transition> transition = {};
};

/// The topics that the link copies and the patterns match. kNotFound if a pattern matches neither
/// one of those nor a promoted one.
Result<std::set<std::string>> match_copied_topics(const Catalog& catalog, const LinkRow& link,
                                                  const std::vector<std::string>& patterns);

/// Each is `like`, with its own ID and the ends of its reports.
std::map<std::string, PromotedTopic> promoted_topics(const Catalog& catalog,
                                                     const std::vector<wire::CopyReport>& reports,
                                                     PromotedTopic like);

/// kNotFound if a pattern of the request matches nothing.
Result<Promotion> plan_promotion(const SyncRound& round, const wire::LinkRequest& request,
                                 const SourceChanges& changes);

}  // namespace strandlog::broker

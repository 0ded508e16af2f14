// LinkTables: the state machine of links. docs/design/links.md draws its transitions. Pure.
#pragma once

#include <algorithm>

#include "wire/link/state.h"

namespace strandlog::broker {

using wire::Claim;
using wire::Claims;
using wire::LinkFindings;
using wire::LinkProgress;
using wire::LinkRow;
using wire::MovedGroup;
using wire::PromotedTopic;
using wire::SourceClaims;
namespace transition = wire::transition;

using ClaimsOfKind = Claims SourceClaims::*;
constexpr ClaimsOfKind kClaimKinds[] = {&SourceClaims::acls, &SourceClaims::users,
                                        &SourceClaims::quotas};

/// Of a group's position at a link's source: one hash for each topic.
using GroupDigest = std::set<uint64_t>;
/// The loss of a topic or of expired offsets is no progress.
inline bool has_advanced(const GroupDigest& earlier, const GroupDigest& now) {
  return !std::ranges::includes(earlier, now);
}

/// The names of links, and the IDs of sources, whose stored rows are out of date.
struct LinkChanges {
  std::set<std::string> links, sources;
};

struct LinkTables {
  static constexpr size_t kMaxLinks = 20;
  static constexpr size_t kMaxSources = 100;
  /// Of each list in a row. The codec reads at most 65536.
  static constexpr size_t kMaxItems = 65'000;

  /// kStale if the link is no longer what the change expects. kConflict or kTooLarge if no retry
  /// can help.
  Result<void> check(const wire::ChangeLink& change) const;
  /// Requires that check() accepts it.
  void apply(const wire::ChangeLink& change, LinkChanges& changed);
  LinkChanges everything() const;
  /// The commands that make these tables from empty ones.
  std::vector<wire::ChangeLink> commands() const;

  /// These two are empty for an unknown name, and valid until the tables change.
  const LinkProgress& progress_of(const std::string& link) const;
  const SourceClaims& claims_of(const std::string& cluster) const;
  bool operator==(const LinkTables&) const = default;

  std::map<std::string, LinkRow> rows = {};           ///< by name
  std::map<std::string, LinkProgress> progress = {};  ///< of each of those
  std::map<std::string, SourceClaims> claims = {};    ///< by cluster; none is empty
  std::string malformed = {};  ///< what could not be read of the rows of level 23, for people
};

/// The commands that turn `present` into `wanted`, which are of one cluster.
std::vector<wire::ChangeLink> plan_claims(const SourceClaims& wanted, const SourceClaims& present);

}  // namespace strandlog::broker

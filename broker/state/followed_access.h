// What makes the ACLs, users and quotas that a link owns equal to those in a StateImage. Pure.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

/// Nobody has a right in between that both states deny. An effect's text heads a list of names.
void follow_access(const StateMove& move, StateChanges& changes);

/// For a new link that reverses an earlier one, whose claims the image has. The new link claims
/// what that one has copied, and the ACLs that both clusters have, so that revocations come back.
std::vector<wire::ChangeLink> plan_reversed_claims(const StateImage& image, const Catalog& catalog,
                                                   const LinkRow& link);
/// The copied grants that the source can no longer revoke once topics and groups have these owners.
std::set<std::string> kept_grants(const Catalog& catalog, const LinkRow& link, LinkOwners owners);

}  // namespace strandlog::broker

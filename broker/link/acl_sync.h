// Copies a source's ACLs, and lists what else about its users stays behind.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// It removes only ACLs that the link has created. It adds none if a denial cannot be copied.
Async<> follow_acls(SyncRound& round);
/// For a reversal: the ACLs that both clusters have count as the link's, so revocations arrive.
Async<> claim_common_acls(SyncRound& round);
/// Adds to the round's `doubts` if the source may hide groups from the link's user.
Async<> note_hidden_groups(SyncRound& round);
/// As far as the source lets the link's user see them.
Async<> note_users_and_quotas(SyncRound& round);

}  // namespace strandlog::broker

// Users, ACLs and quotas in a StateImage.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

void capture_access(const StateSource& source, StateImage& image);
void restore_access(const StateMove& move, StateChanges& changes);
void recover_access(const StateMove& move, StateChanges& changes);

/// The commands that give `to` what only `from` has. Nobody has more rights in between.
std::vector<wire::ChangeAccess> plan_added_access(const AccessTables& from, const AccessTables& to);
/// The commands that make `to` equal to `from`. Nobody has a right in between that both deny.
std::vector<wire::ChangeAccess> plan_equal_access(const AccessTables& from, AccessTables to);

}  // namespace strandlog::broker

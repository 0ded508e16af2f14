// The controller's checks of a change to users, ACLs or quotas.
#pragma once

#include "base/security/key_file.h"
#include "broker/catalog/access_tables.h"
#include "broker/catalog/catalog.h"

namespace strandlog::broker {

constexpr size_t kMaxUsers = 10'000;
constexpr size_t kMaxAcls = 20'000;

/// `keys` is the broker's key file. A change that the tables already show passes, so a client may
/// repeat a request.
Result<void> check_access_change(const AccessTables& tables, const security::KeyFile& keys,
                                 const wire::ChangeAccess& change);

}  // namespace strandlog::broker

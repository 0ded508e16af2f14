// Claims keep two clusters that were started from the same disks from sharing an archive.
//
//   1. The controller commits the next number with a random token.
//   2. It creates the owner object of that number, with the token as its content.
//   3. A clone's token differs, so only one of them succeeds. The other starts a new archive.
//
// Without conditional writes, the later of two simultaneous claims replaces the earlier. So the
// controller reads its claim again before it publishes a restore point, and expires only after
// that.
#pragma once

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

/// Takes steps 2 and 3 for the catalog's claim. kStale if it has started a new archive. kConflict
/// if the location lacks the earlier claims.
Async<> confirm_claim(BackupContext& context);
/// Takes all steps. Requires that the previous claim is confirmed.
Async<> renew_claim(BackupContext& context);
/// Commits a new archive ID. It first pins what tiered topics have in the old archive.
/// `is_forced`: it continues if that fails.
Async<> start_archive(BackupContext& context, bool is_forced = false);
/// For any broker: kConflict unless its archive.url leads to the controller's claim.
Async<> check_owner(BackupContext& context);

}  // namespace strandlog::broker

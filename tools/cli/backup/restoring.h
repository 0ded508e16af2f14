// What `cluster init`, `dev up` and `backup restore-topic` share to restore a backup.
#pragma once

#include "strandlog/admin.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// Adds --at and --archive.
OptionTable with_point_options(OptionTable options);
/// Adds those and --offset-jump.
OptionTable with_restore_options(OptionTable options);
/// Adds --url and the settings for S3.
OptionTable with_bucket_options(OptionTable options);
/// Adds the options of a restore and --from-backup.
OptionTable with_from_backup_options(OptionTable options);

/// Reads them, and the URL from the option `url_option`.
Result<client::RestoreSpec> restore_spec_of(const Invocation& invocation,
                                            const std::string& url_option);
/// Nothing without --from-backup.
Result<std::optional<client::RestoreSpec>> from_backup_of(const Invocation& invocation);

/// Begins the restore or joins it, and shows its progress until it ends or keeps failing.
Result<client::BackupDescription::Restore> restore_backup(const Invocation& invocation,
                                                          client::Admin& admin,
                                                          const client::RestoreSpec& spec);

std::string progress_text(const client::BackupDescription::Restore& restore);

}  // namespace strandlog::tools

// What any broker does for the plan of a forced recovery, and for the controller's StateRecovery.
#pragma once

#include "broker/backup/log_preview.h"

namespace strandlog::broker {

/// Of an entry up to the log's last one. For a trimmed one, that of the log start.
Term term_in(const store::ReplicaState& log, Index index);
/// Whether the log has this committed entry, or had it before a trim. A recovered log has other
/// terms from its loss marker on, so the answer stays the same until its next trim.
bool has_entry_of(const store::ReplicaState& log, const LogEnd& entry);

/// BackupStepRequest::Step::kSurvey.
void survey_replica(const BackupContext& context, wire::BackupItem& item);
/// Step::kReadGroups. A replica that does not lead keeps its `preview` for the next page.
Async<> read_groups(BackupContext& context, CoordinatorLogs& logs, bool must_lead,
                    std::shared_ptr<const GroupsPreview>& preview, wire::BackupItem& item);
/// Step::kWriteGroups. It ends when the changes are applied.
Async<> write_groups(BackupContext& context, CoordinatorLogs& logs, wire::BackupItem& item);

}  // namespace strandlog::broker

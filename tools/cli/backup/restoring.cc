#include "tools/cli/backup/restoring.h"

#include "store/archive/layout.h"
#include "store/archive/s3_options.h"
#include "tools/cli/backup/state_plan.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

using SteadyClock = std::chrono::steady_clock;
constexpr std::chrono::milliseconds kRestorePoll{100};
constexpr std::chrono::seconds kProgressEvery{1}, kStuckAfter{5}, kUnreachableAfter{60};
constexpr const char* kRestoreGoesOn =
    "\n  the cluster keeps trying: repeat this command to wait, delete the topic to go on without "
    "it, or run `strandlog backup cancel-restore`";

// A restore that has begun has no plan any more, and Admin::begin_restore() reports other errors.
void show_plan(const Invocation& invocation, client::Admin& admin,
               const client::RestoreSpec& spec) {
  const auto plan = lift(admin.plan_restore(spec));
  const std::string text = plan.ok() ? effects_text(*plan) : "";
  if (!text.empty())
    invocation.note("the restore does not carry everything exactly:\n" +
                    text.substr(0, text.size() - 1));
}

// A new cluster takes a moment to elect a controller.
Result<void> begin_restore(client::Admin& admin, const client::RestoreSpec& spec) {
  for (const auto start = SteadyClock::now();; sleep_or_interrupt(kRestorePoll)) {
    const auto begun = lift(admin.begin_restore(spec));
    if (begun.ok()) return {};
    const bool may_pass =
        is_retriable(begun.error().code) && SteadyClock::now() - start < kUnreachableAfter;
    if (!may_pass || !spec.topic.empty() || interrupted()) return begun.error();
  }
}

}  // namespace

OptionTable with_point_options(OptionTable options) {
  options.push_back({.name = "at",
                     .unit = "TIME",
                     .help = "use the newest restore point that is not after this time, such as "
                             "2026-05-04T10:00:00Z or -2h"});
  options.push_back({.name = "archive",
                     .unit = "ID",
                     .help = "which archive, if several clusters have written to the URL"});
  return options;
}

OptionTable with_restore_options(OptionTable options) {
  options.push_back({.name = "offset-jump",
                     .type = OptionType::kBool,
                     .fallback = "true",
                     .help = "with false, new records follow the restored ones directly, and so "
                             "get offsets that lost records had"});
  return with_point_options(std::move(options));
}

OptionTable with_bucket_options(OptionTable options) {
  options.insert(
      options.begin(),
      {.name = "url", .unit = "URL", .help = "an archive.url (default: the cluster's own)"});
  for (const Option& option : store::s3_options()) options.push_back(option);
  return options;
}

OptionTable with_from_backup_options(OptionTable options) {
  options.push_back({.name = "from-backup",
                     .unit = "URL",
                     .help = "restore the new cluster from this archive.url, and wait for that"});
  return with_restore_options(std::move(options));
}

Result<client::RestoreSpec> restore_spec_of(const Invocation& invocation,
                                            const std::string& url_option) {
  const OptionValues& values = invocation.values;
  client::RestoreSpec spec;

  if (values.has("archive")) spec.archive = values.text("archive");
  if (values.has(url_option)) {
    spec.url = values.text(url_option);
    TRY(store::points_url(spec.url, spec.archive));
  }
  if (values.has("at")) {
    ASSIGN(spec.at_ms, parse_moment(values.text("at"), wall_now_ms()));
  }
  return spec;
}

Result<std::optional<client::RestoreSpec>> from_backup_of(const Invocation& invocation) {
  ASSIGN(client::RestoreSpec spec, restore_spec_of(invocation, "from-backup"));
  spec.skips_jump = !invocation.values.flag("offset-jump");
  if (!spec.url.empty()) return {std::move(spec)};
  if (invocation.values.has("at") || invocation.values.has("archive"))
    return Error{Code::kInvalidArgument, "--at and --archive need --from-backup"};
  return {std::nullopt};
}

std::string progress_text(const client::BackupDescription::Restore& restore) {
  if (restore.partitions == 0) return "restoring topics, settings and offsets";
  return "restored " + std::to_string(restore.partitions_done) + " of " +
         counted(restore.partitions, "partition") + ", " + human_bytes(restore.bytes_done) +
         " of about " + human_bytes(restore.bytes);
}

Result<client::BackupDescription::Restore> restore_backup(const Invocation& invocation,
                                                          client::Admin& admin,
                                                          const client::RestoreSpec& spec) {
  show_plan(invocation, admin, spec);
  TRY(begin_restore(admin, spec));
  std::string shown;
  for (auto well_at = SteadyClock::now(), shown_at = well_at - kProgressEvery; !interrupted();
       sleep_or_interrupt(kRestorePoll)) {
    const auto backups = admin.describe_backups();
    const auto now = SteadyClock::now();
    if (backups.ok() && !backups->restore) continue;  // from a deposed controller
    if (const auto error = backups.ok() ? backups->restore->error : backups.error()) {
      if (now - well_at > (is_retriable(base_code(error->code)) ? kUnreachableAfter : kStuckAfter))
        return Error{base_code(error->code), error->text + kRestoreGoesOn};
      continue;
    }
    well_at = now;
    const client::BackupDescription::Restore& restore = *backups->restore;
    if (restore.state == "cancelled") return Error{Code::kConflict, "the restore was cancelled"};
    if (restore.state == "done") {
      for (const std::string& what : restore.omitted) print_warning("not restored: " + what);
      for (const std::string& what : restore.warnings) print_warning(what);
      invocation.note("restored the state of " + rfc3339(restore.point.time_ms));
      return restore;
    }
    if (now - shown_at < kProgressEvery || progress_text(restore) == shown) continue;
    shown_at = now;
    invocation.note(shown = progress_text(restore));
  }
  return Error{Code::kInterrupted, "the restore continues"};
}

}  // namespace strandlog::tools

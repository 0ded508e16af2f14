#include "tools/cli/backup/recovering.h"

#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {

Result<client::ArchiveRecovery> ArchivedRecords::ask(const client::StrandedPartition& partition,
                                                     bool dry_run) {
  if (partition.topic == "__groups" ? !starts_over(partition)
                                    : !is_used_ || partition.topic == "__catalog")
    return client::ArchiveRecovery{};
  return lift(admin_.recover_from_archive(partition.topic, partition.partition, dry_run));
}

std::optional<int64_t> ArchivedRecords::end_of(const client::StrandedPartition& partition) {
  if (has_failed_) return std::nullopt;
  const auto recovery = ask(partition, true);
  if (recovery.ok()) return recovery->end;
  has_failed_ = true;
  print_warning("cannot tell what a backup has: " + recovery.error().text);
  return std::nullopt;
}

Result<ArchivedRecords::Progress> ArchivedRecords::take(
    const client::StrandedPartition& partition) {
  const client::TopicPartition where{partition.topic, partition.partition};
  if (const auto found = finished_.find(where); found != finished_.end()) return found->second;
  const auto recovery = ask(partition, false);
  if (!recovery.ok()) {
    if (recovery.error().code == Code::kDenied) return recovery.error();

    // Each retry reads again, which must not pass for progress.
    return failed_[where] = {
               true,
               "cannot take its records from the archive (--without-archive gives them up): " +
                   recovery.error().text};
  }
  if (!recovery->is_running)
    return finished_[where] = {recovery->end > 0 || recovery->recovered_end > 0 ||
                               starts_over(partition)};
  if (failed_.contains(where) && recovery->recovered_end == reached_[where]) return failed_[where];
  reached_[where] = recovery->recovered_end;
  return Progress{true,
                  "reading the archive, at offset " + std::to_string(recovery->recovered_end)};
}

std::optional<client::StatePlan> ArchivedRecords::plan() {
  if (has_failed_) return std::nullopt;
  auto planned = lift(admin_.plan_recovery(use_));
  has_point_ = planned.ok() && planned->point;
  if (planned.ok()) return std::move(*planned);
  print_warning(planned.error().code == Code::kUnsupported
                    ? "below feature level 19, configs, ACLs and offsets come only from the "
                      "surviving replicas, so old ones can return"
                    : "cannot tell what happens to configs, ACLs and offsets: " +
                          planned.error().text);
  return std::nullopt;
}

Result<Step> ArchivedRecords::take_state() {
  ASSIGN(const client::RecoveryProgress progress, lift(admin_.follow_recovery(use())));
  for (const std::string& what : progress.omitted) {
    if (omitted_.insert(what).second) print_warning("not recovered: " + what);
  }
  if (!progress.is_running) return Step{true};
  return Step{false, "recovering configs and offsets" +
                         (progress.error ? ": " + progress.error->text : "")};
}

void ArchivedRecords::request_restore_point() {
  constexpr std::chrono::seconds kPatience{15};
  if (!has_point_ &&
      std::ranges::none_of(finished_, [](const auto& one) { return one.second.has_records; }))
    return;
  uint64_t wanted = 0;
  for (const auto deadline = std::chrono::steady_clock::now() + kPatience;
       std::chrono::steady_clock::now() < deadline && !interrupted();
       sleep_or_interrupt(std::chrono::milliseconds(100))) {
    const auto backups = admin_.create_restore_point(wanted);
    if (!backups.ok()) continue;
    if (backups->is_created()) return;
    wanted = backups->wanted;
  }
  print_warning("no restore point has the recovered partitions yet: see `strandlog backup status`");
}

}  // namespace strandlog::tools

#include "tools/cli/backup/recovering.h"

namespace strandlog::tools {

std::optional<int64_t> ArchivedRecords::end_of(const client::StrandedPartition& partition) {
  if (has_failed_) return std::nullopt;
  if (partition.topic == "__groups" ? !starts_over(partition)
                                    : !is_used_ || partition.topic == "__catalog")
    return 0;
  const auto recovery =
      lift(admin_.recover_from_archive(partition.topic, partition.partition, true));
  if (recovery.ok()) return recovery->end;
  has_failed_ = true;
  print_warning("cannot tell what a backup has: " + recovery.error().text);
  return std::nullopt;
}

std::optional<client::StatePlan> ArchivedRecords::plan() {
  if (has_failed_) return std::nullopt;
  auto planned = lift(admin_.plan_recovery(use_));
  if (planned.ok()) return std::move(*planned);
  print_warning(planned.error().code == Code::kUnsupported
                    ? "below feature level 19, configs, ACLs and offsets come only from the "
                      "surviving replicas, so old ones can return"
                    : "cannot tell what happens to configs, ACLs and offsets: " +
                          planned.error().text);
  return std::nullopt;
}

}  // namespace strandlog::tools

// What lies below an archive.url, and how an archive that nobody needs is deleted. All calls block.
#pragma once

#include <set>

#include "store/archive/restore_point.h"

namespace strandlog::store {

struct ArchiveSummary {
  Archive archive;
  bool has_claims = false;  ///< otherwise only its cluster's pins lie here
  bool is_fenced = false;   ///< it is adopted, or its deletion was interrupted
  size_t points = 0;
  std::optional<PointName> newest = {};
  // From that one, if it can be read:
  std::string cluster = {}, origin = {};
  std::vector<std::string> topics = {};
  std::set<std::string> pinned_by = {};  ///< other clusters' archive IDs
  std::vector<std::string> pins = {};    ///< those that its cluster holds
};

/// By ID.
Result<std::map<std::string, ArchiveSummary>> list_archives(Bucket& bucket,
                                                            const std::string& root);
/// Sets `newest`, and what that tells.
void describe_newest(Bucket& bucket, const PointName& name, ArchiveSummary& summary);

/// kConflict unless the archive has gone on at `root`, and its newest restore point there needs
/// nothing of the former copy. It downloads all that this point needs.
Result<void> check_moved(Bucket& bucket, const Archive& former, const std::string& root);

/// Deletes the archive and its cluster's pins, and returns the number of objects. kConflict if
/// another cluster has pins in it. It can be repeated after an interruption.
Result<uint64_t> retire_archive(Bucket& bucket, const ArchiveSummary& summary, bool dry_run,
                                const std::function<Result<void>(uint64_t)>& on_progress);

}  // namespace strandlog::store

// ArchiveVerifier: downloads and checks all that restore points need.
#pragma once

#include <set>

#include "store/archive/restore_point.h"

namespace strandlog::store {

/// Blocks. It downloads an object once, however many restore points need it.
class ArchiveVerifier {
 public:
  struct Totals {
    uint64_t objects = 0, bytes = 0;
    std::set<std::string> problems = {};  ///< each names a missing or corrupt object
  };

  /// It calls `on_progress` after each object.
  explicit ArchiveVerifier(Bucket& bucket, std::function<void(const Totals&)> on_progress = {})
      : bucket_(bucket), on_progress_(std::move(on_progress)) {}

  /// False if it cannot be restored. kNotFound if it has expired, and other errors if the bucket
  /// does not respond. Requires that the restore point existed before the first call.
  Result<bool> verify(const PointName& name);
  /// What is missing or corrupt of a remote log, from that offset on.
  Result<std::vector<std::string>> verify(const RemoteLog& log, Offset from,
                                          const OtherRoots& roots);
  const Totals& totals() const { return totals_; }

 private:
  using Problems = std::vector<std::string>;
  Result<void> verify(const std::string& folder, const PartitionPoint& partition,
                      Problems& problems);
  /// Empty if the object is intact.
  Result<std::string> problem_of(const ObjectRequest& download);

  /// Takes a slice from its whole pack, because the other slices come next.
  Result<ObjectResponse> fetch(const ObjectRequest& download);

  Bucket& bucket_;
  std::function<void(const Totals&)> on_progress_;
  std::map<std::string, std::vector<std::string>> listings_;
  std::map<std::string, std::string> checked_;
  std::map<std::string, std::vector<RemoteNode>> pages_;
  std::set<std::string> intact_pages_;  ///< with all below them
  std::map<std::string, Bytes> packs_;
  uint64_t pack_bytes_ = 0;
  Totals totals_;
};

}  // namespace strandlog::store

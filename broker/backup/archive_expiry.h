// Which restore points and objects of an archive may be deleted. Pure.
#pragma once

#include "store/archive/restore_point.h"

namespace strandlog::broker {

/// The oldest restore point to keep: the last one before the retention period. Nothing if none has
/// expired. Never later than `newest`, which the caller has written. `names` are in listing order.
std::optional<store::PointName> oldest_point_to_keep(const std::vector<store::PointName>& names,
                                                     const store::PointName& newest);

/// An object of a tiered partition is the only copy of its records. It is needed if any of this
/// holds:
/// - It has entries after its log's start in the oldest or the newest restore point.
/// - A remote log of those two points, or a pin, has it in its range.
/// - Its partition is newer than the oldest point.
/// - Its name is not one that brokers write in this archive's logs.
///
/// A log's start only advances, so the oldest point decides for all later ones, also for one whose
/// upload is late. Only a forced recovery moves it back, which the newest one then shows.
class NeededObjects {
 public:
  NeededObjects(store::Archive archive, const store::RestorePoint& oldest,
                const store::RestorePoint& newest, const std::vector<store::RemoteSource>& pins);

  bool contains(const std::string& url) const;

 private:
  void keep(store::RemoteSource range);

  const store::Archive archive_;
  const uint64_t next_creation_;
  /// By folder: the first and the last index with which a needed name can begin.
  std::multimap<std::string, std::pair<Index, Index>> ranges_;
};

}  // namespace strandlog::broker

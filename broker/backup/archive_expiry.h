// Which restore points and objects of an archive may be deleted. Pure.
#pragma once

#include <set>

#include "store/archive/restore_point.h"

namespace strandlog::broker {

/// The oldest restore point to keep: the last one before the retention period. Nothing if none has
/// expired. Never later than `newest`, which the caller has written. `names` are in listing order.
/// With `skips_future`, a time after the newest does not keep a point: the caller checks the ages.
std::optional<store::PointName> oldest_point_to_keep(const std::vector<store::PointName>& names,
                                                     const store::PointName& newest,
                                                     bool skips_future = false);

/// Why restore points stay.
enum class PointExpiry {
  kExpired,
  kWithinRetention,
  kOwnNeedsUnknown,    ///< this cluster's restore points do not list all that it needs of them
  kOwnPointsTooEarly,  ///< one of this cluster's is from before the adoption
};

/// About all points before names[at], which has the steady time `steady_ms` (0: none). The longest
/// retention counts, that of the `newest` or of one that would expire.
PointExpiry judge_points_before(const std::vector<store::PointName>& names, size_t at,
                                int64_t steady_ms, const store::PointName& newest,
                                int64_t newest_steady_ms);

struct AdoptionFacts {
  bool are_own_needs_known = false;
  // By this cluster's steady clock:
  int64_t adopted_ms = 0, oldest_own_ms = 0, newest_own_ms = 0;
};
/// The points of an adopted archive expire together, and age from the adoption on.
PointExpiry judge_adopted_points(const AdoptionFacts& facts,
                                 const std::vector<store::PointName>& names);

/// An object of a tiered partition is the only copy of its records. It is needed if any of this
/// holds:
/// - It has entries after its log's start in the oldest or the newest restore point.
/// - A remote log of those two points, or a pin, has it in its range.
/// - Its partition is newer than the oldest point.
/// - It is a pack from the oldest point's `first_pack` on.
/// - Its name is not one that brokers write in this archive's logs.
///
/// A log's start only advances, so the oldest point decides for all later ones, also for one whose
/// upload is late. Only a forced recovery moves it back, which the newest one then shows.
class NeededObjects {
 public:
  NeededObjects(store::Archive archive, const store::RestorePoint& oldest,
                const store::RestorePoint& newest, const std::vector<store::RemoteSource>& pins);

  bool contains(const std::string& url) const;
  /// A listing that has come to `url` can continue above the result, and misses nothing that has
  /// expired. It keeps to the `changed` folders, if they are given.
  std::string skip(const std::string& url, const std::set<std::string>* changed) const;
  /// The folders in which something can have expired since `earlier`. Nothing: any of them.
  std::optional<std::set<std::string>> changes_since(const NeededObjects& earlier) const;

 private:
  void keep(store::RemoteSource range);

  /// The last index of the needed range that has this object.
  std::optional<Index> needed_to(const std::string& url) const;

  store::Archive archive_;
  uint64_t next_creation_, first_pack_;
  /// By folder: the first and the last index with which a needed name can begin. None overlap.
  std::map<std::string, std::map<Index, Index>> ranges_;
};

}  // namespace strandlog::broker

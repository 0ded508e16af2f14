// BackupChecker: watches a cluster's bucket, and restores every restore point that it ever had.
#pragma once

#include "store/archive/restore_point.h"
#include "tests/sim/restored.h"

namespace strandlog::sim {

/// I44: a restore point has the records that were acknowledged before its attempt, at their
/// offsets. Its transactions are whole unless it has old partitions, and a restored cluster uses no
/// offset again. I45: every restore point in the bucket has all its objects.
class BackupChecker {
 public:
  static constexpr const char* kUrl = "s3://bucket/backups";

  /// `topic` is compared with the cluster's history.
  BackupChecker(SimCluster& cluster, SimBucket& bucket, std::string topic);
  ~BackupChecker() { bucket_.on_new_object = {}; }

  /// I24: a healed cluster creates one on request.
  void create_point();
  void restore_all(uint64_t seed);
  size_t points() const { return points_.size(); }

 private:
  struct Point {
    store::PointName name;
    Time begun_after;
    std::map<std::string, Bytes> objects;
  };
  void on_new_object(const std::string& url);
  void verify_bucket();
  int64_t start_of(const Place& where) const;
  void compare(const Point& point, const store::RestorePoint& stored, Restored& restored) const;

  SimCluster& cluster_;
  SimBucket& bucket_;
  const std::string topic_;
  std::map<std::string, Time> claimed_at_;
  std::vector<Point> points_;
};

}  // namespace strandlog::sim

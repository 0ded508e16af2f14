// DiskComparison: how each broker's disk responds, compared with those of the others.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "wire/peer_messages.h"

namespace strandlog::broker {

/// Shared storage slows all brokers together. Nothing is gained by moving work then, so a disk is
/// judged against the others. A broker that sends no report counts as fast.
class DiskComparison {
 public:
  void set(BrokerId broker, const wire::DiskReport& report) { reports_[broker] = report; }
  /// Judges the disks of `reachable`, and forgets the others. Call it several times a second.
  void update(const std::set<BrokerId>& reachable);

  wire::DiskReport report_of(BrokerId broker) const;
  /// It has stalled in the last 20 s.
  bool is_slow(BrokerId broker) const { return report_of(broker).is_slow; }
  /// It is slow, and at least half of the disks are not, or are much faster.
  bool is_outlier(BrokerId broker) const { return outliers_.contains(broker); }
  /// An outlier that has been stalling for seconds, and still is.
  bool is_stalled(BrokerId broker) const;
  /// Its writes take less than a third of the time of those on `other`.
  bool is_much_faster(BrokerId broker, BrokerId other) const;

 private:
  std::map<BrokerId, wire::DiskReport> reports_;
  std::set<BrokerId> outliers_;
};

}  // namespace strandlog::broker

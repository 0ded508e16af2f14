// LocationFaults: makes archive.url lead to the wrong storage, for one broker or for all.
#pragma once

#include "tests/sim/bucket.h"
#include "tests/sim/cluster.h"

namespace strandlog::sim {

/// What brokers write to a wrong location is gone when the fault ends. So I45 and I46, which look
/// at the true bucket, fail if a broker has relied on it.
class LocationFaults {
 public:
  enum class Kind : uint8_t {
    kEmptied,
    kSwapped,  ///< for a copy that lacks the claims
    kMoved,    ///< the objects lie below another prefix
    kDeleted,  ///< every request fails
    kWriteProtected,
  };
  static constexpr uint64_t kKinds = 5;

  LocationFaults(SimCluster& cluster, SimBucket& bucket) : cluster_(cluster), bucket_(bucket) {}
  ~LocationFaults() { end(); }

  /// For all brokers if `broker` is 0.
  void begin(Kind kind, size_t broker);
  void end() { bucket_.substitutes.clear(); }
  /// Begins and ends faults for as long as this object lives.
  void repeat(Dice dice);

 private:
  SimCluster& cluster_;
  SimBucket& bucket_;
  const std::shared_ptr<bool> lifetime_ = std::make_shared<bool>();
};

}  // namespace strandlog::sim

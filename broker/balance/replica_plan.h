// ReplicaPlan: the moves that spread replicas over racks, and even out counts and bytes. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "broker/balance/cluster_load.h"

namespace strandlog::broker {

/// First the plan moves replicas that share a rack while another rack has none. Then it repeatedly
/// takes the broker that is furthest from the mean, and moves one replica to or from it. Such a
/// move lowers the sum of the squared deviations in count and bytes, so repeated plans end. No move
/// reduces the number of a partition's racks.
class ReplicaPlan {
 public:
  static constexpr size_t kMaxMoves = 256;
  /// The plan stops when every broker is this close to the mean.
  static constexpr double kTolerance = 0.05;

  struct Options {
    /// The plan evens out nothing unless some broker is further than this from the mean.
    double count_trigger = kTolerance;
    double bytes_trigger = kTolerance;
    uint64_t min_mean_bytes = 1;
  };

  /// Changes the replicas in `load` as planned.
  ReplicaPlan(ClusterLoad& load, const Options& options);

  /// Examines about `budget` replicas. True when the plan is complete.
  bool advance(size_t budget);
  const std::vector<BalanceStep>& moves() const { return moves_; }

 private:
  /// The replicas of one broker, as positions of their partitions.
  struct Candidates {
    std::vector<uint32_t> partitions;  ///< in ascending order
    std::vector<uint32_t> largest;     ///< of those that may move
    size_t next = 0;
  };
  struct Gap {
    double replicas;
    double bytes;
  };

  void index_partition(uint32_t position);
  void spread_racks(uint32_t position);
  bool is_triggered() const;
  /// False when no broker is left that a move could help.
  bool improve();
  void choose_broker();
  std::optional<uint32_t> best_move(uint32_t from, uint32_t to);
  bool keeps_racks(uint32_t position, uint32_t from, uint32_t to);
  int64_t in_topic(uint32_t position, uint32_t broker) const;
  void move(uint32_t position, uint32_t from, uint32_t to);
  Gap gap(uint32_t from, uint32_t to) const;
  /// As fractions of the mean. Less than one replica counts as none.
  Gap deviation(uint32_t broker) const;

  ClusterLoad& load_;
  Options options_;
  double mean_replicas_ = 1;
  double mean_bytes_ = 0;
  double unit_bytes_ = 1;  ///< the mean, but at least Options::min_mean_bytes
  size_t work_ = 0;        ///< in this call of advance()
  uint32_t indexed_ = 0;
  std::vector<Candidates> candidates_;
  std::vector<uint32_t> topic_start_;            ///< by partition: the first one of its topic
  std::vector<std::vector<uint32_t>> arrivals_;  ///< by broker: partitions that the plan sends
  std::vector<std::vector<uint32_t>> departures_;
  bool has_started_ = false;
  std::vector<bool> is_stuck_;  ///< by broker: no move helps it
  uint32_t chosen_ = ClusterLoad::kNone;
  std::vector<uint32_t> partners_;  ///< of the chosen broker, not tried yet; the best is last
  std::vector<BalanceStep> moves_;
};

}  // namespace strandlog::broker

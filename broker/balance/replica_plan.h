// ReplicaPlan: the moves that spread replicas over racks, and even out counts and bytes. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <vector>

#include "broker/balance/cluster_load.h"

namespace strandlog::broker {

/// The plan has three parts:
/// 1. It moves a replica out of a rack that has two more of its partition than another.
/// 2. It moves replicas off each broker that is above kHighMark of its capacity.
/// 3. It repeatedly takes the broker that is furthest from its share, and moves one replica to or
///    from it. Shares follow the capacities. Such a move lowers the weighted sum of the squared
///    deviations in count and bytes, so repeated plans end. If no move helps a broker whose bytes
///    are far off, it swaps a large replica for a small one.
///
/// No move fills a broker above kLowMark. Only one off a broker above kFullMark spreads a
/// partition less evenly over the racks.
class ReplicaPlan {
 public:
  static constexpr size_t kMaxMoves = 256;
  /// The plan stops when every broker is this close to the mean.
  static constexpr double kTolerance = 0.05;
  static constexpr double kLowMark = 0.80, kHighMark = 0.90, kFullMark = 0.95;

  struct Options {
    /// The plan evens out nothing unless some broker is further than this from the mean.
    double count_trigger = kTolerance;
    double bytes_trigger = kTolerance;
    /// If false, the third part only makes moves that even out the counts.
    bool moves_for_bytes = true;
    /// If true, it swaps replicas even without moves_for_bytes.
    bool always_swaps = false;
    uint64_t min_mean_bytes = 1;
    /// Replicas that the third part leaves where they are, except as the smaller one of a swap.
    /// May be null.
    const std::set<std::pair<wire::TopicPartition, BrokerId>>* pinned = nullptr;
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
  /// Moves replicas off the broker if it is nearly full.
  void shed(uint32_t from);
  /// The emptiest broker that can take the replica.
  uint32_t target_for(uint32_t position, uint32_t from, bool may_share_rack);
  /// The fraction of its capacity that the broker would use with `added` bytes more.
  double fill_of(uint32_t broker, uint64_t added = 0) const;
  bool fits(uint32_t position, uint32_t to) const;
  bool is_triggered() const;
  /// False when no broker is left that a move could help.
  bool improve();
  void choose_broker();
  std::optional<uint32_t> best_move(uint32_t from, uint32_t to);
  /// Between `broker` and the partner with which that gains most. False if no swap helps.
  bool swap_replicas(uint32_t broker);
  bool is_pinned(uint32_t position, uint32_t broker) const;
  bool keeps_racks(uint32_t position, uint32_t from, uint32_t to);
  int64_t in_topic(uint32_t position, uint32_t broker) const;
  void move(uint32_t position, uint32_t from, uint32_t to);
  /// Between the brokers' loads, each divided by its weight.
  Gap gap(uint32_t from, uint32_t to) const;
  /// As fractions of the mean. Less than one replica counts as none.
  Gap deviation(uint32_t broker) const;
  double bytes_deviation(uint32_t broker) const;

  ClusterLoad& load_;
  Options options_;
  std::vector<double> weights_;  ///< by broker: above 0, and at most 1
  double mean_replicas_ = 1;     ///< for a weight of 1, like the next
  double mean_bytes_ = 0;
  double unit_bytes_ = 1;  ///< the mean, but at least Options::min_mean_bytes
  size_t work_ = 0;        ///< in this call of advance()
  uint32_t indexed_ = 0;
  uint32_t shed_ = 0;     ///< brokers that the second part has looked at
  uint32_t swapped_ = 0;  ///< brokers for which a swap was looked for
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

#include "broker/balance/replica_plan.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>

namespace strandlog::broker {
namespace {

constexpr uint32_t kNoBroker = ClusterLoad::kNone;
// One search examines a broker's largest replicas and a sample of the others.
constexpr size_t kLargestKept = 32;
constexpr size_t kSampleSize = 256;
// A smaller relative gain in bytes is not worth a move.
constexpr double kMinBytesGap = 0.02;
// Disks of one size differ a little in what else they hold.
constexpr double kEqualCapacity = 0.8;
constexpr double kMinWeight = 1e-6;

double real(uint64_t value) { return static_cast<double>(value); }

}  // namespace

ReplicaPlan::ReplicaPlan(ClusterLoad& load, const Options& options)
    : load_(load),
      options_(options),
      candidates_(load.brokers.size()),
      arrivals_(load.brokers.size()),
      departures_(load.brokers.size()),
      is_stuck_(load.brokers.size()) {
  double largest = 1;
  for (const auto& broker : load.brokers) {
    if (broker.is_active && broker.capacity != UINT64_MAX)
      largest = std::max(largest, real(broker.capacity));
  }
  double active = 0, replicas = 0, bytes = 0;
  for (const auto& broker : load.brokers) {
    weights_.push_back(
        std::clamp(real(broker.capacity) / (kEqualCapacity * largest), kMinWeight, 1.0));
    if (!broker.is_active) continue;
    active += weights_.back();
    replicas += real(broker.replicas);
    bytes += real(broker.bytes);
  }
  if (replicas == 0) return;
  mean_replicas_ = replicas / active;
  mean_bytes_ = bytes / active;
  unit_bytes_ = std::max({mean_bytes_, real(options.min_mean_bytes), 1.0});
  topic_start_.reserve(load.partitions.size());
}

bool ReplicaPlan::advance(size_t budget) {
  for (work_ = 0; work_ < budget;) {
    if (moves_.size() >= kMaxMoves) return true;
    if (indexed_ < load_.partitions.size()) {
      index_partition(indexed_);
      spread_racks(indexed_++);
      continue;
    }
    if (shed_ < load_.brokers.size()) {
      shed(shed_++);
      continue;
    }
    if (!std::exchange(has_started_, true) && !is_triggered() && !options_.always_swaps)
      return true;
    if (improve()) continue;
    // A swap is the whole plan, so that both of its moves start together.
    if (!moves_.empty() || swapped_ == load_.brokers.size()) return true;
    const uint32_t broker = swapped_++;
    // It changes no count, so uneven counts are no reason for it.
    const double trigger = std::max(2 * kTolerance, options_.bytes_trigger);
    const bool may_swap = options_.moves_for_bytes || options_.always_swaps;
    if (may_swap && load_.brokers[broker].is_active && bytes_deviation(broker) > trigger &&
        swap_replicas(broker))
      return true;
  }
  return false;
}

void ReplicaPlan::index_partition(uint32_t position) {
  const ClusterLoad::Partition& partition = load_.partitions[position];
  const bool continues =
      position > 0 && load_.partitions[position - 1].where.topic == partition.where.topic;
  topic_start_.push_back(continues ? topic_start_.back() : position);
  const auto is_larger = [this](uint32_t a, uint32_t b) {
    return load_.partitions[a].bytes > load_.partitions[b].bytes;
  };
  for (const uint32_t broker : load_.replicas_of(partition)) {
    ++work_;
    candidates_[broker].partitions.push_back(position);
    std::vector<uint32_t>& largest = candidates_[broker].largest;
    if (!partition.may_move) continue;
    if (largest.size() == kLargestKept) {
      if (!is_larger(position, largest.back())) continue;
      largest.pop_back();
    }
    largest.insert(std::ranges::upper_bound(largest, position, is_larger), position);
  }
}

void ReplicaPlan::spread_racks(uint32_t position) {
  const ClusterLoad::Partition& partition = load_.partitions[position];
  if (!partition.may_move) return;
  const auto replicas = load_.replicas_of(partition);
  const auto in_rack_of = [&](uint32_t broker) {
    return std::ranges::count(replicas, load_.brokers[broker].rack_number,
                              [this](uint32_t other) { return load_.brokers[other].rack_number; });
  };
  const auto is_lighter = [this](uint32_t a, uint32_t b) {
    const Gap between = gap(a, b);
    return between.replicas / mean_replicas_ + between.bytes / unit_bytes_ < 0;
  };
  uint32_t from = kNoBroker;
  for (const uint32_t broker : replicas) {
    if (!load_.brokers[broker].is_active || in_rack_of(broker) < 2) continue;
    if (from == kNoBroker || in_rack_of(broker) > in_rack_of(from) ||
        (in_rack_of(broker) == in_rack_of(from) && is_lighter(from, broker)))
      from = broker;
  }
  if (from == kNoBroker) return;
  uint32_t to = kNoBroker;
  work_ += load_.brokers.size();
  for (uint32_t broker = 0; broker < load_.brokers.size(); ++broker) {
    const ClusterLoad::Broker& target = load_.brokers[broker];
    if (!target.is_active || !fits(position, broker) || in_rack_of(broker) + 2 > in_rack_of(from) ||
        std::ranges::count(replicas, broker) > 0)
      continue;
    if (to == kNoBroker || in_rack_of(broker) < in_rack_of(to) ||
        (in_rack_of(broker) == in_rack_of(to) && is_lighter(broker, to)))
      to = broker;
  }
  if (to != kNoBroker) move(position, from, to);
}

double ReplicaPlan::fill_of(uint32_t broker, uint64_t added) const {
  const ClusterLoad::Broker& one = load_.brokers[broker];
  return real(one.bytes + one.other_bytes + added) / std::max(real(one.capacity), 1.0);
}

bool ReplicaPlan::fits(uint32_t position, uint32_t to) const {
  return load_.brokers[to].has_room && fill_of(to, load_.partitions[position].bytes) <= kLowMark;
}

// The largest replicas go first, so that the fewest moves make room.
void ReplicaPlan::shed(uint32_t from) {
  if (!load_.brokers[from].is_active || fill_of(from) < kHighMark) return;
  std::vector<uint32_t> movable = candidates_[from].partitions;
  std::erase_if(movable, [this](uint32_t position) {
    return !load_.partitions[position].may_move || load_.partitions[position].bytes == 0;
  });
  std::ranges::stable_sort(movable, std::greater(),
                           [this](uint32_t position) { return load_.partitions[position].bytes; });
  for (const bool may_share_rack : {false, true}) {
    for (const uint32_t position : movable) {
      if (moves_.size() >= kMaxMoves || fill_of(from) <= (may_share_rack ? kFullMark : kLowMark))
        break;
      const uint32_t to = target_for(position, from, may_share_rack);
      if (to == kNoBroker) continue;
      move(position, from, to);
      moves_.back().may_share_rack = may_share_rack;
    }
  }
}

uint32_t ReplicaPlan::target_for(uint32_t position, uint32_t from, bool may_share_rack) {
  const auto replicas = load_.replicas_of(load_.partitions[position]);
  if (std::ranges::count(replicas, from) == 0) return kNoBroker;  // an earlier move has taken it
  uint32_t best = kNoBroker;
  work_ += load_.brokers.size();
  for (uint32_t to = 0; to < load_.brokers.size(); ++to) {
    if (!load_.brokers[to].is_active || !fits(position, to) ||
        std::ranges::count(replicas, to) > 0 ||
        (!may_share_rack && !keeps_racks(position, from, to)))
      continue;
    if (best == kNoBroker || fill_of(to) < fill_of(best)) best = to;
  }
  return best;
}

bool ReplicaPlan::is_triggered() const {
  for (uint32_t broker = 0; broker < load_.brokers.size(); ++broker) {
    if (!load_.brokers[broker].is_active) continue;
    const Gap off = deviation(broker);
    if (off.replicas > options_.count_trigger || off.bytes > options_.bytes_trigger) return true;
  }
  return false;
}

bool ReplicaPlan::improve() {
  if (chosen_ == kNoBroker) {
    choose_broker();
    return chosen_ != kNoBroker;
  }
  if (partners_.empty()) {
    is_stuck_[std::exchange(chosen_, kNoBroker)] = true;
    return true;
  }
  const uint32_t partner = partners_.back();
  partners_.pop_back();
  ++work_;
  // The heavier broker gives first.
  const Gap between = gap(chosen_, partner);
  auto pair = std::pair(chosen_, partner);
  if (between.replicas / mean_replicas_ + between.bytes / unit_bytes_ < 0)
    std::swap(pair.first, pair.second);
  for (const auto& [from, to] : {pair, std::pair(pair.second, pair.first)}) {
    const auto position = best_move(from, to);
    if (!position) continue;
    move(*position, from, to);
    chosen_ = kNoBroker;
    break;
  }
  return true;
}

void ReplicaPlan::choose_broker() {
  double worst = kTolerance;
  for (uint32_t broker = 0; broker < load_.brokers.size(); ++broker) {
    if (!load_.brokers[broker].is_active || is_stuck_[broker]) continue;
    const Gap off = deviation(broker);
    if (std::max(off.replicas, off.bytes) <= worst) continue;
    worst = std::max(off.replicas, off.bytes);
    chosen_ = broker;
  }
  work_ += 8 * load_.brokers.size();
  partners_.clear();
  if (chosen_ == kNoBroker) return;
  for (uint32_t broker = 0; broker < load_.brokers.size(); ++broker) {
    if (load_.brokers[broker].is_active && broker != chosen_) partners_.push_back(broker);
  }
  std::ranges::stable_sort(partners_, {}, [this](uint32_t broker) {
    const Gap between = gap(chosen_, broker);
    const double replicas = between.replicas / mean_replicas_, bytes = between.bytes / unit_bytes_;
    return replicas * replicas + bytes * bytes;
  });
}

// Prefers a topic of which the target has fewer replicas, and then the size that closes the gaps in
// count and bytes at the same pace. That size wastes the fewest bytes.
std::optional<uint32_t> ReplicaPlan::best_move(uint32_t from, uint32_t to) {
  const Gap between = gap(from, to);
  const double bytes_gap = between.bytes / unit_bytes_ - kMinBytesGap;
  // A replica changes the gap by twice this much.
  const double unit = (1 / weights_[from] + 1 / weights_[to]) / 2;
  const bool may_even_bytes = options_.moves_for_bytes && bytes_gap > 0;
  if (!load_.brokers[to].has_room || (between.replicas <= unit && !may_even_bytes))
    return std::nullopt;
  const double count_gain = (between.replicas - unit) / (mean_replicas_ * mean_replicas_);
  const double ideal = std::max(between.bytes, 0.0) / std::max(between.replicas, 2.0);
  std::optional<uint32_t> best;
  std::pair<bool, double> best_rank;
  const auto consider = [&](uint32_t position) {
    const ClusterLoad::Partition& partition = load_.partitions[position];
    const double size = real(partition.bytes) / unit_bytes_;
    if (!partition.may_move || count_gain + size * (bytes_gap - unit * size) <= 0) return;
    const double distance = std::abs(real(partition.bytes) - ideal);
    if (best && std::pair(false, distance) >= best_rank) return;
    if (!fits(position, to) || !keeps_racks(position, from, to)) return;
    if (is_pinned(position, from)) return;
    work_ += 8;
    const std::pair rank(in_topic(position, to) >= in_topic(position, from), distance);
    if (best && rank >= best_rank) return;
    best = position;
    best_rank = rank;
  };
  Candidates& candidates = candidates_[from];
  const size_t stride = candidates.partitions.size() / kSampleSize + 1;
  for (size_t i = candidates.next++ % stride; i < candidates.partitions.size(); i += stride)
    consider(candidates.partitions[i]);
  for (const uint32_t position : candidates.largest) consider(position);
  work_ += kSampleSize + kLargestKept;
  return best;
}

bool ReplicaPlan::is_pinned(uint32_t position, uint32_t broker) const {
  return options_.pinned != nullptr &&
         options_.pinned->contains({load_.partitions[position].where, load_.brokers[broker].id});
}

// The larger replica is pinned once it moves, so no later plan of the run can undo the swap.
bool ReplicaPlan::swap_replicas(uint32_t broker) {
  const auto movable = [this](uint32_t from, uint32_t to) {
    std::vector<uint32_t> positions = candidates_[from].largest;
    std::erase_if(positions, [&](uint32_t position) {
      return !fits(position, to) || !keeps_racks(position, from, to);
    });
    return positions;
  };
  struct Swap {
    double gain_per_byte = 0;
    uint32_t heavy = 0, light = 0, large = 0, small = 0;
  } best;
  for (uint32_t partner = 0; partner < load_.brokers.size(); ++partner) {
    if (partner == broker || !load_.brokers[partner].is_active) continue;
    const bool gives = gap(broker, partner).bytes > 0;
    const uint32_t heavy = gives ? broker : partner, light = gives ? partner : broker;
    const double bytes_gap = gap(heavy, light).bytes - kMinBytesGap * unit_bytes_;
    const double unit = (1 / weights_[heavy] + 1 / weights_[light]) / 2;
    const std::vector<uint32_t> returnable = movable(light, heavy);
    for (const uint32_t large : movable(heavy, light)) {
      if (is_pinned(large, heavy)) continue;
      work_ += returnable.size();
      for (const uint32_t small : returnable) {
        const double out = real(load_.partitions[large].bytes);
        const double back = real(load_.partitions[small].bytes);
        if (out - back < kMinBytesGap * unit_bytes_ || out < 2 * back) continue;
        const double gain = (out - back) * (bytes_gap - unit * (out - back)) / (out + back);
        if (gain > best.gain_per_byte) best = {gain, heavy, light, large, small};
      }
    }
  }
  if (best.gain_per_byte == 0) return false;
  move(best.large, best.heavy, best.light);
  move(best.small, best.light, best.heavy);
  return true;
}

bool ReplicaPlan::keeps_racks(uint32_t position, uint32_t from, uint32_t to) {
  bool is_on_source = false;
  int in_source_rack = 0, in_target_rack = 0;
  for (const uint32_t broker : load_.replicas_of(load_.partitions[position])) {
    if (broker == to) return false;
    is_on_source |= broker == from;
    if (broker == from) continue;
    const uint32_t rack = load_.brokers[broker].rack_number;
    in_source_rack += rack == load_.brokers[from].rack_number ? 1 : 0;
    in_target_rack += rack == load_.brokers[to].rack_number ? 1 : 0;
  }
  return is_on_source && in_target_rack <= in_source_rack;
}

int64_t ReplicaPlan::in_topic(uint32_t position, uint32_t broker) const {
  const auto topic_of = [this](uint32_t partition) { return topic_start_[partition]; };
  const auto count = [&](const std::vector<uint32_t>& sorted) {
    return std::ranges::upper_bound(sorted, topic_start_[position], {}, topic_of) -
           std::ranges::lower_bound(sorted, topic_start_[position], {}, topic_of);
  };
  return count(candidates_[broker].partitions) + count(arrivals_[broker]) -
         count(departures_[broker]);
}

void ReplicaPlan::move(uint32_t position, uint32_t from, uint32_t to) {
  const ClusterLoad::Partition& partition = load_.partitions[position];
  *std::ranges::find(load_.replicas_of(partition), from) = to;
  ClusterLoad::Broker& source = load_.brokers[from];
  ClusterLoad::Broker& target = load_.brokers[to];
  --source.replicas;
  ++target.replicas;
  source.bytes -= partition.bytes;
  target.bytes += partition.bytes;
  departures_[from].insert(std::ranges::upper_bound(departures_[from], position), position);
  arrivals_[to].insert(std::ranges::upper_bound(arrivals_[to], position), position);
  moves_.push_back({partition.where, source.id, target.id, partition.bytes});
}

ReplicaPlan::Gap ReplicaPlan::gap(uint32_t from, uint32_t to) const {
  const auto between = [&](uint64_t ClusterLoad::Broker::*field) {
    return real(load_.brokers[from].*field) / weights_[from] -
           real(load_.brokers[to].*field) / weights_[to];
  };
  return {between(&ClusterLoad::Broker::replicas), between(&ClusterLoad::Broker::bytes)};
}

ReplicaPlan::Gap ReplicaPlan::deviation(uint32_t broker) const {
  const double weight = weights_[broker];
  const double replicas = std::abs(real(load_.brokers[broker].replicas) - weight * mean_replicas_);
  return {replicas < 1 ? 0 : replicas / (weight * mean_replicas_),
          options_.moves_for_bytes ? bytes_deviation(broker) : 0};
}

double ReplicaPlan::bytes_deviation(uint32_t broker) const {
  return std::abs(real(load_.brokers[broker].bytes) - weights_[broker] * mean_bytes_) / unit_bytes_;
}

}  // namespace strandlog::broker

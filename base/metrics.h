// Counters and histograms of one shard: plain numbers, touched by its thread alone, copied out.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace strandlog {

/// Log-linear buckets (16 per power of two): quantiles within 6.25 %, constant size.
class Histogram {
 public:
  void add(uint64_t value) {
    ++buckets_[bucket_of(value)];
    ++count_;
    sum_ += value;
    if (value > max_) max_ = value;
  }
  uint64_t count() const { return count_; }
  uint64_t sum() const { return sum_; }
  uint64_t max() const { return max_; }
  /// The value below which a share `q` (0 to 1) of the values lies; 0 when empty.
  uint64_t quantile(double q) const {
    auto wanted = static_cast<uint64_t>(q * static_cast<double>(count_));
    uint64_t seen = 0;
    for (size_t b = 0; b < buckets_.size(); ++b) {
      seen += buckets_[b];
      if (seen > wanted) return std::min(upper_bound_of(b), max_);
    }
    return max_;
  }
  /// The number of values up to `limit`, within the precision of the buckets.
  uint64_t count_up_to(uint64_t limit) const {
    uint64_t count = 0;
    for (size_t b = 0; b <= bucket_of(limit); ++b) count += buckets_[b];
    return count;
  }

 private:
  static constexpr size_t kPerPower = 16;
  static size_t bucket_of(uint64_t v) {
    if (v < kPerPower) return v;
    auto power = static_cast<size_t>(std::bit_width(v)) - 5;
    return (power + 1) * kPerPower + ((v >> power) - kPerPower);
  }
  static uint64_t upper_bound_of(size_t b) {
    if (b < kPerPower) return b;
    size_t power = b / kPerPower - 1;
    return ((b % kPerPower + kPerPower + 1) << power) - 1;
  }
  std::array<uint64_t, 61 * kPerPower> buckets_{};
  uint64_t count_ = 0, sum_ = 0, max_ = 0;
};

struct RequestMetrics {
  Histogram duration_us;
  uint64_t failures = 0;  ///< of whole requests
};

/// The records of a queue.
struct QueueCounts {
  uint64_t waiting = 0;  ///< counts offsets where the leader has not read the records yet
  uint64_t in_flight = 0;
  uint64_t delayed = 0;
  uint64_t dying = 0;  ///< they wait for the dead-letter topic
  uint64_t dead = 0;
  uint64_t oldest_ms = 0;  ///< the age of the oldest one that is available, in flight or dying
  uint64_t revivable = 0;  ///< dead, and not redriven or purged since
  bool operator==(const QueueCounts&) const = default;

  uint64_t unfinished() const { return waiting + in_flight + delayed + dying; }
  void add(const QueueCounts& other) {
    waiting += other.waiting;
    in_flight += other.in_flight;
    delayed += other.delayed;
    dying += other.dying;
    dead += other.dead;
    revivable += other.revivable;
    oldest_ms = std::max(oldest_ms, other.oldest_ms);
  }
};

struct LinkCounts {
  uint64_t partitions = 0;
  uint64_t failing = 0;
  uint64_t lag = 0;
  uint64_t lag_ms = 0;  ///< the highest
};

/// Names are the contract with `strandlog status`; adding one is cheap, renaming one is not.
struct Metrics {
  std::map<std::string, uint64_t> counters;
  std::map<std::string, Histogram> histograms;
  /// By protocol and request type. Both are string literals.
  std::map<std::pair<std::string_view, std::string_view>, RequestMetrics> requests;
  /// By queue, in the partitions that this broker leads.
  std::map<std::string, QueueCounts> queues;
  std::map<std::string, LinkCounts> links;  ///< likewise
};

}  // namespace strandlog

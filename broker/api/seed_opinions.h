// SeedOpinions: the clusters to which a broker's other seeds say that they belong. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "base/env.h"
#include "broker/common/config.h"

namespace strandlog::broker {

class SeedOpinions {
 public:
  explicit SeedOpinions(const BrokerConfig& config) {
    for (const std::string& seed : config.seeds) {
      if (seed != config.listen_peer && seed != config.advertise_peer) seeds_[seed] = {};
    }
  }

  /// An empty seed has the nil cluster.
  void note(const std::string& seed, const ClusterId& cluster, Time now) {
    if (const auto found = seeds_.find(seed); found != seeds_.end()) found->second = {cluster, now};
  }
  /// The address is another name of this broker.
  void note_own(const std::string& seed) { seeds_.erase(seed); }

  bool has_others() const { return !seeds_.empty(); }
  bool have_all_responded() const {
    return std::ranges::all_of(seeds_,
                               [](const auto& one) { return one.second.heard.has_value(); });
  }
  bool is_confirmed(const ClusterId& own) const {
    return !own.is_nil() &&
           std::ranges::any_of(seeds_, [&](const auto& one) { return one.second.cluster == own; });
  }
  /// One of them has named another cluster, and none has confirmed `own`.
  bool is_disputed(const ClusterId& own) const {
    return !is_confirmed(own) && std::ranges::any_of(seeds_, [](const auto& one) {
      return !one.second.cluster.is_nil();
    });
  }
  /// The cluster to which most of them belong now, if none has confirmed `own`.
  std::optional<ClusterId> contradiction(const ClusterId& own, Time now) const {
    constexpr int64_t kOpinionLastsMs = 5000;
    if (own.is_nil() || is_confirmed(own)) return std::nullopt;
    std::map<ClusterId, size_t> counts;
    for (const auto& [seed, opinion] : seeds_) {
      if (opinion.cluster.is_nil() ||
          now >= opinion.heard.value_or(Time{}).plus_ms(kOpinionLastsMs))
        continue;
      if (2 * ++counts[opinion.cluster] > seeds_.size()) return opinion.cluster;
    }
    return std::nullopt;
  }

 private:
  struct Opinion {
    ClusterId cluster;
    std::optional<Time> heard;
  };

  std::map<std::string, Opinion> seeds_;
};

}  // namespace strandlog::broker

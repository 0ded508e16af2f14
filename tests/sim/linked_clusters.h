// LinkedClusters: two clusters in one virtual time, each of which can be the other's source.
#pragma once

#include "tests/sim/client_process.h"
#include "tests/sim/sources.h"

namespace strandlog::sim {

/// East begins with the topics "plain" and "keyed", which is compacted. Every link is named "l".
class LinkedClusters {
  Schedule schedule_;

 public:
  using Link = client::LinkDescription;
  using Action = wire::LinkRequest::Action;
  using Records = std::map<std::pair<Place, int64_t>, client::ConsumedRecord>;

  /// Changes the settings of east, and then those of west.
  using Configure = std::function<void(broker::BrokerConfig& config, bool is_east)>;

  LinkedClusters(uint64_t seed, size_t brokers, const Configure& configure = {});
  ~LinkedClusters();

  /// Runs a program on the public client, and returns when it has ended.
  void run(SimCluster& cluster, const std::function<void(client::Client&)>& program);
  /// One record with this key and value, and a fixed timestamp. Returns its offset.
  client::Result<int64_t> put(SimCluster& cluster, const std::string& topic, const std::string& key,
                              std::optional<std::string> value);
  /// Commits and aborts interleaved transactions for this long.
  void write(SimCluster& cluster, int64_t ms);
  /// Until heal(), it kills, wipes and isolates brokers of both, and cuts the way between them.
  void begin_faults();
  void heal();

  /// Repeats the request for up to five minutes, until `is_done`.
  Link repeat(SimCluster& cluster, wire::LinkRequest request,
              const std::function<bool(const Link&)>& is_done);
  Link reach(SimCluster& cluster, Action action, const std::string& state);
  void await_copy(SimCluster& copy);
  std::vector<std::string> differences(SimCluster& copy);
  /// Within a minute, some reason of `health` has this text.
  void expect_reason(SimCluster& cluster, const std::string& text);

  /// The committed records.
  Records read(SimCluster& cluster, const std::vector<Place>& places);
  /// I51: equal offsets hold equal records. With `is_whole`, both have the same records; in
  /// "keyed", the same newest value of each key.
  void compare(bool is_whole);
  void expect(bool holds, const std::string& otherwise);
  std::vector<std::string> violations() const;

  Dice dice;
  bool is_cut = false;
  bool is_lost = false;  ///< the faults leave the way between the clusters cut
  SourceScript script;
  SimCluster east, west;

 private:
  SimCluster::Options options_with(SimCluster* source, size_t brokers, const Configure& configure);
  void strike();

  bool has_faults_ = false;
  uint32_t processes_ = 0;
};

}  // namespace strandlog::sim

// Workload: what the clients of a simulated cluster do while it is alive.
#pragma once

#include <memory>
#include <vector>

#include "tests/sim/access_workload.h"
#include "tests/sim/cluster.h"
#include "tests/sim/config_workload.h"
#include "tests/sim/plan.h"

namespace strandlog::sim {

/// A seed in which clients did less says little.
constexpr uint64_t kFewestOperations = 2000;
/// Few are enough: brokers may be struck each second.
constexpr uint64_t kFewestAcked = 100;

/// What left the clients so far: records, and questions but polls. Linear in the history.
uint64_t operations_of(SimCluster& cluster);

/// Makes the plan's clients. Each draws from dice of its own. One thread; lives as long as the
/// cluster.
class Workload {
 public:
  static constexpr const char* kTopic = "t";  ///< is there all the time

  Workload(SimCluster& cluster, const Plan& plan);
  /// Runs the world for the plan's time, with clients and an administrator at work in it; up to
  /// twice as long until they did kFewestOperations and kFewestAcked records were acknowledged.
  void run();
  /// Replicas, leaderships or brokers were sent about.
  bool has_operated() const { return has_operated_; }
  AccessWorkload& access() { return access_; }
  ConfigWorkload& configs() { return configs_; }

 private:
  void schedule(size_t client);
  /// Makes one send far more often, up to that time.
  void hurry(size_t client, Time until);
  void schedule_hurry(int64_t at_ms);
  void act(size_t client, size_t most_bytes);
  /// What members do beside reading.
  void move_about(size_t member);
  void administrate(Dice& dice);
  void create(const std::string& name, Dice& dice);
  void alter(Dice& dice);
  void operate(Dice& dice);
  /// Pauses or resumes balancing, or starts or cancels a reassignment.
  void steer_balancer(Dice& dice);
  void look(Dice& dice);
  Place any_place(Dice& dice) const;
  std::vector<Place> all_places() const;

  SimCluster& cluster_;
  AccessWorkload access_{cluster_};
  ConfigWorkload configs_{cluster_};
  std::vector<SimMember*> members_;
  const Plan plan_;
  Dice dice_;
  std::vector<Dice> client_dice_;
  bool has_operated_ = false;
  int64_t pause_us_ = 0;  ///< between two bursts of a client
  std::shared_ptr<bool> active_ = std::make_shared<bool>(false);
};

}  // namespace strandlog::sim

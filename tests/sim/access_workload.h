// AccessWorkload: grants and revokes rights, and checks that every broker ends up with the result.
#pragma once

#include <string>
#include <vector>

#include "tests/dice.h"
#include "tests/sim/cluster.h"

namespace strandlog::sim {

/// Needs SecurityMode::kPrepare. Each grant has its own user, so a request whose outcome is unknown
/// leaves only that user in doubt.
class AccessWorkload {
 public:
  explicit AccessWorkload(SimCluster& cluster) : cluster_(cluster) {}

  /// A user with a key, an ACL and a quota.
  void grant();
  void revoke_acl(size_t grant);
  void delete_user(size_t grant);
  /// One of the three.
  void change(Dice& dice);
  /// The grants whose state is known.
  size_t certain() const;
  /// I33, in a healed cluster whose brokers have the same catalog.
  void check();

 private:
  struct Grant {
    std::string user;
    bool has_user = true;
    bool has_acl = true;
    bool is_certain = true;
  };

  void send(Grant& grant, wire::ChangeAccess change);

  SimCluster& cluster_;
  std::vector<Grant> grants_;
};

}  // namespace strandlog::sim

// RecoveryWatch: starts a forced recovery, and follows the controller through it.
#pragma once

#include <set>
#include <string>

#include "strandlog/admin.h"
#include "tools/cli/frame/waiting.h"

namespace strandlog::tools {

class RecoveryWatch {
 public:
  RecoveryWatch(client::Admin& admin, client::RecoverySpec spec)
      : admin_(admin), spec_(std::move(spec)) {}

  /// Call it until the step is done. If the controller gives up, the words stay as they are.
  Result<Step> look();
  /// The next look() starts it again.
  void repeat() { has_started_ = false; }

  const std::set<std::string>& recovered() const { return recovered_; }
  bool has_omitted_state() const { return !omitted_.empty(); }
  /// See client::RecoveryProgress.
  const std::string& overdue() const { return overdue_; }

 private:
  client::Admin& admin_;
  const client::RecoverySpec spec_;
  bool has_started_ = false;
  std::string given_up_, overdue_;
  std::set<std::string> recovered_, omitted_;
};

}  // namespace strandlog::tools

// ConnectionVerdicts: which of ZeroMQ's connections a private broker admits. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

namespace strandlog::wire {

/// A message names only its descriptor, which may belong to another connection when the message is
/// read. So the descriptors are checked while a handshake waits, and each connection gets the
/// number of that check. One that delivers a message was open from its accept until after its
/// check.
class ConnectionVerdicts {
 public:
  /// Says why the user of an accepted socket is refused; empty if it is admitted.
  using Check = std::function<std::string(int socket)>;

  /// `accepted` has every descriptor that was accepted since the last call. Returns the number.
  uint64_t check(const std::set<int>& accepted, const Check& denial_of) {
    ++number_;
    for (const int socket : accepted) {
      Verdicts& known = verdicts_[socket];
      std::string denial = denial_of(socket);
      const bool was_admitting = known.admitted_until == UINT64_MAX;
      if (denial.empty() && !was_admitting) known = {number_, UINT64_MAX, known.denial};
      if (denial.empty()) continue;
      if (was_admitting) known.admitted_until = number_;
      known.denial = std::move(denial);
    }
    return number_;
  }

  /// For a message of the connection with that descriptor and number; empty if it is admitted.
  std::string denial_of(int socket, uint64_t number) const {
    const auto found = verdicts_.find(socket);
    if (found == verdicts_.end()) return kUnchecked;
    const Verdicts& known = found->second;
    if (number >= known.admitted_from && number < known.admitted_until) return {};
    return known.denial.empty() ? kUnchecked : known.denial;
  }

 private:
  static constexpr const char* kUnchecked = "this broker has not checked the connection's user";
  struct Verdicts {
    uint64_t admitted_from = 0, admitted_until = 0;  ///< the numbers of an unbroken run
    std::string denial;                              ///< the last one
  };

  uint64_t number_ = 0;
  std::map<int, Verdicts> verdicts_;
};

}  // namespace strandlog::wire

// GreetingProbe: finds out whether a ZeroMQ listener uses CURVE.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace strandlog::wire {

/// When the mechanisms differ, libzmq 4.3 usually closes the connection before it has sent its own,
/// so the client sees no reason. This sends only the start of a ZMTP greeting, and reads the
/// listener's whole greeting. No call blocks.
class GreetingProbe {
 public:
  /// An IPv6 address is in brackets.
  GreetingProbe(const std::string& ip, uint16_t port);
  ~GreetingProbe();
  GreetingProbe(const GreetingProbe&) = delete;
  GreetingProbe& operator=(const GreetingProbe&) = delete;

  /// Call it repeatedly. "NULL" or "CURVE" once that is known, and empty if it cannot be found out.
  std::optional<std::string> mechanism();
  bool was_accepted() const { return has_sent_; }
  bool has_greeting() const { return received_.starts_with('\xff'); }

 private:
  int socket_ = -1;
  bool has_sent_ = false;
  std::string received_;
};

}  // namespace strandlog::wire

// ReservedPorts: free TCP ports, which stay free for this process's listeners.
#pragma once

#include <vector>

#include "base/result.h"

namespace strandlog::broker {

/// Each port has a socket that is bound, but does not listen. The kernel then gives the port to
/// nobody who asks for any, while a listener with SO_REUSEADDR can still bind it.
class ReservedPorts {
 public:
  ReservedPorts();
  ReservedPorts(const ReservedPorts&) = delete;
  ReservedPorts& operator=(const ReservedPorts&) = delete;
  ~ReservedPorts();

  /// Replaces each port 0 in a list of addresses.
  Result<std::string> fill_in(const std::string& addresses);

 private:
  Result<uint16_t> reserve();

  int process_;
  std::vector<int> sockets_;
};

constexpr const char* kAnyLoopbackPort = "127.0.0.1:0";

}  // namespace strandlog::broker

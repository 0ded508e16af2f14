// SourceNetwork: the seam to the clusters that links copy from.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace strandlog::broker {

/// It connects and logs in, so the event loop sees no secret. No call blocks.
class SourceNetwork {
 public:
  /// Each route has one connection, whose requests are served in order.
  struct Route {
    std::string source;
    std::string address;  ///< as the source has advertised it; empty: a bootstrap server
    std::string lane = {};
    bool needs_verified_tls = false;                 ///< with a check of the host name
    auto operator<=>(const Route&) const = default;  // NOLINT(modernize-use-nullptr)
  };
  struct Response {
    Bytes frame;              ///< without its size
    uint64_t connection = 0;  ///< no two connections have the same
  };
  using Done = std::function<void(Result<Response>)>;

  virtual ~SourceNetwork() = default;
  /// `request` is a whole Kafka request. A later poll() calls `done` once.
  virtual void send(const Route& route, std::vector<Bytes> request, Done done) = 0;
  virtual void poll() = 0;
};

}  // namespace strandlog::broker

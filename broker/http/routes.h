// Routes: maps the paths of the HTTP port to their handlers, and caches the responses briefly.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <string>

#include "broker/http/gateway.h"
#include "broker/http/server.h"

namespace strandlog::http {

class Routes : public Handler {
 public:
  /// With `is_loopback`, the API and the metrics refuse a Host header that is neither localhost nor
  /// an IP address. Otherwise any web page could read it through a browser on this machine, by DNS
  /// rebinding.
  Routes(Gateway& gateway, bool is_loopback) : gateway_(gateway), is_loopback_(is_loopback) {}

  Queue queue_of(const Request& request) const override;
  Response handle(const Request& request) override;

 private:
  struct Cached {
    Response response;
    Gateway::Clock::time_point expires;
  };

  Response readiness();
  Response metrics();
  Response api(const Target& target);
  /// Keeps a response for `lifetime`, or for four times as long as it took to make.
  Response cached(const Target& target, std::chrono::milliseconds lifetime,
                  const std::function<Response()>& make);

  Gateway& gateway_;
  const bool is_loopback_;
  std::atomic<bool> was_ready_ = false;
  std::mutex mutex_;
  std::map<std::vector<std::string>, Cached> cache_;  ///< by path; at most 256
};

}  // namespace strandlog::http

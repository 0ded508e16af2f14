// Routes: maps the paths of the HTTP port to their handlers, and caches the responses briefly.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <tuple>

#include "broker/http/gateway.h"
#include "broker/http/logins.h"
#include "broker/http/server.h"
#include "wire/decoding/record_decoder.h"

namespace strandlog::http {

struct Policy {
  broker::SecurityMode security = broker::SecurityMode::kOff;
  bool has_open_metrics = false;
  broker::TokenChecker* tokens = nullptr;       ///< null without OAuth
  std::vector<std::string> allowed_hosts = {};  ///< for anonymous requests; see check_host()
  bool allows_anonymous_writes = false;
  decoding::RecordDecoder* decoder = nullptr;  ///< null without a schema registry
};

/// The probes need no login and no TLS. The console's files have no data, and need only TLS.
class Routes : public Handler {
 public:
  Routes(Gateway& gateway, Policy policy)
      : gateway_(gateway), policy_(std::move(policy)), logins_(gateway, policy_.tokens) {}

  Queue queue_of(const Request& request) const override;
  Response handle(const Request& request) override;

 private:
  struct Cached {
    Response response;
    Gateway::Clock::time_point expires;
  };

  Response readiness();
  Response retired_brokers();
  Response metrics();
  bool admits_anonymous() const { return policy_.security <= broker::SecurityMode::kPrepare; }
  Response protected_page(const Request& request);
  Result<Caller> caller_of(const Request& request);
  bool may_write(const Caller& caller) const;
  Response post(const Request& request, const Caller& caller);
  Response session(const Request& request, const Caller& caller);
  Response api(const Target& target, const broker::Principal& principal);
  /// Keeps a response for `lifetime`, or for four times as long as it took to make.
  Response cached(const Target& target, const Caller& caller, std::chrono::milliseconds lifetime,
                  const std::function<Response()>& make);

  Gateway& gateway_;
  const Policy policy_;
  Logins logins_;
  std::atomic<bool> was_ready_ = false;
  std::mutex mutex_;
  /// By path and caller; at most 256.
  std::map<std::tuple<std::vector<std::string>, std::string, std::string, Index>, Cached> cache_;
};

}  // namespace strandlog::http

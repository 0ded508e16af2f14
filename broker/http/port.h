// Port: the HTTP port as a whole. It outlives the event loop, so probes work during startup.
#pragma once

#include <memory>
#include <string>

#include "broker/http/gateway.h"
#include "broker/http/routes.h"
#include "broker/http/server.h"

namespace strandlog::http {

class Port {
 public:
  /// `tls` is unset without security, and `users` is null unless the broker is private.
  Port(Policy policy, wire::TlsSource tls, wire::LocalUsers* users)
      : routes_(gateway_, std::move(policy)), tls_(std::move(tls)), users_(users) {}

  Result<void> listen(const std::string& address) {
    ASSIGN(server_, Server::listen(address, routes_, tls_, users_));
    return {};
  }
  bool is_listening() const { return server_ != nullptr; }
  Gateway& gateway() { return gateway_; }
  uint64_t connections() const { return server_ ? server_->connections() : 0; }

 private:
  Gateway gateway_;
  Routes routes_;
  wire::TlsSource tls_;
  wire::LocalUsers* users_;
  std::unique_ptr<Server> server_;
};

}  // namespace strandlog::http

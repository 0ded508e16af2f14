// ClientActivity: what a listener remembers about one connection, for the list of connections.
#pragma once

#include <string>
#include <string_view>

#include "base/env.h"
#include "wire/client_messages.h"

namespace strandlog::broker {

class ClientActivity {
 public:
  explicit ClientActivity(Time now) : opened_(now), active_(now) {}

  void on_request(Time now, std::string_view client_id) {
    constexpr size_t kMaxClientIdBytes = 255;
    active_ = now;
    ++requests_;
    client_id_ = client_id.substr(0, kMaxClientIdBytes);
  }

  wire::Connection describe(Time now, std::string protocol, std::string user,
                            std::string host) const {
    const auto ms_since = [now](Time then) {
      return static_cast<uint64_t>(now.us - then.us) / 1000;
    };
    return {std::move(protocol), std::move(user),   client_id_, std::move(host),
            ms_since(opened_),   ms_since(active_), requests_};
  }

 private:
  Time opened_, active_;
  uint64_t requests_ = 0;
  std::string client_id_;
};

}  // namespace strandlog::broker

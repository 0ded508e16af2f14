// The rights that each Kafka request needs, and Kafka's errors for what is denied.
#pragma once

#include <functional>
#include <optional>
#include <tuple>
#include <utility>

#include "broker/kafka/backend.h"
#include "wire/kafka/messages.h"

namespace strandlog::broker {

template <class Request>
struct Screened {
  using Response = typename Request::Response;
  std::optional<Response> refusal = {};       ///< the adapter must not run
  std::function<void(Response&)> amend = {};  ///< adds the errors of the items that were removed
};

/// Removes what the connection's principal may not do from the request. The adapter then sees no
/// name that it must not look up. Its native requests are authorized again by the Dispatcher.
///
/// access_screen.cc has a rule for every type in kafka::AllRequests; otherwise it does not compile.
class AccessScreen {
 public:
  template <class Request>
  static Screened<Request> apply(const Backend& backend, Request& request, int16_t version) {
    if (backend.security().authorizer.is_unrestricted(backend.principal())) return {};
    return std::get<Rule<Request>>(rules())(backend, request, version);
  }

 private:
  template <class Request>
  using Rule = Screened<Request> (*)(const Backend&, Request&, int16_t);
  template <class... Requests>
  static std::tuple<Rule<Requests>...> table_for(kafka::TypeList<Requests...>);
  using Table = decltype(table_for(kafka::AllRequests()));

  static const Table& rules();
};

}  // namespace strandlog::broker

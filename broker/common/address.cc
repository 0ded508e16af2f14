// Checking addresses; see address.h.
#include "broker/common/address.h"

#include "wire/host_address.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxAddress = 255;
}  // namespace

Result<void> check_address(const std::string& address, bool any_port) {
  if (address.size() > kMaxAddress) {
    return Error{Code::kInvalidArgument,
                 "an address can have at most 255 characters; this one has " +
                     std::to_string(address.size())};
  }
  ASSIGN(const wire::HostPort parsed, wire::parse_host_port(address));
  if (parsed.port > 0 || any_port) return {};
  return Error{Code::kInvalidArgument,
               "invalid address \"" + address + "\"; expected HOST:PORT with a port of 1 to 65535"};
}

Result<void> check_address(const wire::BrokerAddress& address) {
  if (address.broker == BrokerId{} || address.store.is_nil()) {
    return Error{Code::kInvalidArgument, "the broker ID or the store ID is missing"};
  }
  TRY(check_address(address.client_address));
  return check_address(address.peer_address);
}

}  // namespace strandlog::broker

// Client: the connection's front.
#include "strandlog/client.h"

#include <exception>

#include "client/rpc/error.h"
#include "client/rpc/port.h"
#include "client/rpc/settings.h"
#include "client/runtime/thread_runtime.h"
#include "strandlog/admin.h"

namespace strandlog::client {

Client::Client(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;
Client::~Client() = default;

Result<Client> Client::connect(ClientConfig config) {
  if (config.servers.empty()) {
    return public_error(strandlog::Code::kInvalidArgument, "no broker address was given");
  }
  for (const std::string& server : config.servers) {
    if (auto checked = check_address(server); !checked.ok()) return checked.error();
  }
  auto checked = check({{"request_timeout", config.request_timeout.count(), 1, kLongestMs},
                        {"connect_timeout", config.connect_timeout.count(), 1, kLongestMs}});
  if (!checked.ok()) return checked.error();
  auto keys = KeySource::open(config);
  if (!keys.ok()) return keys.error();
  try {
    auto runtime = std::make_unique<ThreadRuntime>(config, std::move(*keys));
    return Runtime::client_on(std::move(runtime), std::move(config));
  } catch (const std::exception& e) {  // of descriptors, or threads
    return public_error(strandlog::Code::kIo,
                        std::string("not enough system resources to create a client: ") + e.what() +
                            "; see ulimit -n and -u");
  }
}

Client Runtime::client_on(std::unique_ptr<Runtime> runtime, ClientConfig config) {
  auto impl = std::make_shared<Client::Impl>(std::move(config), std::move(runtime));
  return Client(impl->runtime.handle_to(impl));
}

Admin Client::admin() { return Admin(impl_); }

std::map<std::string, BrokerStatistics> Client::statistics() const {
  std::map<std::string, BrokerStatistics> all;
  impl_->runtime.run([&](Core& core, Time) { all = core.requests().statistics(); });
  return all;
}

void Client::interrupt() noexcept { impl_->runtime.interrupt(); }

}  // namespace strandlog::client

// Broker: the public front of Broker::Impl.
#include "strandlog/broker.h"

#include "broker/embedded/broker_thread.h"

namespace strandlog {

Broker::Broker(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Broker::Broker(Broker&&) noexcept = default;
Broker& Broker::operator=(Broker&&) noexcept = default;
Broker::~Broker() = default;

client::Result<Broker> Broker::start(BrokerOptions options) {
  const auto timeout = options.start_timeout;
  auto launched = Impl::launch(std::move(options));
  if (!launched.ok()) return to_public(launched.error());
  Impl& impl = **launched;
  // A recovery cannot be interrupted, so a timeout would only discard it.
  auto started = impl.await(Impl::Stage::kOpen, std::chrono::milliseconds::max());
  if (started.ok() && impl.is_seedless_member()) {
    // The other members may need its address before they can start.
    constexpr std::chrono::milliseconds kRunningPeersTimeout{3000};
    started = impl.await(Impl::Stage::kReady, std::min(timeout, kRunningPeersTimeout));
    if (!started.ok() && started.error().code == Code::kTimeout) started = {};
  } else if (started.ok() && impl.settings().broker.seeds.empty()) {
    started = impl.await(Impl::Stage::kReady, timeout);
  }
  if (!started.ok()) return to_public(started.error());
  return Broker(std::move(*launched));
}

std::vector<std::string> Broker::servers() const { return {impl_->settings().broker.advertise}; }
std::string Broker::peer_address() const { return impl_->settings().broker.advertise_peer; }
std::string Broker::http_address() const { return impl_->settings().listen_http; }

std::string Broker::kafka_servers() const {
  const auto& listeners = impl_->settings().broker.kafka.listeners;
  return listeners.empty() ? "" : listeners.front().advertise;
}

client::Result<void> Broker::wait_until_ready(std::chrono::milliseconds timeout) {
  return to_public(impl_->await(Impl::Stage::kReady, timeout));
}

client::Result<void> Broker::stop() { return to_public(impl_->end(Impl::End::kOrderly)); }

}  // namespace strandlog

#include "tests/sim/kafka_link.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/endian.h"

namespace strandlog::sim {

void Coroutines::poke() {
  const Time next = std::max(scheduler_.next_deadline(), now());
  if (next >= *due_) return;
  *due_ = next;
  schedule_.at(next, [this, next, weak = std::weak_ptr(due_)] {
    if (weak.expired() || *due_ != next) return;
    scheduler_.run(now());
    *due_ = Time{INT64_MAX};
    poke();
  });
}

Task<bool> Coroutines::wait_ms(int64_t ms) {
  broker::Scheduler::Pending<bool> timer(scheduler_, now().plus_ms(ms));
  poke();
  co_await timer;
  co_return true;
}

void KafkaLink::point_at(const std::string& address) {
  if (std::exchange(address_, address) != address) close();
}

void KafkaLink::close() {
  socket_.reset();
  unsent_.clear();
  received_.clear();
  for (const auto& on_response : std::exchange(waiting_, {})) on_response({});
  coroutines_.poke();
}

void KafkaLink::send(const std::vector<Bytes>& request, std::function<void(Bytes)> on_response) {
  waiting_.emplace_back(
      [this, request, on_response = std::move(on_response)](const Bytes& response) {
        if (!response.empty()) streams_.on_exchange(request, response);
        on_response(response);
      });
  for (const Bytes& piece : request)
    unsent_.insert(unsent_.end(), piece.view().begin(), piece.view().end());
  if (!socket_) socket_ = streams_.connect(address_, [this](StreamEvent::Kind) { transfer(); });
  if (!socket_) return close();
  transfer();
}

void KafkaLink::transfer() {
  while (!unsent_.empty()) {
    const auto written = socket_->write(unsent_);
    if (!written.ok() || *written == 0) break;
    unsent_.erase(unsent_.begin(), unsent_.begin() + static_cast<ptrdiff_t>(*written));
  }
  std::array<uint8_t, Streams::kWindowBytes> buffer;
  auto count = socket_->read(buffer);
  for (; count.ok() && *count > 0; count = socket_->read(buffer)) {
    received_.insert(received_.end(), buffer.begin(),
                     buffer.begin() + static_cast<ptrdiff_t>(*count));
  }
  while (received_.size() >= 4 &&
         received_.size() >= 4 + size_t{load_be<uint32_t>(received_.data())}) {
    const uint32_t size = load_be<uint32_t>(received_.data());
    CHECK(!waiting_.empty());
    waiting_.front()(Bytes::copy(ByteView(received_).subspan(4, size)));
    waiting_.pop_front();
    received_.erase(received_.begin(), received_.begin() + 4 + size);
  }
  if (!count.ok()) close();
  coroutines_.poke();
}

}  // namespace strandlog::sim

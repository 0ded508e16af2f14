#include "wire/stream/poller.h"

#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

namespace strandlog::wire {

void Poller::reset() {
  if (epoll_ >= 0) ::close(std::exchange(epoll_, -1));
  unchanged_calls_ = 0;
}

void Poller::watch(std::span<const pollfd> items) {
  epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  for (size_t i = 0; i < items.size() && epoll_ >= 0; ++i) {
    epoll_event interest{EPOLLIN, {.u64 = i}};
    // Not through libc: ThreadSanitizer would see this use of a libzmq descriptor but not its
    // close, and report a race with the next owner of the number.
    if (::syscall(SYS_epoll_ctl, epoll_, EPOLL_CTL_ADD, items[i].fd, &interest) != 0) reset();
  }
}

bool Poller::poll(std::span<pollfd> items, int timeout_ms) {
  constexpr size_t kCallsToPayOff = 16;  // while links come and go, poll(2) is cheaper
  if (!std::ranges::equal(items, last_fds_, {}, &pollfd::fd)) {
    reset();
    last_fds_.resize(items.size());
    std::ranges::transform(items, last_fds_.begin(), &pollfd::fd);
  }
  if (++unchanged_calls_ == kCallsToPayOff) watch(items);
  std::array<epoll_event, 64> ready;
  if (epoll_ >= 0) {
    const int count =
        ::epoll_wait(epoll_, ready.data(), static_cast<int>(ready.size()), timeout_ms);
    if (count <= 0) return false;
    for (const epoll_event& event : std::span(ready).first(static_cast<size_t>(count)))
      items[event.data.u64].revents = POLLIN;
    if (count < std::ssize(ready)) return true;
    timeout_ms = 0;  // there may be more
  }
  return ::poll(items.data(), items.size(), timeout_ms) > 0;
}

}  // namespace strandlog::wire

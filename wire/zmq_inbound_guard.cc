#include "wire/zmq_inbound_guard.h"

#include <fcntl.h>
#include <malloc.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <bit>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <system_error>
#include <utility>

#include "base/background_thread.h"
#include "base/log.h"
#include "wire/tcp_counters.h"

namespace strandlog::wire {
namespace {

// A check costs two system calls per connection. So the guard only samples the size of the
// process at every tick, and checks when it has grown or the last check is old.
constexpr int kGuardTickMs = 20;
constexpr uint64_t kGrowthBetweenChecks = 4u << 20;
constexpr auto kLongestBetweenChecks = std::chrono::milliseconds(500);
// On a busy machine, ZeroMQ needs seconds to free the frames of a closed connection.
constexpr unsigned kLastTrimTick = 512;

/// Zero if `statm`, the open /proc/self/statm, cannot be read.
uint64_t resident_bytes(int statm) {
  std::array<char, 128> text{};
  if (::pread(statm, text.data(), text.size() - 1, 0) <= 0) return 0;
  const char* second = std::strchr(text.data(), ' ');
  if (second == nullptr) return 0;
  return std::strtoull(second, nullptr, 10) * static_cast<uint64_t>(::getpagesize());
}

/// With a reset, because a client that is blocked in a send would not notice an orderly close.
bool reset_socket(int fd) {
  const linger at_once{1, 0};
  return ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once) == 0 &&
         ::shutdown(fd, SHUT_RDWR) == 0;
}

bool has_local_port(int fd, uint16_t port) {
  sockaddr_in6 address{};  // IPv4 has its port in the same place
  socklen_t size = sizeof address;
  return ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0 &&
         (address.sin6_family == AF_INET || address.sin6_family == AF_INET6) &&
         ntohs(address.sin6_port) == port;
}

std::optional<uint64_t> bytes_read_from(int fd) {
  const auto counters = tcp_counters(fd);
  return counters ? std::optional(counters->bytes_read) : std::nullopt;
}

}  // namespace

InboundGuard::InboundGuard(Source monitor, InboundLimits::Options limits, ClosedBaselines baselines,
                           std::function<size_t()> max_connections, bool owns_process)
    : monitor_(std::move(monitor)),
      limits_(limits),
      baselines_(baselines),
      max_connections_(std::move(max_connections)),
      owns_process_(owns_process),
      wake_fd_(::eventfd(0, EFD_CLOEXEC)) {
  if (wake_fd_ < 0) throw std::system_error(errno, std::generic_category(), "eventfd");
  thread_ = background_thread("inbound-guard", [this] { run(); });
}

InboundGuard::~InboundGuard() {
  is_stopping_ = true;
  (void)::eventfd_write(wake_fd_, 1);
  thread_.join();
  ::close(wake_fd_);
}

void InboundGuard::received(int fd, size_t bytes) {
  const std::lock_guard lock(mutex_);
  received_[fd] += bytes;
}

void InboundGuard::drained() {
  const std::lock_guard lock(mutex_);
  ++times_drained_;
}

std::set<int> InboundGuard::take_accepted() {
  std::unique_lock lock(mutex_);
  ++lists_asked_;
  (void)::eventfd_write(wake_fd_, 1);
  has_listed_.wait(lock, [this] { return lists_complete_ == lists_asked_; });
  return std::exchange(accepted_, {});
}

void InboundGuard::reject(int fd, const char* limit) { close_connection({fd, limit, 0}); }

// If ZeroMQ has just closed `fd`, the number may belong to something else. Another client of the
// broker would connect again, but an application's socket must stay as it is.
bool InboundGuard::reset_connection(int fd) const {
  if (owns_process_) return reset_socket(fd);
  if (!has_local_port(fd, port_)) return false;  // closing a file's copy would release its locks
  const int copy = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  const bool is_reset = has_local_port(copy, port_) && reset_socket(copy);
  if (copy >= 0) ::close(copy);
  return is_reset;
}

void InboundGuard::close_connection(const InboundLimits::Violation& violation) {
  if (!reset_connection(violation.fd)) return;
  ++closed_;
  LOG(kWarn, "closed a connection that exceeded a limit", kv("limit", violation.limit),
      kv("backlog_bytes", violation.backlog));
}

void InboundGuard::track_connections() {
  std::unique_lock lock(mutex_);
  const uint64_t asked = lists_asked_;
  lock.unlock();
  std::set<int> accepted;
  monitor_.may_have_news = true;
  while (const auto event = next_monitor_event(monitor_)) {
    limits_.remove(event->fd);
    if (event->kind != ZMQ_EVENT_ACCEPTED) continue;
    accepted.insert(event->fd);
    const size_t max_connections = max_connections_();
    if (limits_.size() < max_connections) {
      limits_.add(event->fd);
      is_full_ = is_full_ && limits_.size() > max_connections / 2;
      continue;
    }
    (void)reset_connection(event->fd);
    ++closed_;
    if (!std::exchange(is_full_, true)) {
      LOG(kWarn, "refusing connections: too few file descriptors; raise the limit (ulimit -n)",
          kv("connections", limits_.size()));
    }
  }
  open_ = limits_.size();
  lock.lock();
  accepted_.merge(accepted);
  lists_complete_ = asked;
  has_listed_.notify_one();
}

void InboundGuard::run() {
  const int statm = owns_process_ ? ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC) : -1;
  std::array<pollfd, 2> waits{{{wake_fd_, POLLIN, 0}, {monitor_.fd, POLLIN, 0}}};
  auto checked_at = std::chrono::steady_clock::now();
  uint64_t checked_resident = 0;
  unsigned ticks_since_close = kLastTrimTick;
  while (!is_stopping_) {
    // What ZeroMQ frees after a close must leave the process, or the next growth would start
    // higher.
    if (ticks_since_close < kLastTrimTick && std::has_single_bit(++ticks_since_close))
      ::malloc_trim(0);
    InboundLimits::Observation now;
    now.resident_bytes = resident_bytes(statm);
    const auto time = std::chrono::steady_clock::now();
    const bool is_due = now.resident_bytes == 0 || time - checked_at >= kLongestBetweenChecks ||
                        now.resident_bytes >= checked_resident + kGrowthBetweenChecks;
    checked_resident = std::min(checked_resident, now.resident_bytes);
    if (is_due) {
      const std::lock_guard lock(mutex_);
      now.received.swap(received_);
      now.times_drained = times_drained_;
    }
    track_connections();  // after the swap, so that every connection named there is known
    if (is_due) {
      const auto elapsed = std::chrono::duration_cast<std::chrono::milliseconds>(time - checked_at);
      now.elapsed_ms = static_cast<uint64_t>(elapsed.count());
      now.bytes_read = bytes_read_from;
      now.other_closed_baseline = baselines_.other;
      const std::vector<InboundLimits::Violation> violations = limits_.check(now);
      baselines_.own = limits_.closed_baseline();
      for (const auto& violation : violations) {
        close_connection(violation);
        if (owns_process_) ticks_since_close = 0;
      }
      checked_at = time;
      checked_resident = now.resident_bytes;
    }
    const bool has_work =
        limits_.size() > 0 || ticks_since_close < kLastTrimTick || baselines_.own != UINT64_MAX;
    (void)::poll(waits.data(), waits.size(), has_work ? kGuardTickMs : -1);
    eventfd_t wakes = 0;
    if (waits[0].revents != 0) (void)::eventfd_read(wake_fd_, &wakes);
  }
  baselines_.own = UINT64_MAX;
  if (statm >= 0) ::close(statm);
}

}  // namespace strandlog::wire

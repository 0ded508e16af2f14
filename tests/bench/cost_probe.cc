// A library for LD_PRELOAD that watches a broker's event loop, and can make its disk as slow as a
// cloud volume. It shares a Probe with tests/bench/width.py through the file in COST_PROBE_FILE.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdarg>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <mutex>
#include <thread>

struct epoll_event;
struct pollfd;

namespace {

struct Probe {
  std::atomic<int64_t> bytes_per_ms;  ///< of the imitated volume; 0: the real disk
  std::atomic<int64_t> latency_us;
  std::atomic<int64_t> loop_opens;
  std::atomic<int64_t> longest_iteration_us;  ///< in CPU time
  std::atomic<int64_t> segment_writes;
};

Probe unshared;
Probe* probe = &unshared;
thread_local bool is_loop = false;

template <class Function>
Function* original(Function* /*replacement*/, const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

void end_iteration() {
  static int64_t began_us = 0;
  if (!is_loop) return;
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  const int64_t now_us = used.tv_sec * 1'000'000 + used.tv_nsec / 1000;
  if (now_us - began_us > probe->longest_iteration_us)
    probe->longest_iteration_us = now_us - began_us;
  began_us = now_us;
}

__attribute__((constructor)) void attach() {
  const char* path = std::getenv("COST_PROBE_FILE");
  const int file = path == nullptr ? -1 : open(path, O_RDWR | O_CLOEXEC);
  if (file < 0) return;
  void* mapped = mmap(nullptr, sizeof(Probe), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped != MAP_FAILED) probe = static_cast<Probe*>(mapped);
  close(file);
  is_loop = true;
}

// Transfers take turns. The latency of one overlaps with the others.
void pass_through_volume(int64_t bytes) {
  using Clock = std::chrono::steady_clock;
  static std::mutex mutex;
  static Clock::time_point busy_until;
  const int64_t rate = probe->bytes_per_ms;
  if (rate == 0 || bytes <= 0) return;
  std::unique_lock lock(mutex);
  const Clock::time_point now = Clock::now();
  busy_until = std::max(busy_until, now) + std::chrono::microseconds(1000 * bytes / rate);
  const auto done = std::max(busy_until, now + std::chrono::microseconds(probe->latency_us));
  lock.unlock();
  std::this_thread::sleep_until(done);
}

int64_t bytes_from_device() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return 512 * usage.ru_inblock;
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc's names are reserved
extern "C" {

ssize_t pread(int fd, void* into, size_t size, off_t at) {
  static const auto next = original(pread, "pread");
  const int64_t before = bytes_from_device();
  const ssize_t moved = next(fd, into, size, at);
  pass_through_volume(bytes_from_device() - before);
  return moved;
}

ssize_t pwritev2(int fd, const iovec* pieces, int count, off_t at, int flags) {
  static const auto next = original(pwritev2, "pwritev2");
  const ssize_t moved = next(fd, pieces, count, at, flags);
  if (flags == 0) ++probe->segment_writes;
  pass_through_volume(moved);
  return moved;
}

ssize_t pwritev(int fd, const iovec* pieces, int count, off_t at) {
  return pwritev2(fd, pieces, count, at, 0);
}

int openat(int directory, const char* path, int flags, ...) {
  static const auto next = original(openat, "openat");
  va_list more;
  va_start(more, flags);
  const mode_t mode = (flags & O_CREAT) == 0 ? 0 : va_arg(more, mode_t);
  va_end(more);
  if (is_loop && (flags & O_DIRECTORY) == 0) ++probe->loop_opens;
  return next(directory, path, flags, mode);
}

// The loop calls it between iterations.
int epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) {
  static const auto next = original(epoll_wait, "epoll_wait");
  end_iteration();
  return next(epoll, events, count, timeout_ms);
}

// The loop waits here while connections come and go. libzmq polls single sockets within an
// iteration.
int poll(pollfd* items, unsigned long count, int timeout_ms) {
  static const auto next = original(poll, "poll");
  if (count > 1) end_iteration();
  return next(items, count, timeout_ms);
}

}  // extern "C"
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

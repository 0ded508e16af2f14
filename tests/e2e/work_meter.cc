// A library for LD_PRELOAD that counts the work of a broker's event loop, whatever the machine's
// load. Nearly all work on a request allocates, compares or copies memory, so it counts those.
//
// The file in WORK_METER_FILE holds one 64-bit number: the most work of one iteration.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>

struct epoll_event;

namespace {

constexpr uint64_t kWorkPerAllocation = 4;  // a comparison counts 1
constexpr uint64_t kBytesPerWork = 64;

// Only the event loop's thread has the file.
__attribute__((tls_model("initial-exec"))) thread_local volatile uint64_t* most_work = nullptr;
__attribute__((tls_model("initial-exec"))) thread_local uint64_t work = 0;

__attribute__((constructor)) void open_meter() {
  const char* path = std::getenv("WORK_METER_FILE");
  const int file = path == nullptr ? -1 : open(path, O_RDWR | O_CLOEXEC);
  if (file < 0) return;
  void* mapped = mmap(nullptr, sizeof(uint64_t), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped != MAP_FAILED) most_work = static_cast<uint64_t*>(mapped);
  close(file);
}

template <class Function>
Function* original(Function* /*replacement*/, const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

}  // namespace

extern "C" {

void* malloc(size_t size) noexcept {
  static const auto next = original(malloc, "malloc");
  work += kWorkPerAllocation;
  return next(size);
}

int memcmp(const void* left, const void* right, size_t size) noexcept {
  static const auto next = original(memcmp, "memcmp");
  ++work;
  return next(left, right, size);
}

void* memcpy(void* to, const void* from, size_t size) noexcept {
  static const auto next = original(memcpy, "memcpy");
  work += 1 + size / kBytesPerWork;
  return next(to, from, size);
}

// The loop calls it between iterations.
int epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) {
  static const auto next = original(epoll_wait, "epoll_wait");
  if (most_work != nullptr && work > *most_work) *most_work = work;
  work = 0;
  return next(epoll, events, count, timeout_ms);
}

}  // extern "C"

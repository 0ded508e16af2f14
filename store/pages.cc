// Page-aligned memory, and reading page by page.
#include "store/pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <set>

#include "base/log.h"

namespace strandlog::store {
namespace {

/// Nothing could be acknowledged without the memory, and a restart recovers from the journal.
[[noreturn]] void stop_without_memory(uint64_t bytes) {
  LOG(kError, "out of memory: lower memory.budget, or raise the limit of the process",
      kv("bytes", bytes));
  flush_log();
  std::abort();
}

/// Hands out halves of huge pages. A page goes back to the kernel when both are free.
class HugePages {
 public:
  static constexpr size_t kHalf = 1u << 20, kWhole = 2 * kHalf;

  static HugePages& instance() {
    static auto* const pages = new HugePages;  // other threads may free during exit
    return *pages;
  }
  uint8_t* take() {
    const std::lock_guard lock(mutex_);
    if (!free_.empty()) return free_.extract(free_.begin()).value();
    void* mapped =
        ::mmap(nullptr, 2 * kWhole, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (mapped == MAP_FAILED) stop_without_memory(kWhole);
    const size_t before = (kWhole - reinterpret_cast<uintptr_t>(mapped) % kWhole) % kWhole;
    uint8_t* page = static_cast<uint8_t*>(mapped) + before;
    if (before > 0) ::munmap(mapped, before);
    ::munmap(page + kWhole, kWhole - before);
    ::madvise(page, kWhole, MADV_HUGEPAGE);
    free_.insert(page + kHalf);
    return page;
  }
  void give_back(uint8_t* half) {
    uint8_t* page = half - reinterpret_cast<uintptr_t>(half) % kWhole;
    const std::lock_guard lock(mutex_);
    if (free_.erase(half == page ? page + kHalf : page) > 0) {
      ::munmap(page, kWhole);
    } else {
      free_.insert(half);
    }
  }

 private:
  std::mutex mutex_;
  std::set<uint8_t*> free_;
};

}  // namespace

void discard_memory(void* begin, size_t bytes) {
  const auto page = static_cast<size_t>(::getpagesize());
  if (std::align(page, page, begin, bytes) != nullptr)
    ::madvise(begin, bytes / page * page, MADV_DONTNEED);
}

std::unique_ptr<Pages> Pages::lasting(uint64_t bytes) {
  if (bytes != HugePages::kHalf) return std::make_unique<Pages>(bytes);
  return std::unique_ptr<Pages>(new Pages(bytes, HugePages::instance().take()));
}

Pages::Pages(uint64_t bytes)
    : bytes_(page_up(bytes)),
      memory_(static_cast<uint8_t*>(std::aligned_alloc(kPageBytes, page_up(bytes))), Free{false}) {
  if (memory_ == nullptr) stop_without_memory(bytes_);
}

void Pages::discard() {
  if (!memory_.get_deleter().is_half_of_huge_page) discard_memory(data(), bytes_);
}

void Pages::Free::operator()(uint8_t* memory) const {
  if (is_half_of_huge_page) return HugePages::instance().give_back(memory);
  std::free(memory);
}

Result<uint64_t> read_around_damage(Disk& disk, FileHandle file, uint64_t position,
                                    MutableByteView into) {
  auto whole = disk.read(file, position, into);
  if (whole.ok() || whole.error().code != Code::kIo) return whole;
  uint64_t got = 0;
  while (got < into.size()) {
    MutableByteView page = into.subspan(got, std::min<uint64_t>(kPageBytes, into.size() - got));
    auto read = disk.read(file, position + got, page);
    if (!read.ok()) {
      if (read.error().code != Code::kIo) return read;
      std::memset(page.data(), 0, page.size());
      read = uint64_t{page.size()};
    }
    got += *read;
    if (*read < page.size()) break;
  }
  return got;
}

}  // namespace strandlog::store

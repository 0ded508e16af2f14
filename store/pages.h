// Pages: the 4 KiB units of direct I/O and of damage, and memory aligned to them.
#pragma once

#include <cstdint>
#include <memory>

#include "base/bytes.h"
#include "base/env.h"

namespace strandlog::store {

constexpr uint64_t kPageBytes = 4096;

constexpr uint64_t page_down(uint64_t position) { return position & ~(kPageBytes - 1); }
/// The next multiple of a page at or above `bytes`.
constexpr uint64_t page_up(uint64_t bytes) { return (bytes + kPageBytes - 1) & ~(kPageBytes - 1); }

/// Returns the whole pages within a heap allocation to the system. Their content is lost.
void discard_memory(void* begin, size_t bytes);

/// Memory that begins on a page and is whole pages long. Not cleared.
class Pages {
 public:
  explicit Pages(uint64_t bytes);
  /// For memory that is used again and again. At 1 MiB it is half of a huge page, if the kernel has
  /// one. A direct write then pins one page and sends the device one segment, instead of 256.
  static std::unique_ptr<Pages> lasting(uint64_t bytes);
  uint8_t* data() { return memory_.get(); }
  uint64_t size() const { return bytes_; }
  MutableByteView view() { return {memory_.get(), bytes_}; }
  /// Discards the content, so that it takes no memory until the next write. Leaves a huge page
  /// alone.
  void discard();

 private:
  struct Free {
    void operator()(uint8_t* memory) const;
    bool is_half_of_huge_page;
  };
  Pages(uint64_t bytes, uint8_t* half) : bytes_(bytes), memory_(half, Free{true}) {}
  uint64_t bytes_;
  std::unique_ptr<uint8_t, Free> memory_;
};

/// Disk::read, but pages that cannot be read (kIo) come out as zeroes. Blocks.
Result<uint64_t> read_around_damage(Disk& disk, FileHandle file, uint64_t position,
                                    MutableByteView into);

}  // namespace strandlog::store

#include "store/bucket/download_buffers.h"

#include <mutex>

#include "store/pages.h"

namespace strandlog::store {
namespace {

constexpr size_t kMinReusedBytes = 6u << 20, kMaxReusedBytes = 9u << 20, kMaxSpareBuffers = 4;

struct SpareBuffers {
  std::mutex mutex;
  std::vector<std::unique_ptr<std::vector<uint8_t>>> buffers;
};

std::shared_ptr<SpareBuffers> spare_buffers() {
  static std::mutex mutex;
  static std::weak_ptr<SpareBuffers> current;
  const std::lock_guard lock(mutex);
  auto spares = current.lock();
  if (!spares) current = spares = std::make_shared<SpareBuffers>();
  return spares;
}

// malloc keeps freed memory for the thread that allocated it. Each of the many download threads
// would stay at its own peak, which together is several times the cache's share of memory.budget.
void delete_and_release_pages(std::vector<uint8_t>* used) {
  constexpr size_t kMinReleasedBytes = 64u << 10;
  const std::unique_ptr<std::vector<uint8_t>> owned(used);
  if (used->capacity() >= kMinReleasedBytes) discard_memory(used->data(), used->capacity());
}

}  // namespace

std::shared_ptr<std::vector<uint8_t>> take_download_buffer(size_t bytes) {
  auto buffer = std::make_unique<std::vector<uint8_t>>();
  if (bytes < kMinReusedBytes || bytes > kMaxReusedBytes) {
    buffer->reserve(bytes);
    return {buffer.release(), delete_and_release_pages};
  }
  auto spares = spare_buffers();
  if (const std::lock_guard lock(spares->mutex); !spares->buffers.empty()) {
    buffer = std::move(spares->buffers.back());
    spares->buffers.pop_back();
  }
  buffer->clear();
  buffer->reserve(kMaxReusedBytes);
  return {buffer.release(), [spares](std::vector<uint8_t>* used) {
            std::unique_ptr<std::vector<uint8_t>> owned(used);
            const std::lock_guard lock(spares->mutex);
            if (spares->buffers.size() < kMaxSpareBuffers)
              spares->buffers.push_back(std::move(owned));
          }};
}

}  // namespace strandlog::store

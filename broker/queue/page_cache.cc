#include "broker/queue/page_cache.h"

#include <array>

#include "base/crc32c.h"
#include "base/endian.h"

namespace strandlog::broker {
namespace {

constexpr std::string_view kPageMachinePrefix = "pages-";

std::string row_of_page(uint64_t id) {
  std::array<uint8_t, sizeof id> key{};
  store_be(key.data(), id);
  return std::string(text_of(key));
}

}  // namespace

PageCache::Page::Page(PageCache* cache, Bytes bytes)
    : cache_(cache),
      id_(cache != nullptr ? ++cache->last_id_ : 0),
      size_(bytes.size()),
      crc_(crc32c(bytes)),
      bytes_(std::move(bytes)) {
  CHECK(size_ > 0);
  if (cache_ == nullptr) return;
  cache_->in_memory_.emplace_hint(cache_->in_memory_.end(), id_, this);
  cache_->memory_bytes_ += size_;
}

PageCache::Page::~Page() {
  if (cache_ == nullptr) return;
  if (cache_->in_memory_.erase(id_) > 0) {
    cache_->memory_bytes_ -= size_;
  } else {
    cache_->stored_bytes_ -= size_;
    cache_->unused_rows_.push_back(id_);
  }
}

Bytes PageCache::Page::read() const {
  if (!bytes_.empty()) return bytes_;
  auto row = cache_->store_.get(cache_->machine(), row_of_page(id_));
  if (row.ok() && *row && crc32c(**row) == crc_) return std::move(**row);
  cache_->failure_ =
      row.ok() ? Error{Code::kCorruption, "a cached page is missing or corrupt"} : row.error();
  return {};
}

PageCache::PageCache(store::StateStore& store, uint64_t boot, size_t memory_bytes)
    : store_(store), boot_(boot), max_memory_bytes_(memory_bytes) {
  const auto machines = store_.machines();
  if (!machines.ok()) return;
  for (const std::string& name : *machines) {
    if (name.starts_with(kPageMachinePrefix)) store_.discard(name);
  }
}

std::string PageCache::machine() const {
  return std::string(kPageMachinePrefix) + std::to_string(boot_) + "-" +
         std::to_string(generation_);
}

Result<void> PageCache::spill() {
  constexpr size_t kMaxBatchBytes = 2u << 20, kMinErasedRows = 256, kMaxErasedRows = 8192;
  if (stored_bytes_ == 0 && writes_ != Index{}) {
    store_.discard(machine());
    store_.start_flush();  // which frees its space
    ++generation_;
    writes_ = {};
    unused_rows_ = {};
  }
  const bool is_full = memory_bytes_ > max_memory_bytes_ && !has_failed_before_;
  if (!is_full && unused_rows_.size() < kMinErasedRows) return {};
  store::StateBatch batch;
  const size_t erased = std::min(unused_rows_.size(), kMaxErasedRows);
  for (size_t i = 1; i <= erased; ++i)
    batch.erase(row_of_page(unused_rows_[unused_rows_.size() - i]));
  uint64_t bytes = 0;
  auto end = in_memory_.begin();
  for (; is_full && memory_bytes_ - bytes > max_memory_bytes_ * 3 / 4 && bytes < kMaxBatchBytes;
       ++end) {
    batch.put(row_of_page(end->first), end->second->bytes_);
    bytes += end->second->size_;
  }
  TRY(store_.apply(machine(), writes_.plus(1), batch));
  writes_ = writes_.plus(1);
  unused_rows_.resize(unused_rows_.size() - erased);
  for (auto at = in_memory_.begin(); at != end; at = in_memory_.erase(at)) at->second->bytes_ = {};
  memory_bytes_ -= bytes;
  stored_bytes_ += bytes;
  return {};
}

void PageCache::recover() {
  failure_.reset();
  has_failed_before_ = true;
}

}  // namespace strandlog::broker

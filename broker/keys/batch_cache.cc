#include "broker/keys/batch_cache.h"

namespace strandlog::broker {

BatchCache::Found BatchCache::find(const Name& name) {
  const auto [found, is_new] = batches_.try_emplace(name);
  if (!is_new) return {found->second, true};
  order_.push_back(name);
  bytes_ += kNameBytes;
  evict();
  return {};
}

void BatchCache::keep(const Name& name, std::shared_ptr<const UnpackedBatch> batch) {
  const auto found = batches_.find(name);
  if (found == batches_.end() || found->second || batch->memory_bytes() > kMaxBytes / 2) return;
  bytes_ += batch->memory_bytes();
  found->second = std::move(batch);
  evict();
}

void BatchCache::evict() {
  for (; bytes_ > kMaxBytes; order_.pop_front()) {
    const auto oldest = batches_.extract(order_.front());
    bytes_ -= kNameBytes + (oldest.mapped() ? oldest.mapped()->memory_bytes() : 0);
  }
}

}  // namespace strandlog::broker

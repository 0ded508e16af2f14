#include "broker/keys/key_tail.h"

#include <algorithm>

namespace strandlog::broker {

size_t KeyTail::bytes_of(const KeyedBatch& batch) {
  return sizeof batch + batch.keys->memory_bytes();
}

bool KeyTail::has_ids() const {
  return std::ranges::any_of(batches_, [](const KeyedBatch& one) { return one.keys->has_ids(); });
}

void KeyTail::restart(Offset at) {
  *this = {};
  begin_ = end_ = at;
}

void KeyTail::append(KeyedBatch batch) {
  CHECK(batch.base == end_);
  end_ = batch.end;
  if (!batch.keys || batch.keys->entries().empty()) return;
  bytes_ += bytes_of(batch);
  batches_.push_back(std::move(batch));
}

void KeyTail::prepend(Offset from, std::vector<KeyedBatch> batches) {
  CHECK(batches.empty() || batches.back().end <= begin_);
  forget_links();
  begin_ = from;
  for (; !batches.empty(); batches.pop_back()) {
    bytes_ += bytes_of(batches.back());
    batches_.push_front(std::move(batches.back()));
  }
}

void KeyTail::drop_below(Offset offset) {
  begin_ = std::clamp(offset, begin_, end_);
  for (; !batches_.empty() && batches_.front().end <= offset; batches_.pop_front()) {
    bytes_ -= bytes_of(batches_.front());
    forget_links();
  }
}

void KeyTail::forget_links() {
  linked_batches_ = 0;
  links_ = std::vector<Link>();
  buckets_ = std::vector<uint32_t>();
}

// The keys of a partition have the same remainder, so only the hash's upper bits are random.
uint32_t& KeyTail::bucket_of(uint32_t hash) { return buckets_[(hash * buckets_.size()) >> 32]; }

void KeyTail::link_batches() {
  size_t chained = links_.size();
  for (; linked_batches_ < batches_.size(); ++linked_batches_) {
    const auto& entries = batches_[linked_batches_].keys->entries();
    for (uint32_t i = 0; i < entries.size(); ++i)
      links_.push_back({entries[i].hash, static_cast<uint32_t>(linked_batches_), i});
  }
  if (links_.size() >= buckets_.size()) {
    buckets_.assign(2 * links_.size() + 1, 0);
    chained = 0;
  }
  for (; chained < links_.size(); ++chained) {
    Link& link = links_[chained];
    link.older = std::exchange(bucket_of(link.hash), static_cast<uint32_t>(chained + 1));
  }
}

void KeyTail::search(const KeyName& name,
                     const std::function<bool(const KeyedBatch&, const KeyHit&)>& visit) {
  link_batches();
  for (uint32_t next = bucket_of(name.hash); next != 0; next = links_[next - 1].older) {
    const Link& link = links_[next - 1];
    if (link.hash != name.hash) continue;
    const KeyedBatch& batch = batches_[link.batch];
    const RecordKeys::Entry& entry = batch.keys->entries()[link.entry];
    if (batch.keys->name_of(entry) == name && !visit(batch, batch.hit_of(entry))) return;
  }
}

}  // namespace strandlog::broker

#include "broker/coordinator/staged_rows.h"

namespace strandlog::broker {
namespace {
constexpr const char* kStagedHeadKey = "h";
constexpr size_t kStagedBatchBytes = 4u << 20;
}  // namespace

void StagedRows::stage(const std::string& key, std::optional<Bytes> value) {
  unsaved_bytes_ += key.size() + (value ? value->size() : 0);
  unsaved_[key] = std::move(value);
}

void StagedRows::put(const std::string& key, Bytes value) { stage(key, std::move(value)); }

void StagedRows::erase(const std::string& key) {
  if (store_) return stage(key, std::nullopt);
  unsaved_.erase(key);
}

void StagedRows::erase_prefix(const std::string& prefix) {
  for (const auto& [key, value] : scan(prefix)) erase(key);
}

std::map<std::string, Bytes> StagedRows::scan(const std::string& prefix) const {
  std::map<std::string, Bytes> rows;
  for (bool more = store_ != nullptr; more;) {
    auto page =
        store_->scan(machine_, prefix, rows.empty() ? "" : rows.rbegin()->first, kStagedBatchBytes);
    if (!page.ok()) {
      error_ = page.error();
      break;
    }
    for (auto& [key, value] : page->rows)
      rows.emplace_hint(rows.end(), std::move(key), std::move(value));
    more = page->more;
  }
  for (auto at = unsaved_.lower_bound(prefix);
       at != unsaved_.end() && at->first.starts_with(prefix); ++at) {
    if (at->second) {
      rows[at->first] = *at->second;
    } else {
      rows.erase(at->first);
    }
  }
  return rows;
}

// The store's index only counts the writes. The head row has the position in the log.
bool StagedRows::save(const Bytes& head) {
  if (!store_ || error_) return false;
  for (bool is_last = false; !is_last;) {
    store::StateBatch batch;
    auto next = unsaved_.begin();
    for (; next != unsaved_.end() && batch.byte_count() < kStagedBatchBytes; ++next) {
      if (next->second) {
        batch.put(next->first, *next->second);
      } else {
        batch.erase(next->first);
      }
    }
    is_last = next == unsaved_.end();
    batch.put(kStagedHeadKey, is_last ? head : Bytes());
    const auto writes = store_->applied(machine_);
    if (!writes.ok() || !store_->apply(machine_, writes->plus(1), batch).ok()) return false;
    unsaved_.erase(unsaved_.begin(), next);
  }
  unsaved_bytes_ = 0;
  return true;
}

Bytes StagedRows::saved_head() const {
  if (!store_) return {};
  const auto head = store_->get(machine_, kStagedHeadKey);
  return head.ok() ? head->value_or(Bytes()) : Bytes();
}

void StagedRows::clear() {
  unsaved_.clear();
  unsaved_bytes_ = 0;
  if (!store_) return;
  const auto writes = store_->applied(machine_);
  const bool is_empty = writes.ok() && *writes == Index{};
  if (!is_empty && !store_->drop(machine_).ok()) store_ = nullptr;
}

}  // namespace strandlog::broker

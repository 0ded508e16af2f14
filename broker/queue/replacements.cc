#include "broker/queue/replacements.h"

#include "broker/catalog/key_checks.h"

namespace strandlog::broker {

// With a misplaced key, a cancellation could be in another partition.
Result<void> Replacements::follow() {
  view_.reset();
  Replica& leader = *context_.replicas.find(uid_);
  const CatalogTopic* topic = context_.catalog.topic(leader.spec.topic);
  if (topic == nullptr) return Error{Code::kNotFound, "the topic is deleted"};
  TRY(check_keys_are_placed(*topic));
  ASSIGN(const KeyView view, context_.keys.view(leader, leader.stored->next_offset));
  view_.emplace(view);
  compacted_end_ = leader.stored->prefix ? leader.stored->start.offset : Offset{};
  return {};
}

Result<std::optional<KeyHit>> Replacements::last_before(std::string_view key, Offset end) {
  if (!view_) TRY(follow());
  auto last = view_->last_kept(key, end);
  if (!last.ok()) view_.reset();  // the index may have started over
  return last;
}

Result<std::optional<Offset>> Replacements::find_replaced(const RecordChunk& chunk,
                                                          const QueuedRecord& record) {
  constexpr size_t kMaxRecentKeys = 512;
  const std::string key(chunk.key_of(record));
  if (key.size() > wire::kMaxIndexedKeyBytes) return std::optional<Offset>();
  if (const auto recent = recent_.find(key);
      recent != recent_.end() && recent->second < record.offset)
    return std::optional(std::exchange(recent->second, record.offset));
  ASSIGN(const std::optional<KeyHit> last, last_before(key, record.offset));
  if (!last) return std::optional<Offset>();
  if (recent_.size() >= kMaxRecentKeys) recent_.clear();
  recent_[key] = record.offset;
  return std::optional(last->offset);
}

Replacements::Verdict Replacements::judge(const RecordChunk& chunk, const QueuedRecord& record) {
  if (record.is_tombstone) return Verdict::kReplaced;
  if (record.key == 0 || record.key_bytes > wire::kMaxIndexedKeyBytes) return Verdict::kCurrent;
  const auto last = last_before(chunk.key_of(record), Offset{UINT64_MAX});
  if (!last.ok()) return Verdict::kUnknown;
  // Since the chunk was read, compaction may have removed the job and then its tombstone.
  const bool is_replaced = *last ? (*last)->offset > record.offset : record.offset < compacted_end_;
  return is_replaced ? Verdict::kReplaced : Verdict::kCurrent;
}

}  // namespace strandlog::broker

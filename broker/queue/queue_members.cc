#include "broker/queue/queue_members.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {
constexpr int64_t kForgetMemberMs = 600'000;
}  // namespace

QueueMembers::Entry* QueueMembers::keep(const Key& key, Time until) {
  if (entries_.size() >= kMaxEntries && !entries_.contains(key)) return nullptr;
  Entry& entry = entries_[key];
  entry.expires = std::max(entry.expires, until.plus_ms(kForgetMemberMs));
  return &entry;
}

std::optional<QueueMembers::Job> QueueMembers::suspect_of(const Key& key) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ? std::nullopt : found->second.suspect;
}

void QueueMembers::set_suspect(const Key& key, std::optional<Job> job, Time until) {
  if (Entry* entry = keep(key, until)) entry->suspect = job;
}

uint32_t QueueMembers::batch_limit(const Key& key, uint32_t wanted) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ? wanted : std::min(wanted, found->second.batch_limit);
}

void QueueMembers::on_delivered(const Key& key, Time now) {
  if (const auto found = entries_.find(key); found != entries_.end()) found->second.delivered = now;
}

void QueueMembers::on_acknowledged(const Key& key, uint64_t jobs, bool is_late, Time now,
                                   int64_t lock_ms) {
  const bool was_too_many = is_late && jobs > 1;
  if (!was_too_many && !entries_.contains(key)) return;
  Entry* entry = keep(key, now.plus_ms(lock_ms));
  if (entry == nullptr) return;
  const std::optional<Time> delivered = std::exchange(entry->delivered, std::nullopt);
  uint64_t limit = entry->batch_limit;
  if (was_too_many) {
    limit = std::min(limit, jobs / 2);
  } else if (delivered && now < delivered->plus_ms(lock_ms / 4)) {
    limit *= 2;
  }
  entry->batch_limit = static_cast<uint32_t>(std::min<uint64_t>(limit, UINT32_MAX));
}

void QueueMembers::expire(Time now) {
  std::erase_if(entries_, [now](const auto& one) { return one.second.expires <= now; });
}

}  // namespace strandlog::broker

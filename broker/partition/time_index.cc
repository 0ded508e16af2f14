#include "broker/partition/time_index.h"

#include <algorithm>
#include <array>

#include "base/endian.h"
#include "base/record_batch.h"
#include "broker/catalog/catalog.h"

namespace strandlog::broker {
namespace {
// Rows: store/format.md, "State".
constexpr std::string_view kTimesMachine = "times";
constexpr size_t kStretchKeyBytes = 24;
constexpr size_t kStretchValueBytes = 32;
constexpr size_t kBytesWithoutLead = 24;
constexpr int64_t kSaveTimesMs = 30'000;
constexpr uint64_t kFollowBytes = 1u << 20;
}  // namespace

void TimeIndex::load() {
  for (std::string after;;) {
    const auto page = state_store_.scan(kTimesMachine, {}, after, 1u << 20);
    if (!page.ok()) return;
    for (const auto& [key, value] : page->rows) {
      after = key;
      if (key.size() != kStretchKeyBytes || value.size() < kBytesWithoutLead) continue;
      GroupId group;
      std::copy_n(key.begin(), group.bytes.size(), group.bytes.begin());
      const Offset first{load_be<uint64_t>(view_of(key).data() + group.bytes.size())};
      Stretch& stretch = logs_[group].stretches[first];
      stretch = {Offset{load_le<uint64_t>(value.data())}, load_le<int64_t>(value.data() + 8),
                 load_le<uint32_t>(value.data() + 16), std::nullopt, std::nullopt};
      if (value.size() >= kStretchValueBytes) stretch.lead_ms = load_le<int64_t>(value.data() + 24);
      if (const auto stored = load_le<uint32_t>(value.data() + 20)) stretch.records = stored - 1;
    }
    if (!page->more) return;
  }
}

void TimeIndex::tick() {
  std::ranges::sort(grown_);
  grown_.erase(std::unique(grown_.begin(), grown_.end()), grown_.end());
  for (const Uid uid : std::exchange(grown_, {})) {
    const Replica* replica = replicas_.find(uid);
    if (replica && replica->group && !is_internal_topic(replica->spec.topic_name)) follow(*replica);
  }
  std::vector<GroupId> groups;
  pruning_.start(turn_.now, kSaveTimesMs + Sweep<GroupId>::idle_period_ms(logs_.size()));
  pruning_.step(turn_.now, logs_,
                [&](const GroupId& group, const Log&) { groups.push_back(group); });
  for (const GroupId& group : groups) prune(group);
  if (turn_.now < next_save_) return;
  next_save_ = turn_.now.plus_ms(kSaveTimesMs);
  save();
}

// Never reads the disk: entries that have left memory become a gap.
void TimeIndex::follow(const Replica& replica) {
  const Uid uid = replica.spec.uid;
  const GroupId& group = replica.spec.group;
  Log& log = logs_[group];
  const Index from = std::max(log.followed_to, replica.stored->start.index).plus(1);
  log.followed_to = replica.commit;
  store::ReadResult result;
  for (Index next = from; next <= replica.commit && store_.is_in_memory(uid, next);
       next = result.last.plus(1)) {
    const auto ready = store_.read({uid, next, replica.commit, kFollowBytes}, 0, result);
    if (!ready.ok() || !*ready || result.last < next) return;
    for_each_entry(result.pieces, group, [&](const EntryView& entry) {
      add(group, log, entry);
      return true;
    });
  }
}

void TimeIndex::add(const GroupId& group, Log& log, const EntryView& entry) {
  const Offset first = entry.header.base_offset;
  if (entry.header.record_count == 0) return;
  auto& stretches = log.stretches;
  auto at = stretches.upper_bound(first);
  const bool has_previous = at != stretches.begin();
  if (has_previous && (--at)->second.end > first) return;
  if (!has_previous || at->second.end < first || at->second.bytes >= kStretchBytes) {
    at = stretches.emplace(first, Stretch{}).first;
  }
  Stretch& stretch = at->second;
  stretch.end = entry.header.next_offset();
  stretch.bytes += entry.whole.size();
  if (stretch.records) *stretch.records += records_in(entry.header, entry.body);
  // A lookup finds only records, so a marker's timestamp must not be the highest.
  if (const auto batch = decode_batch_header(entry.body);
      batch.ok() && entry.header.kind == EntryKind::kData) {
    stretch.max_timestamp_ms = std::max(stretch.max_timestamp_ms, batch->max_timestamp_ms);
    const int64_t lead_ms = std::max<int64_t>(batch->max_timestamp_ms, 0) -
                            std::max<int64_t>(entry.header.append_time_ms, 0);
    if (stretch.lead_ms) stretch.lead_ms = std::max(*stretch.lead_ms, lead_ms);
  }
  if (std::exchange(log.last_unsaved, at->first) != at->first) unsaved_.insert({group, at->first});
}

std::optional<std::pair<Offset, TimeIndex::Stretch>> TimeIndex::find(const GroupId& group,
                                                                     Offset offset) const {
  const auto log = logs_.find(group);
  if (log == logs_.end()) return std::nullopt;
  auto at = log->second.stretches.upper_bound(offset);
  if (at == log->second.stretches.begin() || (--at)->second.end <= offset) return std::nullopt;
  return *at;
}

Offset TimeIndex::next_after(const GroupId& group, Offset offset) const {
  const auto log = logs_.find(group);
  if (log == logs_.end()) return Offset{UINT64_MAX};
  const auto next = log->second.stretches.upper_bound(offset);
  return next == log->second.stretches.end() ? Offset{UINT64_MAX} : next->first;
}

void TimeIndex::prune(const GroupId& group) {
  const Replica* replica = replicas_.find(group);
  // Records that are hidden but still stored keep their stretches, because their trim needs those.
  Offset start =
      replica ? first_kept(replica->stored->start, replica->stored->prefix) : Offset{UINT64_MAX};
  if (replica && replica->stored->start.has_remote())
    start = std::max(start, replica->stored->start.offset);
  auto& stretches = logs_.at(group).stretches;
  while (!stretches.empty() && stretches.begin()->second.end <= start) {
    unsaved_.insert({group, stretches.begin()->first});
    stretches.erase(stretches.begin());
  }
  if (!replica) logs_.erase(group);
}

// A change that is not saved costs only a read after the next restart.
void TimeIndex::save() {
  store::StateBatch batch;
  while (!unsaved_.empty() && batch.byte_count() < store::kMaxStateBatch / 2) {
    const auto [group, first] = unsaved_.extract(unsaved_.begin()).value();
    if (const auto log = logs_.find(group); log != logs_.end()) log->second.last_unsaved.reset();
    std::array<uint8_t, kStretchKeyBytes> key{};
    std::ranges::copy(group.bytes, key.begin());
    store_be(key.data() + group.bytes.size(), first.value);
    const auto found = find(group, first);
    if (!found || found->first != first) {
      batch.erase(std::string(text_of(key)));
      continue;
    }
    const auto lead_ms =
        may_save_leads_ && may_save_leads_() ? found->second.lead_ms : std::nullopt;
    std::vector<uint8_t> value(lead_ms ? kStretchValueBytes : kBytesWithoutLead);
    if (lead_ms) store_le(value.data() + kBytesWithoutLead, *lead_ms);
    store_le(value.data(), found->second.end.value);
    store_le(value.data() + 8, found->second.max_timestamp_ms);
    store_le(value.data() + 16, static_cast<uint32_t>(found->second.bytes));
    if (const auto records = found->second.records; records && *records < UINT32_MAX)
      store_le(value.data() + 20, static_cast<uint32_t>(*records + 1));
    batch.put(std::string(text_of(key)), Bytes::take(std::move(value)));
  }
  if (batch.changes().empty()) return;
  const auto saves = state_store_.applied(kTimesMachine);
  if (saves.ok() && state_store_.apply(kTimesMachine, saves->plus(1), batch).ok())
    state_store_.start_flush();
}

}  // namespace strandlog::broker

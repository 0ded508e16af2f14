#include "broker/log/remote_cache.h"

#include "broker/catalog/backup_rows.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxRemoteDownloads = 6;  // of pages, and as many of objects
constexpr size_t kMaxWaitingDownloads = 4096;
constexpr size_t kMaxEvictedInUse = 2;
constexpr int kQuietDownloadFailures = 2;
constexpr uint64_t kMinSlotBytes = 4096, kMinPageCacheBytes = 1u << 20;
constexpr size_t kPositionStepBytes = 64u << 10;
// An object keeps its memory while it is being read, but not for longer than its turn.
constexpr int64_t kObjectInUseMs = 1000, kObjectTurnMs = 10'000;
constexpr int64_t kKeepRangeMs = 3000;
constexpr int64_t kKeepUnusedMs = 30'000, kDownloadRetryMs = 1000, kReadEventMs = 60'000;

int64_t retry_ms(int failures) { return failures <= kQuietDownloadFailures ? 0 : kDownloadRetryMs; }

std::string url_of(const store::RemoteLog& log, const store::RemoteNode& node) {
  return store::folder_url(log.sources.at(node.source)) + node.name;
}

bool are_valid_entries(ByteView entries, const GroupId& group) {
  do {
    const auto entry = decode_entry(entries, group);
    if (!entry.ok() || !check_kind_is_known(entry->header).ok()) return false;
    entries = entries.subspan(entry->whole.size());
  } while (!entries.empty());
  return true;
}

std::map<Offset, size_t> positions_in(ByteView entries, const GroupId& group) {
  std::map<Offset, size_t> positions{{Offset{}, 0}};
  for (size_t at = 0; at < entries.size();) {
    const EntryHeader header = decode_entry_header(entries.subspan(at), group).value();
    if (at >= positions.rbegin()->second + kPositionStepBytes) positions[header.base_offset] = at;
    at += kEntryHeaderBytes + header.body_bytes;
  }
  return positions;
}

}  // namespace

RemoteCache::Slot RemoteCache::new_slot(const store::RemoteLog& log,
                                        const store::RemoteNode& node) const {
  // A page is kept decoded. One with very many aborted transactions must still fit beside its
  // parents.
  const uint64_t bytes = node.level > 0
                             ? std::min(3 * node.size, context_.config.archive.cache_bytes / 16)
                             : node.size;
  return {store::download_node(
              log, node, {context_.config.archive.url, other_archives(context_.catalog).locations}),
          log.sources[node.source].group, std::max(bytes, kMinSlotBytes)};
}

Result<RemoteCache::Content*> RemoteCache::get(const store::RemoteLog& log,
                                               const store::RemoteNode& node, Uid reader,
                                               store::ObjectRequest::Range range) {
  Pool& pool = node.level > 0 ? pages_ : data_;
  std::string url = url_of(log, node);
  if (range.size > 0) url += " " + std::to_string(range.offset) + "+" + std::to_string(range.size);
  if (!pool.slots.contains(url)) {
    if (objects_ == nullptr || pool.waiting.size() >= kMaxWaitingDownloads)
      return Error{Code::kUnreachable, "too many reads are waiting for the archive: retry"};
    Slot& added = pool.slots.emplace(url, new_slot(log, node)).first->second;
    added.request.range = range;
    if (range.size > 0) added.bytes = std::max(range.size, kMinSlotBytes);
    pool.waiting.push_back(&added);
    is_dirty_ = true;
  }
  Slot& slot = pool.slots.at(url);
  slot.used_at = context_.turn.now;
  is_dirty_ |=
      slot.state == Slot::State::kLoaded && !pool.waiting.empty();  // it may be read to its end
  if (slot.state == Slot::State::kLoaded) return slot.content.get();
  slot.readers.insert(reader);
  if (slot.state == Slot::State::kFailed &&
      context_.turn.now >= slot.ended_at.plus_ms(retry_ms(slot.failures))) {
    slot.state = Slot::State::kWaiting;
    pool.waiting.push_back(&slot);
    is_dirty_ = true;
  }
  if (slot.failures <= kQuietDownloadFailures) return Error{Code::kBusy, {}};
  failed_[reader] = node.begin.bytes;
  return Error{Code::kUnreachable,
               "these records are in the archive, which cannot be read now: see the "
               "remote-read-failed events"};
}

bool RemoteCache::has(const store::RemoteLog& log, const store::RemoteNode& node) const {
  const auto slot = data_.slots.find(url_of(log, node));
  return slot != data_.slots.end() && slot->second.state != Slot::State::kFailed;
}

void RemoteCache::read_ahead(const store::RemoteLog& log, const store::RemoteNode& node) {
  const std::string url = url_of(log, node);
  if (!data_.waiting.empty()) return;
  if (!data_.slots.contains(url)) {
    Slot slot = new_slot(log, node);
    if (!make_room(data_, 2 * slot.bytes)) return;  // a new reader should not have to wait
    start(data_, data_.slots.emplace(url, std::move(slot)).first->second);
  }
  data_.slots.at(url).used_at = context_.turn.now;
}

bool RemoteCache::make_room(Pool& pool, uint64_t bytes) {
  if (pool.downloads >= kMaxRemoteDownloads) return false;
  const Time now = context_.turn.now;
  const uint64_t eighth = context_.config.archive.cache_bytes / 8;
  const uint64_t limit = pool.has_pages ? std::max(eighth, kMinPageCacheBytes) : 7 * eighth;
  const auto is_needed = [&](const Slot& slot) {
    if (slot.state != Slot::State::kLoaded) return true;
    return !slot.content->is_read_to_end && now < std::min(slot.used_at.plus_ms(kObjectInUseMs),
                                                           slot.ended_at.plus_ms(kObjectTurnMs));
  };
  while (pool.bytes > 0 && pool.bytes + bytes > limit) {
    auto oldest = pool.slots.end();
    for (auto at = pool.slots.begin(); at != pool.slots.end(); ++at) {
      if (!is_needed(at->second) &&
          (oldest == pool.slots.end() || at->second.used_at < oldest->second.used_at))
        oldest = at;
    }
    if (oldest == pool.slots.end()) return false;
    release(pool, oldest->second);
    pool.slots.erase(oldest);
  }
  return true;
}

void RemoteCache::release(Pool& pool, const Slot& slot) {
  pool.bytes -= slot.bytes;
  if (const auto& owner = slot.content->entries.owner(); owner.use_count() > 1)
    evicted_.push_back(owner);
}

bool RemoteCache::may_slice() {
  std::erase_if(evicted_, [](const auto& one) { return one.expired(); });
  return evicted_.size() <= kMaxEvictedInUse;
}

void RemoteCache::start(Pool& pool, Slot& slot) {
  slot.state = Slot::State::kLoading;
  pool.bytes += slot.bytes;
  ++pool.downloads;
  ++context_.metrics.counters[counter_name("archive_get_requests_total")];
  const auto parsed = std::make_shared<Content>();
  store::ObjectRequest request = slot.request;
  request.check = [check = slot.request.check, parsed, is_page = pool.has_pages,
                   is_range = request.range.size > 0,
                   group = slot.group](ByteView bytes) -> Result<void> {
    if (is_range) {  // the range may be wrong, so only the whole object can show a fault
      parsed->is_corrupt = !are_valid_entries(bytes, group);
      parsed->positions = {{Offset{}, 0}};
      return {};
    }
    TRY(check(bytes));
    if (is_page) parsed->children = store::decode_remote_nodes(bytes).value();
    if (!is_page) parsed->positions = positions_in(bytes, group);
    return {};
  };
  objects_->submit(std::move(request),
                   [this, &pool, &slot, parsed](const Result<store::ObjectResponse>& response) {
                     slot.content = parsed;
                     finish(pool, slot, response);
                   });
}

void RemoteCache::finish(Pool& pool, Slot& slot, const Result<store::ObjectResponse>& response) {
  --pool.downloads;
  is_dirty_ = true;
  slot.used_at = slot.ended_at = context_.turn.now;
  slot.state = response.ok() ? Slot::State::kLoaded : Slot::State::kFailed;
  woken_.merge(std::exchange(slot.readers, {}));
  if (response.ok()) {
    if (!pool.has_pages) slot.content->entries = response->body;
    context_.metrics.counters[counter_name("tiered_downloaded_bytes_total")] +=
        response->body.size();
    return;
  }
  pool.bytes -= slot.bytes;
  ++slot.failures;
  ++context_.metrics.counters[counter_name("tiered_read_errors_total")];
  context_.reporter.conditions().raise(condition_kind("remote-reads-failing"),
                                       "cannot read from the archive: " + response.error().text);
  if (context_.turn.now < next_event_) return;
  next_event_ = context_.turn.now.plus_ms(kReadEventMs);
  context_.reporter.tell(events::kRemoteReadFailed, {kv("why", response.error().text)});
}

std::set<Uid> RemoteCache::run() {
  if (!std::exchange(is_dirty_, false)) return {};
  for (Pool* pool : {&pages_, &data_}) {
    for (; !pool->waiting.empty() && make_room(*pool, pool->waiting.front()->bytes);
         pool->waiting.pop_front())
      start(*pool, *pool->waiting.front());
  }
  context_.metrics.counters[counter_name("tiered_cache_bytes")] = pages_.bytes + data_.bytes;
  return std::exchange(woken_, {});
}

void RemoteCache::tick() {
  may_slice();  // forgets what clients have received
  const Time now = context_.turn.now;
  const auto is_unused = [now](const Slot* slot) {
    const bool is_loaded_range =
        slot->state == Slot::State::kLoaded && slot->request.range.size > 0;
    return slot->state != Slot::State::kLoading &&
           now >= slot->used_at.plus_ms(is_loaded_range ? kKeepRangeMs : kKeepUnusedMs);
  };
  for (Pool* pool : {&pages_, &data_}) {
    is_dirty_ |= !pool->slots.empty();
    std::erase_if(pool->waiting, is_unused);
    for (auto at = pool->slots.begin(); at != pool->slots.end();) {
      Slot& slot = at->second;
      const bool may_retry = slot.state == Slot::State::kFailed &&
                             now >= slot.ended_at.plus_ms(retry_ms(slot.failures));
      if (may_retry || is_unused(&slot)) woken_.merge(std::exchange(slot.readers, {}));
      if (is_unused(&slot) && slot.state == Slot::State::kLoaded) release(*pool, slot);
      at = is_unused(&slot) ? pool->slots.erase(at) : std::next(at);
    }
  }
}

}  // namespace strandlog::broker

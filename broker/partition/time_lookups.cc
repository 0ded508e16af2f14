#include "broker/partition/time_lookups.h"

#include <algorithm>
#include <utility>

#include "base/record_batch.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxLookupItems = 4096;
constexpr size_t kMaxWaitingLookups = 1000;
constexpr size_t kMaxRunningLookups = 16;
constexpr uint64_t kLookupReadBytes = 1u << 20;
}  // namespace

void TimeLookups::Lookup::finish_item(std::optional<wire::WireError> error, Offset offset,
                                      std::optional<int64_t> timestamp_ms) {
  answer.items.push_back({item().where, std::move(error), offset, timestamp_ms});
  position = {};
  highest.reset();
}

bool TimeLookups::Lookup::must_read(int64_t max_timestamp_ms, bool has_deleted_records) {
  if (item().timestamp_ms != wire::kMaxTimestamp) return max_timestamp_ms >= item().timestamp_ms;
  if (has_deleted_records) return true;  // the maximum may be theirs
  if (max_timestamp_ms >= 0) highest = std::max(highest.value_or(0), max_timestamp_ms);
  return false;
}

void TimeLookups::handle(const ReplyTo& to, const wire::OffsetsForTimesRequest& request,
                         uint32_t deadline_ms) {
  if (request.items.size() > kMaxLookupItems) {
    return to.fail(Code::kTooLarge,
                   "a lookup by time can name at most 4096 partitions; this one names " +
                       std::to_string(request.items.size()));
  }
  if (lookups_.size() >= kMaxWaitingLookups) {
    return to.fail(Code::kBusy, "1000 lookups by time are already waiting: retry");
  }
  lookups_.push_back({to, turn_.now.plus_ms(deadline_ms), request, {}});
}

void TimeLookups::run() {
  size_t running = 0;
  for (auto next = lookups_.begin(); next != lookups_.end();) {
    Lookup& lookup = *next;
    if (lookup.awaits_download == Uid{} && ++running <= kMaxRunningLookups && !lookup.reading &&
        !lookup.is_done())
      step(lookup);
    while (!lookup.is_done() && lookup.deadline <= turn_.now) {
      lookup.finish_item(wire::WireError{
          Code::kTimeout, "the lookup by time is still reading the log: retry", {}, {}});
    }
    if (!lookup.is_done()) {
      ++next;
      continue;
    }
    lookup.to.answer(std::move(lookup.answer));
    next = lookups_.erase(next);
  }
}

bool TimeLookups::is_ready() const {
  size_t running = 0;
  for (const Lookup& lookup : lookups_) {
    if (lookup.awaits_download != Uid{}) continue;
    if (!lookup.reading) return true;
    if (++running == kMaxRunningLookups) break;
  }
  return false;
}

void TimeLookups::on_download(Uid uid) {
  for (Lookup& lookup : lookups_) {
    if (lookup.awaits_download == uid) lookup.awaits_download = {};
  }
}

const Replica* TimeLookups::leader_for(Lookup& lookup) const {
  auto located = locator_.leading(lookup.item().where);
  if (located.replica && located.replica->group->committed_in_term()) {
    lookup.position = std::max(lookup.position, replicas_.log_start(*located.replica));
    return located.replica;
  }
  if (located.replica) {
    located.error = {Code::kNoLeader,
                     "the partition's new leader does not know the end offset yet: retry",
                     {},
                     {}};
  }
  lookup.finish_item(std::move(located.error));
  return nullptr;
}

void TimeLookups::step(Lookup& lookup) {
  const Replica* replica = leader_for(lookup);
  if (!replica) return;
  const Result<Offset> next =
      log_.seek(*replica, lookup.position, [&](const PartitionLog::Summary& range) {
        return lookup.must_read(range.max_timestamp_ms,
                                range.begin < replicas_.log_start(*replica));
      });
  if (!next.ok() && next.error().code == Code::kBusy)
    return search(lookup, *replica, PartitionLog::Download{});
  if (!next.ok()) return lookup.fail(next.error());
  lookup.position = *next;
  // The index may still count records that compaction has removed.
  if (log_.locate(*replica, *next) == PartitionLog::Location::kLocal)
    skip_indexed(lookup, *replica);
  if (lookup.position >= replica->high_watermark) {
    if (!lookup.highest) return lookup.finish_item({}, replica->high_watermark);
    // The second pass finds the first record with that timestamp.
    lookup.item().timestamp_ms = *std::exchange(lookup.highest, std::nullopt);
    lookup.position = {};
    return;
  }
  search(lookup, *replica,
         log_.read(*replica, {lookup.position, replica->commit, kLookupReadBytes}));
}

void TimeLookups::skip_indexed(Lookup& lookup, const Replica& replica) const {
  const Offset start = std::max(replicas_.log_start(replica), replica.stored->start.offset);
  while (const auto found = index_.find(replica.spec.group, lookup.position)) {
    const auto& [first, stretch] = *found;
    if (lookup.must_read(stretch.max_timestamp_ms, first < start)) return;
    lookup.position = stretch.end;
  }
}

void TimeLookups::on_read(const store::ReadDone& event) {
  for (Lookup& lookup : lookups_) {
    if (!lookup.reading || lookup.reading->ticket != event.ticket) continue;
    const PartitionLog::DiskRead begun = *std::exchange(lookup.reading, std::nullopt);
    const Replica* replica = leader_for(lookup);
    if (replica && replica->spec.uid == begun.uid)
      search(lookup, *replica, log_.finish(begun, event));
  }
}

void TimeLookups::search(Lookup& lookup, const Replica& replica, PartitionLog::Outcome outcome) {
  if (const auto* run = std::get_if<PartitionLog::Run>(&outcome)) {
    bool goes_on = true;
    for_each_entry(run->entries, replica.spec.group, [&](const EntryView& entry) {
      if (run->location == PartitionLog::Location::kLocal) index_.add(replica.spec.group, entry);
      const EntryContent content = classify(entry.header, entry.body);
      if (content == EntryContent::kRecords || content == EntryContent::kCompactedRecords)
        goes_on = search_batch(lookup, entry);
      return goes_on;
    });
    if (goes_on) lookup.position = std::max(lookup.position, run->end);
  } else if (const auto* lost = std::get_if<PartitionLog::Lost>(&outcome)) {
    lookup.position = std::max(lookup.position, lost->end);
  } else if (auto* disk = std::get_if<PartitionLog::DiskRead>(&outcome)) {
    lookup.reading = std::move(*disk);
  } else if (const auto* download = std::get_if<PartitionLog::Download>(&outcome)) {
    if (download->failure) return lookup.fail(*download->failure);
    lookup.awaits_download = replica.spec.uid;
  } else {
    lookup.fail(std::get<Error>(outcome));
  }
}

bool TimeLookups::search_batch(Lookup& lookup, const EntryView& entry) const {
  const bool wants_highest = lookup.item().timestamp_ms == wire::kMaxTimestamp;
  const int64_t least_ms = wants_highest ? lookup.highest.value_or(0) : lookup.item().timestamp_ms;
  const auto header = decode_batch_header(entry.body);
  if (!header.ok() || header->max_timestamp_ms < least_ms) return true;
  if (wants_highest && header->base_offset >= lookup.position) {
    lookup.highest = header->max_timestamp_ms;
    return true;
  }
  std::vector<uint8_t> scratch;
  bool is_found = false;
  const auto visited =
      visit_records(entry.body, std::max<uint64_t>(config_.max_unpacked_bytes, entry.body.size()),
                    scratch, [&](const RecordView& record) {
                      if (record.offset < lookup.position || record.timestamp_ms < least_ms)
                        return true;
                      is_found = !wants_highest;
                      if (is_found) {
                        lookup.finish_item({}, record.offset, record.timestamp_ms);
                      } else {
                        lookup.highest = std::max(lookup.highest.value_or(0), record.timestamp_ms);
                      }
                      return !is_found;
                    });
  if (!visited.ok()) lookup.fail(visited.error());
  return visited.ok() && !is_found;
}

}  // namespace strandlog::broker

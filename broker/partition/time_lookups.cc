#include "broker/partition/time_lookups.h"

#include <algorithm>
#include <utility>

#include "base/record_batch.h"
#include "broker/log/remote_reader.h"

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
  lookups_.emplace(++last_ticket_, Lookup{to, turn_.now.plus_ms(deadline_ms), request, {}});
}

void TimeLookups::run() {
  size_t running = 0;
  for (auto next = lookups_.begin(); next != lookups_.end();) {
    auto& [ticket, lookup] = *next;
    if (lookup.awaits_download == Uid{} && ++running <= kMaxRunningLookups && !lookup.is_reading &&
        !lookup.is_done())
      step(ticket, lookup);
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
  for (const auto& [ticket, lookup] : lookups_) {
    if (lookup.awaits_download != Uid{}) continue;
    if (!lookup.is_reading) return true;
    if (++running == kMaxRunningLookups) break;
  }
  return false;
}

void TimeLookups::on_download(Uid uid) {
  for (auto& [ticket, lookup] : lookups_) {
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

void TimeLookups::step(uint64_t ticket, Lookup& lookup) {
  const Replica* replica = leader_for(lookup);
  if (!replica) return;
  if (replica->remote_at(lookup.position)) return step_remote(lookup, *replica);
  skip_indexed(lookup, *replica);
  if (lookup.position >= replica->high_watermark) {
    if (!lookup.highest) return lookup.finish_item({}, replica->high_watermark);
    // The second pass finds the first record with that timestamp.
    lookup.item().timestamp_ms = *std::exchange(lookup.highest, std::nullopt);
    lookup.position = {};
    return;
  }
  store::ReadResult result;
  store::ReadRequest request{replica->spec.uid, lookup.position, replica->commit, kLookupReadBytes};
  const auto* part = replica->part_at(lookup.position);
  lookup.part_end = part ? std::optional(part->end) : std::nullopt;
  if (part) request = {replica->spec.uid, part->index, part->index};
  const auto ready = store_.read(request, ticket, result);
  if (!ready.ok())
    return lookup.finish_item(wire::WireError{ready.error().code, ready.error().text, {}, {}});
  lookup.is_reading = !*ready;
  if (*ready) search(lookup, *replica, result);
}

void TimeLookups::step_remote(Lookup& lookup, const Replica& replica) {
  const int64_t wanted_ms = lookup.item().timestamp_ms;
  const auto may_have_it = [&](const store::RemoteNode& node) {
    if (wanted_ms != wire::kMaxTimestamp) return node.max_timestamp_ms >= wanted_ms;
    if (node.begin.offset < lookup.position) return true;  // its maximum may be of a deleted record
    if (node.max_timestamp_ms >= 0)
      lookup.highest = std::max(lookup.highest.value_or(0), node.max_timestamp_ms);
    return false;
  };
  const auto wait_or_fail = [&](const Error& error) {
    if (error.code != Code::kBusy)
      return lookup.finish_item(wire::WireError{error.code, error.text, {}, {}});
    lookup.awaits_download = replica.spec.uid;
  };
  const Result<Offset> next = remote_->seek(replica, lookup.position, may_have_it);
  if (!next.ok()) return wait_or_fail(next.error());
  lookup.position = *next;
  if (!replica.remote_at(*next)) return;
  const auto run = remote_->read(replica, {*next, kLookupReadBytes});
  if (!run.ok()) return wait_or_fail(run.error());
  bool goes_on = true;
  for_each_entry(run->entries, replica.spec.group, [&](const EntryView& entry) {
    return goes_on = entry.header.kind != EntryKind::kData || search_batch(lookup, entry);
  });
  if (goes_on) lookup.position = run->end;
}

void TimeLookups::skip_indexed(Lookup& lookup, const Replica& replica) const {
  const int64_t wanted_ms = lookup.item().timestamp_ms;
  const Offset log_start = replicas_.log_start(replica);
  // The index may still count records that compaction has removed. The prefix has its own maxima.
  while (const auto* part = replica.part_at(lookup.position)) {
    if (part->max_timestamp_ms >=
        (wanted_ms == wire::kMaxTimestamp ? lookup.highest.value_or(0) : wanted_ms))
      return;
    lookup.position = part->end;
  }
  while (const auto found = index_.find(replica.spec.group, lookup.position)) {
    const auto& [first, stretch] = *found;
    if (wanted_ms != wire::kMaxTimestamp) {
      if (stretch.max_timestamp_ms >= wanted_ms) return;
    } else if (first < std::max(log_start, replica.stored->start.offset)) {
      return;  // its highest timestamp may belong to a deleted record
    } else if (stretch.max_timestamp_ms >= 0) {
      lookup.highest = std::max(lookup.highest.value_or(0), stretch.max_timestamp_ms);
    }
    lookup.position = stretch.end;
  }
}

void TimeLookups::on_read(const store::ReadDone& event) {
  const auto found = lookups_.find(event.ticket);
  if (found == lookups_.end()) return;
  Lookup& lookup = found->second;
  lookup.is_reading = false;
  const Replica* replica = leader_for(lookup);
  if (!replica) return;
  if (event.result.ok()) return search(lookup, *replica, *event.result);
  const auto next =
      event.damaged ? health_.behind_lost(*replica, event.damaged->first) : std::nullopt;
  if (next > lookup.position) {
    lookup.position = lookup.part_end.value_or(*next);
  } else {
    lookup.finish_item(wire::WireError{Code::kFaulty, event.result.error().text, {}, {}});
  }
}

void TimeLookups::search(Lookup& lookup, const Replica& replica, const store::ReadResult& result) {
  for_each_entry(result.pieces, replica.spec.group, [&](const EntryView& entry) {
    if (const auto end = lookup.part_end) {
      if (search_batch(lookup, entry)) lookup.position = *end;
      return false;
    }
    index_.add(replica.spec.group, entry);
    if (entry.header.kind == EntryKind::kData && !search_batch(lookup, entry)) return false;
    lookup.position = std::max(lookup.position, entry.header.next_offset());
    return true;
  });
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
  if (!visited.ok())
    lookup.finish_item(wire::WireError{visited.error().code, visited.error().text, {}, {}});
  return visited.ok() && !is_found;
}

}  // namespace strandlog::broker

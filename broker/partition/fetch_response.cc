// Builds the response to a fetch from what it has read.
#include <algorithm>

#include "broker/partition/fetch.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {
constexpr uint64_t kMaxAnswerBytes = 15u << 20;
constexpr size_t kMaxJoinedBytes = 1u << 20;  // so that a joined piece fits into a frame

bool has_thinned_batch(const std::vector<Bytes>& entries, const GroupId& group) {
  bool has_one = false;
  for_each_entry(entries, group, [&](const EntryView& entry) {
    has_one = is_thinned(entry.header, entry.body);
    return !has_one;
  });
  return has_one;
}

}  // namespace

// A message carries a bounded number of frames; joined small ones leave room for every item.
void Fetch::share_frames(std::vector<Item>& items) {
  size_t pieces = 0, filled = 0;
  for (const Item& item : items) {
    pieces += item.found.entries.size();
    filled += item.found.entries.empty() ? 0 : 1;
  }
  if (filled == 0 || pieces <= wire::kMaxBlobFrames) return;
  size_t share = std::max<size_t>(1, wire::kMaxBlobFrames / filled);
  for (Item& item : items) {
    size_t least = item.bytes / kMaxJoinedBytes + 1;
    join_pieces(item.found.entries, std::max(share, least));
  }
}

// A new leader does not know yet what was committed before it.
bool Fetch::is_end(const Replica& replica, const Item& item,
                   const wire::FetchRequest& request) const {
  if (!replica.group || (replica.leads() && !replica.group->committed_in_term())) return false;
  const Offset next = std::max(item.asked.from, item.found.end);
  const Offset end = end_for(request, replica);
  return next == end || (next > end && next <= replica.high_watermark);
}

wire::FetchAnswer::Item Fetch::describe(const wire::FetchRequest& request, const Item& item,
                                        const Replica* replica) const {
  wire::FetchAnswer::Item out;
  out.where = item.asked.where;
  out.error = item.error ? item.error : item.remote_error;
  out.read_from = item.asked.from;
  out.passed = item.passed;
  out.passed_timestamp_ms = item.passed_timestamp_ms;
  if (item.follower) {
    out.follower = item.follower->broker;
    out.follower_address = item.follower->client_address;
  }
  if (replica) {
    out.high_watermark = replica->high_watermark;
    out.stable_end = replica->stable().end;
    out.log_start = item.lost_until.value_or(replicas_.log_start(*replica));
    if (request.is_for_kafka) {
      out.local_start = replica->stored->start.offset;
      out.local_start_term = replica->stored->start.term;
      out.ends_with_dropped_marker = ends_with_dropped_marker(*replica);
    }
    // A deposed leader may have been given a log start whose compacted prefix it lacks so far.
    if (!out.error && !replica->leads() && out.log_start >= item.asked.from) {
      if (const auto located = locate(request, item); !located.replica) out.error = located.error;
    }
  } else if (!out.error || item.uid != Uid{}) {  // gone while others of this fetch were read
    auto located = locate(request, item);
    out.error = located.replica ? wire::WireError{Code::kStale,
                                                  "the replica was removed during the fetch: retry",
                                                  {},
                                                  {}}
                                : located.error;
  }
  const auto is_large = [](const Bytes& piece) { return piece.size() > wire::kFrameBytes; };
  if (!out.error && !request.is_for_kafka && !request.reads_large &&
      std::ranges::any_of(item.found.entries, is_large)) {
    out.error = {
        Code::kUnsupported, "this client cannot read a batch above 12 MiB: upgrade it", {}, {}};
  }
  if (!out.error && replica && !request.is_for_kafka && !request.reads_thinned &&
      has_thinned_batch(item.found.entries, replica->spec.group)) {
    out.error = {Code::kUnsupported,
                 "this client cannot read batches that were copied from a compacted topic: upgrade "
                 "it, or run `strandlog topic compact`",
                 {},
                 {}};
  }
  return out;
}

void Fetch::finish(uint64_t id) {
  if (!fetches_.contains(id)) return;
  PendingFetch pending = take(id);
  const bool is_message = !pending.request.is_for_kafka;
  if (is_message) share_frames(pending.items);
  wire::FetchAnswer answer;
  answer.items.reserve(pending.items.size());
  std::vector<Bytes> frames;
  uint64_t bytes = 0;
  for (Item& item : pending.items) {
    const Replica* replica = replicas_.find(item.uid);
    wire::FetchAnswer::Item out = describe(pending.request, item, replica);
    bool has_room =
        (!is_message || frames.size() + item.found.entries.size() <= wire::kMaxBlobFrames) &&
        (bytes == 0 || bytes + item.bytes <= kMaxAnswerBytes);
    if (!out.error && has_room) {
      out.is_end = replica && is_end(*replica, item, pending.request);
      out.is_compacted = item.found.location == PartitionLog::Location::kCompacted;
      out.aborted = std::move(item.found.aborted);
      bytes += item.bytes;
      out.frames = static_cast<uint32_t>(item.found.entries.size());
      for (Bytes& piece : item.found.entries) frames.push_back(std::move(piece));
      bytes_total_ += item.bytes;
      out.is_parked =
          pending.session && replica && out.is_end && out.frames == 0 && !item.follower &&
          item.passed_holes == 0 &&
          (replica->leads() || (replica->has_follower_reads && !pending.request.rack.empty())) &&
          sessions_.park(*pending.session, item.uid, item.asked);
    }
    answer.items.push_back(std::move(out));
  }
  if (pending.session) {
    answer.continues = pending.session->continues();
    answer.session = sessions_.end(std::move(pending.session));
  }
  duration_us_.add(static_cast<uint64_t>(turn_.now.us - pending.arrived.us));
  pending.to.answer(std::move(answer), std::move(frames));
}

}  // namespace strandlog::broker

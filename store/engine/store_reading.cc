// ShardStore: answering reads from memory, or starting them from segments.
#include <algorithm>

#include "store/engine/shard_store.h"
#include "store/segment/segment_mend.h"

namespace strandlog::store {

void ShardStore::read_from_memory(const ReplicaLog& log, Index first, Index last,
                                  uint64_t max_bytes, ReadResult& result) const {
  result.first = first;
  result.last = first.previous();
  const EntryRef* begin = nullptr;
  uint64_t piece = 0;
  auto close = [&] {
    if (begin) result.pieces.push_back(log.slice(*begin, piece, table_.buffer));
  };
  for (Index at = first; at <= last; at = at.plus(1)) {
    const EntryRef& entry = log.entry(at);
    if (at != first && (entry.is_damaged || result.bytes + entry.bytes > max_bytes)) break;
    if (!begin || begin->chunk != entry.chunk || begin->data + piece != entry.data) {
      close();
      begin = &entry;
      piece = 0;
    }
    piece += entry.bytes;
    result.bytes += entry.bytes;
    result.last = at;
  }
  close();
  // Entries of many replicas lie between each other: small ones are worth a copy.
  join_pieces(result.pieces, kMaxReadPieces);
}

Bytes ShardStore::remnant(Uid uid, Index first, uint64_t max_bytes) const {
  const ReplicaLog* log = table_.find(uid);
  if (log == nullptr) return {};
  std::vector<uint8_t> run;
  uint64_t chain = 0;
  for (auto at = log->remnants.lower_bound(first); at != log->remnants.end(); ++at) {
    const ByteView entry = at->second;
    const EntryHeader header = decode_entry_header(entry, log->state().spec.group).value();
    const bool is_next = header.chain == chain_after(chain, header);
    if (!run.empty() && (!is_next || run.size() + entry.size() > max_bytes)) break;
    chain = header.chain;
    run.insert(run.end(), entry.begin(), entry.end());
  }
  return Bytes::take(std::move(run));
}

Result<bool> ShardStore::read(const ReadRequest& request, uint64_t ticket, ReadResult& result) {
  result = {};
  const ReplicaLog* log = table_.find(request.uid);
  if (!log || log->state().life == Life::kDead) {
    return Error{Code::kNotFound, "no replica " + std::to_string(request.uid.value) + " here"};
  }
  const ReplicaState& state = log->state();
  if (state.fault) return Error{Code::kFaulty, *state.fault};
  const Index* index = std::get_if<Index>(&request.from);
  const Offset* offset = std::get_if<Offset>(&request.from);
  const AppendedAt* time = std::get_if<AppendedAt>(&request.from);
  if ((index && *index <= state.start.index) || (offset && *offset < state.start.offset)) {
    return Error{Code::kOutOfRange, "the log of replica " + std::to_string(request.uid.value) +
                                        " begins after entry " +
                                        std::to_string(state.start.index.value) + ", at offset " +
                                        std::to_string(state.start.offset.value)};
  }
  Index last = std::min(request.last, state.last);
  if (request.past_memory && index && *index <= last) {
    auto filed = filer_.find(*log, *index);
    bool is_there = filed && filed->file.range.end.index >= *index;
    if (is_there) return read_from_segments(*log, request, last, ticket);
  }
  Index memory = log->memory_begin();
  Offset memory_offset = memory > state.last ? state.next_offset : log->entry(memory).base;
  if ((index && *index < memory && *index <= last) || (offset && *offset < memory_offset)) {
    return read_from_segments(*log, request, last, ticket);
  }
  Index first = time ? log->find_time(*time) : offset ? log->find_offset(*offset) : *index;
  // The first in memory may have others of that time before it.
  if (time && first == memory && memory > state.start.index.plus(1) && filer_.find(*log, *time)) {
    return read_from_segments(*log, request, last, ticket);
  }
  if (first > last) {
    result.first = first;
    result.last = first.previous();
    return true;
  }
  if (const EntryRef& entry = log->entry(first); entry.is_damaged) {
    // It may have been mended there.
    auto filed = filer_.find(*log, first);
    const bool is_there = filed && filed->file.range.end.index >= first;
    if (is_there) return read_from_segments(*log, request, last, ticket);
    const ByteView header(entry.data, kEntryHeaderBytes);
    const EntryKind kind = decode_entry_header(header, state.spec.group).value().kind;
    if (request.takes_rot && may_lose_body(kind)) {
      read_from_memory(*log, first, first, request.max_bytes, result);
      return result.is_rotten = true;
    }
    tell_damaged(request, ticket, {first, first.plus(1), entry.base.plus(entry.records)},
                 "entry " + std::to_string(first.value) + " is corrupt in the journal");
    return false;
  }
  read_from_memory(*log, first, last, request.max_bytes, result);
  return true;
}

void ShardStore::tell_damaged(const ReadRequest& request, uint64_t ticket,
                              const DamagedEntries& entries, const std::string& what) {
  events_.push_back(EntriesDamaged{request.uid, entries, what});
  events_.push_back(ReadDone{ticket, Error{Code::kCorruption, what}, entries});
}

// What is no longer in memory was written to a segment before it was dropped.
Result<bool> ShardStore::read_from_segments(const ReplicaLog& log, const ReadRequest& request,
                                            Index last, uint64_t ticket) {
  auto readable = filer_.find(log, request.from);
  if (!readable) {
    const Index before = log.memory_begin().previous();
    tell_damaged(request, ticket, {before, before, {}}, "no segment holds the requested entries");
    return false;
  }
  const SegmentRange& range = readable->file.range;
  if (!readable->index) readable->index = reads_.index_of(request.uid, range);
  // An index that is still to be made takes all of the file, which others may soon read, too.
  const bool is_direct = request.past_memory || (request.is_for_one && readable->index);
  TRY(reads_.start({readable->file,
                    readable->index,
                    {request.from, last, request.max_bytes, request.takes_rot,
                     log.state().start.index.plus(1), request.is_exact && !is_direct},
                    ticket,
                    is_direct,
                    request.read_class}));
  return false;
}

Result<void> ShardStore::mend(Uid uid, ByteView run) {
  const ReplicaLog* log = table_.find(uid);
  if (!log || !log->in_service())
    return Error{Code::kNotFound, "the replica is not in service on this broker"};
  const GroupId& group = log->state().spec.group;
  const Index first = decode_entry_header(run, group).value().index;
  Index last;
  for (ByteView rest = run; !rest.empty();) {
    const EntryHeader h = decode_entry_header(rest, group).value();
    last = h.index;
    if (log->term_at(last) != h.term) {
      return Error{Code::kConflict, "entry " + std::to_string(last.value) + " of term " +
                                        std::to_string(h.term.value) + " is not in this log"};
    }
    rest = rest.subspan(kEntryHeaderBytes + h.body_bytes);
  }
  auto readable = filer_.find(*log, first);
  const bool is_there =
      readable && readable->file.range.first <= first && last <= readable->file.range.end.index;
  if (!is_there) return Error{Code::kNotFound, "no segment has all of these entries yet"};
  const SegmentRange& range = readable->file.range;
  if (!readable->index) readable->index = reads_.index_of(uid, range);
  const bool is_known = readable->index && !readable->index->points().empty();
  const SegmentPoint from = is_known ? readable->index->find(first) : first_point_of(range);
  TRY(mend_segment(disk_, readable->file, from, run));
  segment_headers_.mend(*log, readable->file);  // what took them may have taken that, too
  return {};
}

void ShardStore::mend_header(Uid uid, Index read) {
  const ReplicaLog* log = table_.find(uid);
  if (!log || !log->in_service()) return;
  const auto readable = filer_.find(*log, read);
  if (!readable || read < readable->file.range.first) return;
  if (read > std::max(readable->file.range.first, log->state().start.index.plus(1))) return;
  segment_headers_.mend(*log, readable->file);
}

bool ShardStore::is_in_memory(Uid uid, Index index) const {
  const ReplicaLog* log = table_.find(uid);
  return log && log->in_memory(index);
}

std::optional<Term> ShardStore::term_at(Uid uid, Index index) const {
  const ReplicaLog* log = table_.find(uid);
  return log ? log->term_at(index) : std::nullopt;
}

std::optional<Offset> ShardStore::next_offset_at(Uid uid, Index index) const {
  const ReplicaLog* log = table_.find(uid);
  if (!log) return std::nullopt;
  const ReplicaState& state = log->state();
  if (index == state.last) return state.next_offset;
  if (index == state.start.index) return state.start.offset;
  if (!log->in_memory(index)) return std::nullopt;
  const EntryRef& entry = log->entry(index);
  return entry.base.plus(entry.records);
}

}  // namespace strandlog::store

// ShardStore: logs that begin later.
#include <algorithm>

#include "base/mark.h"
#include "store/engine/shard_store.h"

namespace strandlog::store {

std::vector<LogPiece> ShardStore::pieces(Uid uid) const {
  std::vector<LogPiece> pieces;
  const ReplicaLog* log = table_.find(uid);
  if (!log || !log->in_service()) return pieces;
  for (const SegmentRange& range : filer_.ranges(*log)) pieces.push_back({range.end, range.bytes});
  for (const LogPiece& piece : log->unfiled_pieces()) pieces.push_back(piece);
  return pieces;
}

uint64_t ShardStore::padding_of(Uid uid) const {
  const ReplicaLog* log = table_.find(uid);
  if (log == nullptr) return 0;
  uint64_t padding = 0;
  for (const SegmentRange& range : filer_.ranges(*log))
    padding += page_up(range.end_position) - std::min(range.bytes, range.end_position);
  return padding;
}

std::optional<LogPoint> ShardStore::point_below(Uid uid, Offset offset, Index last) const {
  const ReplicaLog* log = table_.find(uid);
  if (!log || !log->in_service()) return std::nullopt;
  auto point = log->point_at(std::min(log->find_offset(offset).previous(), last));
  // What is in memory may begin above it.
  return point && point->next_offset <= offset ? point : std::nullopt;
}

// What a trim entry says of its log was true where it was written: elsewhere it shows that the two
// differ.
void ShardStore::trim(Uid uid, const LogStart& start) {
  ReplicaLog& log = in_service(uid);
  const ReplicaState& state = log.state();
  CHECK(may_trim());
  CHECK(start.is_after(state.start) && start.index <= state.durable);
  if (start.index == state.start.index) {  // only the remote log changes
    release_held(uid);
    touch(uid);
    draft_.add({.kind = ItemKind::kTrim, .uid = uid, .first = start.index, .term = start.term},
               encode_trim_item(start), table_.buffer);
    return log.trim(start);
  }
  auto known = log.point_at(start.index);
  bool fits = log.term_at(start.index) == start.term;
  if (known) fits &= known->chain == start.chain && known->next_offset == start.offset;
  if (!fits) {
    set_fault(uid, "the Raft group trims its log to entry " + std::to_string(start.index.value) +
                       ", which differs from that entry on this replica");
    return;
  }
  release_held(uid);
  touch(uid);
  const std::vector<SegmentRange> before = filer_.ranges(log);
  move_start(log, start);
  reaper_.on_trimmed(log, before, gathering());
}

// The old log goes by a truncation, so that redo and rounds under way see what they know.
void ShardStore::install(Uid uid, const LogStart& start, KeptConfiguration configuration,
                         ProducerTable producers) {
  ReplicaLog& log = in_service(uid);
  CHECK(may_trim());
  CHECK(start.index > log.state().start.index);
  const std::vector<SegmentRange> before = filer_.ranges(log);
  truncate(uid, log.state().start.index.plus(1));
  if (!log.in_service()) return;
  touch(uid);
  move_start(log, start);
  reaper_.on_trimmed(log, before, gathering());
  draft_.add({.kind = ItemKind::kConfiguration, .uid = uid, .first = configuration.index},
             configuration.value, table_.buffer);
  log.set_configuration(configuration.index, std::move(configuration.value));
  recorder_.on_replica(uid, gathering());
  draft_.add({.kind = ItemKind::kProducers, .uid = uid, .first = start.index}, producers.encode(),
             table_.buffer);
  log.state().producers = std::move(producers);
  mark<"store: a log is replaced by a later start">();
}

void ShardStore::move_start(ReplicaLog& log, const LogStart& start) {
  Uid uid = log.state().spec.uid;
  // Entries that were to be filed next are gone, and a file of which nothing counts is not filled.
  if (log.filed_to() <= start.index) filer_.end_segment(log);
  uint64_t unfiled = log.unfiled_bytes();
  draft_.add({.kind = ItemKind::kTrim, .uid = uid, .first = start.index, .term = start.term},
             encode_trim_item(start), table_.buffer);
  const Index oldest_configuration = log.state().configurations.front().index;
  log.trim(start);
  if (log.state().configurations.front().index != oldest_configuration)
    recorder_.on_replica(uid, gathering());
  appended_bytes_ -= unfiled - log.unfiled_bytes();
  note_deletion(uid);
  if (log.unfiled_bytes() == 0) ready_.erase(uid);
  const std::vector<SegmentRange> all = filer_.ranges(log);
  if (all.size() > log.segments().size()) log.state().bytes += all.back().bytes;
}

}  // namespace strandlog::store

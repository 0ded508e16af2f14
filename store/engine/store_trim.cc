// ShardStore: logs that begin later, and the files they leave behind.
#include <algorithm>

#include "base/mark.h"
#include "base/mutant.h"
#include "store/engine/shard_store.h"

namespace strandlog::store {

std::vector<LogPiece> ShardStore::pieces(Uid uid) const {
  std::vector<LogPiece> pieces;
  const ReplicaLog* log = table_.find(uid);
  if (!log || !log->in_service()) return pieces;
  for (const SegmentRange& range : filer_.ranges(*log)) pieces.push_back({range.end, range.bytes});
  if (log->unfiled_bytes() > 0) pieces.push_back({log->end(), log->unfiled_bytes()});
  return pieces;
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
  CHECK(start.index > state.start.index && start.index <= state.durable);
  auto known = log.point_at(start.index);
  bool fits = log.term_at(start.index) == start.term;
  if (known) fits &= known->chain == start.chain && known->next_offset == start.offset;
  if (!fits) {
    set_fault(uid, "the Raft group trims its log to entry " + std::to_string(start.index.value) +
                       ", which differs from that entry on this replica");
    return;
  }
  touch(uid);
  const std::vector<SegmentRange> before = filer_.ranges(log);
  move_start(log, start);
  drop_segments(before, log);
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
  drop_segments(before, log);
  draft_.add({.kind = ItemKind::kConfiguration, .uid = uid, .first = configuration.index},
             configuration.value, table_.buffer);
  log.set_configuration(configuration.index, std::move(configuration.value));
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
             encode_trim(start.offset, start.chain), table_.buffer);
  log.trim(start);
  appended_bytes_ -= unfiled - log.unfiled_bytes();
  if (log.unfiled_bytes() == 0) ready_.erase(uid);
  const std::vector<SegmentRange> all = filer_.ranges(log);
  if (all.size() > log.segments().size()) log.state().bytes += all.back().bytes;
}

void ShardStore::drop_segments(const std::vector<SegmentRange>& before, ReplicaLog& log) {
  const std::vector<SegmentRange> kept = filer_.ranges(log);
  Dropped dropped{log.state().spec.uid, {}, gathering()};
  for (const SegmentRange& range : before) {
    auto is_it = [&](const SegmentRange& other) { return other.is_in_file_of(range); };
    if (std::any_of(kept.begin(), kept.end(), is_it)) continue;
    dropped.names.push_back({range.first, range.term});
    dropped.bytes += range.bytes;
  }
  if (is_mutant(Mutant::kTrimmedSegmentsStay)) return;
  if (log.may_have_strays) log.may_have_strays = add_strays(log, before, dropped);
  dropped_bytes_ += dropped.bytes;
  if (!dropped.names.empty()) dropped_.push_back(std::move(dropped));
}

// A truncation or a crash leaves files that no list of segments names.
bool ShardStore::add_strays(const ReplicaLog& log, std::vector<SegmentRange> known,
                            Dropped& dropped) {
  const auto names = disk_.list(segment_directory(dropped.uid));
  if (!names.ok()) return names.error().code != Code::kNotFound;
  for (const SegmentRange& range : filer_.ranges(log)) known.push_back(range);
  std::set<std::pair<Index, Term>> files;
  for (const SegmentRange& range : known) files.emplace(range.first, range.term);
  bool are_left = false;
  for (const std::string& text : *names) {
    const auto name = parse_segment_file_name(text);
    if (!name || files.contains({name->first, name->term})) continue;
    if (name->first <= log.state().start.index) dropped.names.push_back(*name);
    are_left |= name->first > log.state().start.index;
  }
  return are_left;
}

// One replica at a time: directories are read.
void ShardStore::look_for_dropped() {
  if (not_looked_at_.empty()) return;
  Uid uid = not_looked_at_.front();
  not_looked_at_.pop_front();
  const ReplicaLog* log = table_.find(uid);
  if (!log || !log->in_service()) return;
  // A trim of this process has looked already, and its files must wait for their own round.
  if (std::ranges::count(dropped_, uid, &Dropped::uid) > 0) return;
  Dropped dropped{uid, {}, durable_};
  add_strays(*log, {}, dropped);
  if (!dropped.names.empty()) dropped_.push_back(std::move(dropped));
}

// Redo from the older image may walk through a segment that a later trim drops.
void ShardStore::remove_dropped() {
  while (!dropped_.empty() && dropped_.front().round <= older_image_) {
    const Dropped& first = dropped_.front();
    auto writes = [&](const SegmentName& name) {
      return filer_.writes(first.uid, name.first, name.term);
    };
    if (std::any_of(first.names.begin(), first.names.end(), writes)) return;
    for (const SegmentName& name : first.names) remove_file(segment_file_path(first.uid, name));
    mark<"store: segments that a trim dropped are removed">();
    dropped_bytes_ -= first.bytes;
    dropped_.pop_front();
  }
}

}  // namespace strandlog::store

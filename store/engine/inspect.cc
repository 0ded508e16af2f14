// Walking a stopped store through the code that would restore it.
#include "store/engine/inspect.h"

#include <algorithm>
#include <filesystem>

#include "store/directory/data_directory.h"
#include "store/directory/lost_stores.h"
#include "store/disk/posix_disk.h"
#include "store/disk/read_only_disk.h"
#include "store/engine/recovery.h"
#include "store/engine/remnants.h"
#include "store/journal/end_record.h"
#include "store/journal/journal_scan.h"
#include "store/journal/metadata_copy.h"
#include "store/journal/side_file.h"
#include "store/segment/segment.h"

namespace strandlog::store {
namespace {

// Recovery hands its journal over for writing; here nobody writes.
class NoRandom : public Random {
 public:
  uint64_t next() override { CHECK(false); }
};

class Inspector {
 public:
  Inspector(Disk& disk, const StoreId& store, const EntryVisitor& visit, const ReplicaFilter& wants)
      : disk_(disk), store_(store), visit_(visit), wants_(wants) {}
  Result<Inspection> run();

 private:
  static constexpr uint64_t kChunkBytes = 1u << 20;

  Result<void> look_at_journal(const JournalScan& scan, RoundNumber after);
  Result<void> look_at_round(const JournalScan& scan, const ScannedRound& round, bool last);
  Result<void> look_at_replaced(const JournalScan& scan);
  void look_at_end_record(const JournalScan& scan);
  void rejoin_remnants(ReplicaLog& log);
  void look_at_remnants(const ReplicaLog& log, InspectedReplica& out);
  void find_damage(const std::string& file, const ScannedRound& round, const Item& item,
                   ByteView bytes);
  Result<void> look_at_replica(const ReplicaLog& log);
  Result<void> look_at_segment(const ReplicaLog& log, const SegmentRange& range,
                               InspectedReplica& out);
  void look_at_window(const ReplicaLog& log, SegmentWalk& walk, InspectedReplica& out);
  void take_from_journal(const ReplicaLog& log, Index last, InspectedReplica& out);
  void look_at_memory(const ReplicaLog& log, InspectedReplica& out);
  void count(const EntryView& entry, bool in_segment, InspectedReplica& out);
  void add_damage(const std::string& file, uint64_t position, Uid uid, Index index,
                  const std::string& what) {
    out_.damage.push_back({file, position, uid, index, what});
  }

  Disk& disk_;
  StoreId store_;
  const EntryVisitor& visit_;
  const ReplicaFilter& wants_;
  std::unique_ptr<ReplicaTable> table_ = std::make_unique<ReplicaTable>(kChunkBytes);
  std::optional<Pages> memory_;
  Inspection out_;
  Index counted_;  ///< the last entry of the current replica
  std::vector<std::string> journal_files_;
  std::unique_ptr<ReplicaTable> in_journal_;  ///< has all their entries as remnants, once needed
  bool has_stopped_cleanly_ = false;
  bool is_last_durable_ = false;  ///< the end record names the journal's last group commit
};

// -------------------------------------------------------------------------------------- journal

// Which entry of a damaged item it is, as far as that can still be said.
void Inspector::find_damage(const std::string& file, const ScannedRound& round, const Item& item,
                            ByteView bytes) {
  ByteView payload = item_payload(item, round.fixed, bytes);
  uint64_t position = round.position + round.fixed.payload_at + item.position;
  std::string where = "group commit " + std::to_string(round.fixed.number.value) + ": ";
  Index index = item.first;
  const ReplicaLog* log = table_->find(item.uid);
  if (holds_entries(item.kind) && log && !payload.empty()) {
    for (ByteView rest = payload; !rest.empty(); index = index.plus(1)) {
      auto entry = decode_entry(rest, log->state().spec.group);
      if (!entry.ok()) {
        add_damage(file, position, item.uid, index, where + entry.error().text);
        return;
      }
      rest = rest.subspan(entry->whole.size());
      position += entry->whole.size();
    }
    index = item.first;
    position = round.position;
  }
  add_damage(
      file, position, item.uid, index,
      where + "item of kind " + std::to_string(static_cast<unsigned>(item.kind)) + " is corrupt");
}

Result<void> Inspector::look_at_round(const JournalScan& scan, const ScannedRound& round,
                                      bool last) {
  const ScannedFile& file = scan.files[round.file];
  ASSIGN(ByteView bytes, read_round(disk_, scan, round, memory_));
  auto head = decode_round_head(bytes, *file.header);
  if (!head.ok() && head.error().code != Code::kCorruption) return head.error();
  auto whole = [&](const Item& item) { return item_is_whole(item, round.fixed, bytes); };
  if (head.ok() && round_is_whole(*head, bytes)) return {};
  if (last) {
    out_.torn_bytes = round.fixed.total_bytes;
    return {};
  }
  if (!head.ok()) {
    add_damage(
        file.path, round.position, Uid{}, Index{},
        "group commit " + std::to_string(round.fixed.number.value) + ": " + head.error().text);
    return {};
  }
  for (const Item& item : head->items) {
    if (!whole(item)) find_damage(file.path, round, item, bytes);
  }
  return {};
}

// A torn boot round leaves the round that it repeats, as recovery judges it.
Result<void> Inspector::look_at_replaced(const JournalScan& scan) {
  ASSIGN(const ScannedRound* counts, newest_whole_replaced(disk_, scan, memory_));
  if (!counts) return {};
  ++out_.rounds;
  out_.last_round = counts->fixed.number;
  return {};
}

Result<void> Inspector::look_at_journal(const JournalScan& scan, RoundNumber after) {
  out_.journal_files = scan.files.size();
  for (const ScannedFile& file : scan.files) {
    out_.journal_bytes += file.bytes;
    journal_files_.push_back(file.path);
    if (file.header) out_.boot_epoch = std::max(out_.boot_epoch, file.header->boot_epoch);
    // A crash can tear the header of the newest file, and the successor's number in the one before.
    const bool is_needed = std::ranges::any_of(scan.chain, [&](const ChainLink& link) {
      return link.number > after && link.found && &scan.files[link.found->file] == &file;
    });
    const bool may_be_torn =
        !has_stopped_cleanly_ && &file + 2 >= scan.files.data() + scan.files_in_use;
    if (is_needed && !file.has_both_copies && !may_be_torn)
      add_damage(file.path, 0, Uid{}, Index{}, "one copy of the file's header is corrupt");
  }
  for (const ChainLink& link : scan.chain) {
    if (link.number <= after) continue;  // a base image shows what these did
    if (out_.rounds++ == 0) out_.first_round = link.number;
    const bool last = &link == &scan.chain.back() && !is_last_durable_;
    if (link.found) {
      out_.boot_epoch = std::max(out_.boot_epoch, link.found->fixed.boot_epoch);
      TRY(look_at_round(scan, *link.found, last));
    } else {
      add_damage(kJournalDirectory, 0, Uid{}, Index{},
                 "group commit " + std::to_string(link.number.value) +
                     (link.ends_hole ? ": it is lost, and so are those just before it"
                                     : ": its header is lost"));
    }
    if (!last || out_.torn_bytes == 0) {
      out_.last_round = link.number;
    } else {
      TRY(look_at_replaced(scan));
    }
  }
  return {};
}

void Inspector::look_at_end_record(const JournalScan& scan) {
  const auto record = read_end_record(disk_, store_);
  if (!record.ok()) return add_damage(kEndRecordFile, 0, Uid{}, Index{}, record.error().text);
  const EndRecord found = record->value_or(EndRecord{});
  const RoundNumber end = found.head.fixed.number;
  has_stopped_cleanly_ = found.is_final && end == scan.highest;
  is_last_durable_ = end >= scan.highest;
  if (has_stopped_cleanly_ && read_metadata_copy(disk_, store_).bytes < found.metadata_bytes)
    add_damage(kMetadataCopyFile, 0, Uid{}, Index{}, "the copy of the metadata is corrupt");
  if (!has_stopped_cleanly_ && !scan.lost_end.empty())
    add_damage(kJournalDirectory, 0, Uid{}, Index{}, scan.lost_end);
  if (end <= scan.highest) return;
  add_damage(kJournalDirectory, 0, Uid{}, Index{},
             "group commits " + std::to_string(scan.highest.value + 1) + " to " +
                 std::to_string(end.value) + " at the end of the journal are lost");
}

// ------------------------------------------------------------------------------------- replicas

void Inspector::count(const EntryView& entry, bool in_segment, InspectedReplica& out) {
  const EntryHeader& h = entry.header;
  bool data = h.kind == EntryKind::kData;
  out.batches += data ? 1 : 0;
  out.control_entries += data ? 0 : 1;
  if (data) out.records += records_in(h, entry.body);
  out.bytes += entry.whole.size();
  counted_ = h.index;
  if (visit_) visit_({out.spec, entry, in_segment, table_->logs.at(out.spec.uid).state()});
}

Result<void> Inspector::look_at_segment(const ReplicaLog& log, const SegmentRange& range,
                                        InspectedReplica& out) {
  const ReplicaSpec& spec = log.state().spec;
  SegmentFile file = segment_file(log, range);
  if (!log.in_service()) file.terms.clear();  // they may be partial
  auto handle = disk_.open(file.path, OpenMode::kRead);
  if (!handle.ok()) {
    if (handle.error().code != Code::kNotFound) return handle.error();
    add_damage(file.path, 0, spec.uid, range.first, "the file is missing");
    return {};
  }
  ++out.segments;
  std::vector<uint8_t> window(kSegmentHeaderBytes);
  auto got = read_around_damage(disk_, *handle, 0, window);
  auto header = check_segment_header(file, ByteView(window).first(got.ok() ? *got : 0));
  const bool is_kept = range.end.index > log.state().start.index;
  if (!header.ok() && is_kept) add_damage(file.path, 0, spec.uid, range.first, header.error().text);
  SegmentWalk walk(file, first_point_of(range));
  while (auto wanted = walk.wanted()) {
    if (wants_ && !wants_(spec)) break;
    window.resize(wanted->bytes);
    got = read_around_damage(disk_, *handle, wanted->position, window);
    if (!got.ok()) break;
    walk.feed(wanted->position, ByteView(window).first(*got));
    look_at_window(log, walk, out);
  }
  disk_.close(*handle);
  if (!got.ok()) return got.error();
  return {};
}

void Inspector::look_at_window(const ReplicaLog& log, SegmentWalk& walk, InspectedReplica& out) {
  const SegmentFile& file = walk.file();
  while (true) {
    const auto step = walk.step();
    if (!step.ok()) {
      return add_damage(file.path, walk.position(), file.uid, walk.next_index(), step.error().text);
    }
    if (!*step) return;
    if (const auto& gap = step->gap) {  // what costs no entry was padding
      const DamagedEntries& lost = gap->entries;
      const bool counts = lost.end > std::max(lost.first, log.state().start.index.plus(1));
      if (counts) add_damage(file.path, gap->position, file.uid, lost.first, gap->why.text);
      continue;
    }
    const SegmentWalk::Entry& entry = *step->entry;
    if (entry.header.index <= log.state().start.index) continue;
    if (auto body = walk.check_body(entry); !body.ok()) {
      add_damage(file.path, entry.position, file.uid, entry.header.index, body.error().text);
    } else {
      take_from_journal(log, entry.header.index.previous(), out);
      count({entry.header, entry.whole.subspan(kEntryHeaderBytes), entry.whole}, true, out);
    }
  }
}

// Until its files are reused, the journal has a second copy of what a segment has lost.
void Inspector::take_from_journal(const ReplicaLog& log, Index last, InspectedReplica& out) {
  if (counted_ >= last || !visit_ || (wants_ && !wants_(out.spec))) return;
  if (!in_journal_) {
    in_journal_ = std::make_unique<ReplicaTable>(kChunkBytes);
    for (const auto& [uid, state] : table_->states)
      in_journal_->add(state.spec).state().had = {state.term, kUnknownEnd};
    const EntryFinder finder = remnant_finder(*in_journal_);
    for (const std::string& path : journal_files_) {
      if (const auto bytes = read_whole_file(disk_, path); bytes.ok()) finder.search(*bytes);
    }
  }
  const auto& copies = in_journal_->find(out.spec.uid)->remnants;
  for (auto at = copies.upper_bound(counted_); at != copies.end() && at->first <= last; ++at) {
    const EntryView entry = decode_entry(at->second, out.spec.group).value();
    if (log.term_at(at->first) == entry.header.term) count(entry, false, out);
  }
}

void Inspector::look_at_memory(const ReplicaLog& log, InspectedReplica& out) {
  const ReplicaState& state = log.state();
  Index begin = std::max(log.memory_begin(), state.start.index.plus(1));
  if (!log.segments().empty()) begin = std::max(begin, log.segments().back().end.index.plus(1));
  for (Index index = begin; index <= state.last; index = index.plus(1)) {
    const EntryRef& ref = log.entry(index);
    auto entry = decode_entry(ByteView(ref.data, ref.bytes), state.spec.group);
    if (entry.ok()) {
      count(*entry, false, out);
    } else if (!ref.is_damaged) {  // the journal's round was told of
      add_damage(kJournalDirectory, 0, state.spec.uid, index, entry.error().text);
    }
  }
}

// As a broker would, so that transactions and a compacted prefix among them are understood.
void Inspector::rejoin_remnants(ReplicaLog& log) {
  if (const auto start = start_among_remnants_of(log)) log.trim(*start);
  std::vector<EntryHeader> headers;
  while (log.in_service()) {
    const auto next = log.remnants.find(log.state().last.plus(1));
    if (next == log.remnants.end() || !log.check_run(next->second, headers).ok()) return;
    table_->add_run(log, Bytes(next->second), headers, false);
  }
}

// The intact entries after a gap in the journal.
void Inspector::look_at_remnants(const ReplicaLog& log, InspectedReplica& out) {
  const ReplicaState& state = log.state();
  const std::string name = state.spec.topic_name + "/" + std::to_string(state.spec.partition);
  Index last = state.last;
  Offset end = state.next_offset;
  for (const auto& [index, bytes] : log.remnants) {
    const auto entry = decode_entry(bytes, state.spec.group);
    if (index <= state.last || !entry.ok()) continue;
    if (entry->header.base_offset > end) {
      add_damage(kJournalDirectory, 0, state.spec.uid, last.plus(1),
                 "offsets " + std::to_string(end.value) + " to " +
                     std::to_string(entry->header.base_offset.value - 1) + " of " + name +
                     " are lost");
    }
    count(*entry, false, out);
    last = index;
    end = entry->header.next_offset();
  }
  if (last >= state.had.last && last > state.last) return;
  if (state.had.last == kUnknownEnd) {
    return add_damage(
        kJournalDirectory, 0, state.spec.uid, last.plus(1),
        name + " may have lost entries from offset " + std::to_string(end.value) + " on");
  }
  add_damage(kJournalDirectory, 0, state.spec.uid, last.plus(1),
             name + " has lost its entries from offset " + std::to_string(end.value) +
                 " on: its log reached entry " + std::to_string(state.had.last.value));
}

Result<void> Inspector::look_at_replica(const ReplicaLog& log) {
  const ReplicaState& state = log.state();
  InspectedReplica out;
  out.spec = state.spec;
  out.life = state.life;
  out.term = state.term;
  out.vote = state.vote;
  out.first = state.start.index.plus(1);
  out.last = state.last;
  out.start = state.start.offset;
  out.end = state.next_offset;
  out.fault = state.fault;
  if (state.is_short()) out.had = state.had.last;
  if (!state.configurations.empty()) out.configuration = state.configurations.back().value;
  size_t found_before = out_.damage.size();
  counted_ = state.start.index;
  for (const SegmentRange& range : log.segments()) TRY(look_at_segment(log, range, out));
  if (!log.segments().empty()) take_from_journal(log, log.segments().back().end.index, out);
  look_at_memory(log, out);
  bool named = found_before != out_.damage.size() ||
               std::any_of(out_.damage.begin(), out_.damage.end(),
                           [&](const Damage& d) { return d.uid == state.spec.uid; });
  if (state.fault && !named) {
    add_damage(kJournalDirectory, 0, state.spec.uid, Index{}, *state.fault);
  }
  if (state.is_short()) look_at_remnants(log, out);
  out_.replicas.push_back(std::move(out));
  return {};
}

Result<Inspection> Inspector::run() {
  NoRandom random;
  Journal journal(disk_, random, JournalOptions{store_, 0, 0});
  auto strict = scan_journal(disk_, store_);
  if (!strict.ok() && strict.error().code != Code::kCorruption) return strict.error();
  const auto recovered =
      strict.ok() ? recover(disk_, *strict, *table_, journal) : Result<Recovered>(strict.error());
  ASSIGN(JournalScan scan, strict.ok() ? std::move(strict) : scan_journal(disk_, store_, true));
  if (!recovered.ok() && recovered.error().code != Code::kCorruption) return recovered.error();
  if (!recovered.ok()) {
    out_.is_replayable = false;
    add_damage(kJournalDirectory, 0, Uid{}, Index{}, recovered.error().text);
    table_ = std::make_unique<ReplicaTable>(kChunkBytes);
    const auto salvaged = salvage(disk_, scan, *table_, journal);
    if (!salvaged.ok() && salvaged.error().code != Code::kCorruption) return salvaged.error();
  }
  // Recovery falls back on the older checkpoint, so it needs every group commit since that one.
  const RoundNumber needed_after = recovered.ok() ? recovered->needed_after : RoundNumber{};
  while (recovered.ok() && (recovered->has_summaries || recovered->has_hole) &&
         !scan.chain.empty() && scan.chain.front().number > needed_after && cross_hole(scan)) {
  }
  look_at_end_record(scan);
  TRY(look_at_journal(scan, needed_after));
  for (auto& [uid, log] : table_->logs) {
    if (visit_) rejoin_remnants(log);
    TRY(look_at_replica(log));
  }
  if (recovered.ok() && recovered->has_hole && out_.sound())
    add_damage(kJournalDirectory, 0, Uid{}, Index{}, recovered->damage);
  return std::move(out_);
}

}  // namespace

Result<Inspection> inspect(Disk& disk, const StoreId& store, const EntryVisitor& visit,
                           const ReplicaFilter& wants) {
  ReadOnlyDisk read_only(disk);
  return Inspector(read_only, store, visit, wants).run();
}

Result<Inspection> inspect_directory(const std::string& path, const EntryVisitor& visit,
                                     const ReplicaFilter& wants) {
  // A quarantined store has no lock, and no broker writes to it.
  if (const auto quarantined = LostStores::identity_of(path);
      quarantined && !std::filesystem::exists(path + "/FORMAT")) {
    ASSIGN(std::unique_ptr<PosixDisk> disk, PosixDisk::open(path));
    return inspect(*disk, quarantined->store, visit, wants);
  }
  ASSIGN(DataDirectory directory, DataDirectory::open_read_only(path));
  ASSIGN(std::unique_ptr<PosixDisk> disk, PosixDisk::open(path));
  return inspect(*disk, directory.identity().store, visit, wants);
}

}  // namespace strandlog::store

// ShardStore: the start, what goes into rounds, and what their end tells.
#include "store/engine/shard_store.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/log.h"
#include "base/mark.h"
#include "base/mutant.h"
#include "base/record_batch.h"
#include "store/format/boots.h"
#include "store/memory/segment_reference.h"
#include "store/segment/segment_cut.h"

namespace strandlog::store {
namespace {

constexpr size_t kMaxNoteBytes = 64u << 10;
constexpr size_t kMaxNotes = 256;
constexpr uint64_t kRoundSlack = 1u << 20;  // head and gaps between chunks of a round, at most
constexpr uint64_t kPaddingBytes = 64u << 10;
constexpr uint64_t kLargeAppend = 1u << 20;  // a disk without room for it is called full

uint64_t chunk_bytes(const StoreOptions& options) {
  return std::clamp<uint64_t>(page_up(options.tail_cache_bytes / 4), kPageBytes, 1u << 20);
}

FilerOptions filer_options(const StoreOptions& options) {
  FilerOptions filer;
  filer.segment_bytes = options.segment_bytes;
  filer.max_pieces = 16;
  return filer;
}

// Behind what the last round held, in the same pages: a start takes no more room than it needs.
void add_boot(RoundContent& content, const Boot& boot, ByteView boots) {
  uint64_t begin = content.payload_bytes;
  auto memory = std::make_shared<Pages>(page_up(begin + boots.size()));
  std::memset(memory->data(), 0, memory->size());
  if (begin > 0) std::memcpy(memory->data(), content.payload.front().data(), begin);
  std::memcpy(memory->data() + begin, boots.data(), boots.size());
  content.items.push_back({.kind = ItemKind::kBoot,
                           .crc = crc32c(boots),
                           .position = static_cast<uint32_t>(begin),
                           .bytes = static_cast<uint32_t>(boots.size()),
                           .first = Index{boot.epoch.value},
                           .extra = boot.id.value});
  content.payload = {Bytes(memory, ByteView(memory->data(), memory->size()))};
  content.payload_bytes = begin + boots.size();
}

// Whether it has the shape a leader checked: then its own CRC is known to be right.
bool looks_like_batch(ByteView body) { return decode_batch_header(body).ok(); }

void report_fault(Uid uid, const std::string& why) {
  LOG(kWarn, "replica out of service", kv("uid", uid), kv("reason", why));
}

}  // namespace

ShardStore::ShardStore(const StoreOptions& options, Disk& disk, Random& random, StoreId store)
    : options_(options),
      disk_(disk),
      random_(random),
      table_(chunk_bytes(options)),
      journal_(disk_, random,
               {store, page_up(options.journal_file_bytes), options.journal_max_bytes,
                options.journal_prewrite_bytes}),
      filer_(disk_, table_.buffer, filer_options(options)),
      reads_(disk_, options.read_bytes),
      segment_headers_(disk_) {}

Result<std::unique_ptr<Store>> Store::open(StoreOptions options, Disk& disk, Random& random,
                                           StoreId store) {
  CHECK(options.segment_bytes >= 2 * kSegmentHeaderBytes);  // or nothing would ever fit into one
  auto opened = std::make_unique<ShardStore>(options, disk, random, store);
  TRY(opened->start());
  return std::unique_ptr<Store>(std::move(opened));
}

Result<void> ShardStore::start() {
  ASSIGN(JournalScan scan, scan_journal(disk_, journal_.store()));
  ASSIGN(Recovered recovered, recover(disk_, std::move(scan), table_, journal_));
  newest_image_ = recovered.newest_image;
  older_image_ = recovered.older_image;
  bytes_since_checkpoint_ = recovered.bytes_after_image;
  for (const auto& [uid, log] : table_.logs) {
    appended_bytes_ += log.unfiled_bytes();
    table_.find(uid)->may_have_strays = true;
    if (log.state().life == Life::kDead) {
      reaper_.on_dead(uid, RoundNumber{0});
    } else if (log.state().fault) {
      report_fault(uid, *log.state().fault);
    }
    if (log.state().start.index > Index{0}) reaper_.look_at_later(uid);
    if (log.state().life == Life::kDead || log.state().start.index > Index{0}) note_deletion(uid);
  }
  if (recovered.has_summaries) enable_summaries();
  journal_damage_ = recovered.damage;
  const std::vector<std::pair<Uid, Index>> rescued = recovered.rescued;
  keep_remnants();
  summaries_ = SummaryWriter(table_.states, recovered.last_note,
                             recovered.has_summaries ? recovered.needed_after : RoundNumber{});
  bool recovered_damage = recovered.damaged;
  boot_epoch_ = recovered.highest_epoch.plus(1);
  do {
    boot_id_ = BootId{random_.next()};
  } while (boot_id_.value == 0);
  journal_.set_boot_epoch(boot_epoch_);
  filer_.set_boot_epoch(boot_epoch_);
  reads_.set_boot_epoch(boot_epoch_);
  segment_headers_.set_boot_epoch(boot_epoch_);
  index_saver_.set_boot_epoch(boot_epoch_);
  rewriter_.set_boot_epoch(boot_epoch_);
  measure_free_space();
  TRY(write_boot_round(std::move(recovered)));
  // The record of a clean stop must not vouch for what is promised from now on.
  if (const auto ended = wants_summaries_ ? recorder_.record_now(end_record()) : Result<void>();
      !ended.ok())
    LOG(kWarn, "cannot record the end of the journal", kv("why", ended.error().text));
  if (recovered_damage) damaged_until_ = durable_;
  measure_free_space();
  keep_spare_files();
  if (recovered_damage) tell_of_rot();
  for (const auto& [uid, after] : rescued) journal_rescued_entries(uid, after);
  tell_of_cuts();
  return {};
}

// Without room for the last round as well the start would fail where it could serve: on a full
// disk.
Result<RoundWrite> ShardStore::place_boot_round(Recovered recovered) {
  Boot boot{boot_epoch_, boot_id_, recovered.last_durable};
  Bytes boots = table_.notes[kBootsNote] = with_boot(note(kBootsNote), boot);
  RoundContent content = std::move(recovered.last_round);
  sealed_ = content.items.empty();
  const auto complete = [&] {
    add_boot(content, boot, boots);
    if (recovered.has_hole && wants_summaries_) {
      summaries_.describe_all(content.items, journal_.next_number(), older_image_);
    } else if (wants_summaries_) {
      summaries_.describe(content.items, journal_.next_number(), older_image_);
    }
  };
  complete();
  auto write = journal_.place(content);
  if (write.ok() || sealed_ || !passes(write.error())) return write;
  mark<"store: a start has no room to write the last round anew">();
  LOG(kWarn, "no space to rewrite the journal's last group commit",
      kv("round", recovered.last.number), kv("bytes", journal_.length_of(content)),
      kv("why", write.error().text));
  sealed_ = true;
  journal_.follow(std::move(recovered.last));
  content = {};
  complete();
  return journal_.place(content);
}

// Nothing of this start may be announced before this round is durable.
Result<void> ShardStore::write_boot_round(Recovered recovered) {
  TRY(journal_.make_header_sure());
  ASSIGN(RoundWrite write, place_boot_round(std::move(recovered)));
  uint64_t position = write.position;
  for (const Bytes& piece : write.pieces) {
    TRY(disk_.write(write.file, position, piece));
    position += piece.size();
  }
  TRY(disk_.flush(write.file));
  boot_round_ = durable_ = write.number;
  return journal_.release_replaced();
}

Bytes ShardStore::note(const std::string& name) const {
  auto found = table_.notes.find(name);
  return found == table_.notes.end() ? Bytes{} : found->second;
}

bool ShardStore::has_had(BootEpoch epoch, BootId boot, RoundNumber round) const {
  return have_had(note(kBootsNote), epoch, boot, round);
}

// ------------------------------------------------------------------------- the gathering round

ReplicaLog& ShardStore::in_service(Uid uid) {
  ReplicaLog* log = table_.find(uid);
  CHECK(log != nullptr && log->in_service());
  checkpoint_.preserve(*log, filer_);
  return *log;
}

ReplicaLog& ShardStore::touch(Uid uid) {
  ReplicaLog& log = in_service(uid);
  draft_.touch(log, gathering());
  return log;
}

void ShardStore::make(const ReplicaSpec& spec, Bytes configuration) {
  CHECK(spec.uid.value != 0 && table_.find(spec.uid) == nullptr);
  ReplicaLog& log = table_.add(spec);
  checkpoint_.exclude(log);
  log.set_configuration(Index{0}, configuration);
  recorder_.on_replica(spec.uid, gathering());
  draft_.touch(log, gathering());
  draft_.add({.kind = ItemKind::kMade, .uid = spec.uid}, encode_made(spec, configuration),
             table_.buffer);
}

void ShardStore::set_life(Uid uid, Life life) {
  ReplicaLog* log = table_.find(uid);
  CHECK(log != nullptr && log->state().life != Life::kDead);
  CHECK(!log->state().fault || life == Life::kDead);
  release_held(uid);
  checkpoint_.preserve(*log, filer_);
  draft_.touch(*log, gathering());
  draft_.add({.kind = ItemKind::kLife, .argument = static_cast<uint16_t>(life), .uid = uid});
  log->state().life = life;
  recorder_.on_replica(uid, gathering());
  if (life != Life::kDead) return;
  filer_.end_segment(*log);
  appended_bytes_ -= log->unfiled_bytes();
  log->clear();
  clip_in_flight(uid, {});
  checkpoint_.on_dead(uid);
  ready_.erase(uid);
  settled_.erase(uid);
  reaper_.on_dead(uid, gathering());
  note_deletion(uid);
}

void ShardStore::limit_segments(Uid uid, uint64_t bytes) {
  if (ReplicaLog* log = table_.find(uid)) log->segment_limit = bytes;
}

void ShardStore::limit_segment_age(Uid uid, std::optional<int64_t> ms) {
  if (ReplicaLog* log = table_.find(uid)) log->segment_age_ms = ms;
}

void ShardStore::set_hard_state(Uid uid, Term term, Uid vote) {
  ReplicaState& state = touch(uid).state();
  state.term = term;
  state.vote = vote;
  if (is_mutant(Mutant::kVoteInSecondWrite)) vote = Uid{};  // which a crash comes before
  draft_.set_hard_state({.kind = ItemKind::kHardState, .uid = uid, .term = term, .vote = vote});
}

void ShardStore::truncate(Uid uid, Index from) {
  ReplicaLog& log = in_service(uid);
  CHECK(from > log.state().start.index);
  if (from > log.state().last) return;
  release_held(uid);
  touch(uid);
  log.cut_in = gathering();
  log.referenced = {};
  log.may_have_strays = true;
  draft_.add({.kind = ItemKind::kTruncation, .uid = uid, .first = from});
  // No byte of a segment is written twice: what comes instead begins a new one. The last entry that
  // stays may be known to the writer of its segment alone.
  if (log.filed_to() >= from.previous()) filer_.end_segment(log);
  uint64_t unfiled = log.unfiled_bytes();
  if (auto cut = cut_log(disk_, log, from.previous()); !cut.ok()) {
    // Without a descriptor to look with nothing is known to be damaged: the next start cuts it.
    if (cut.error().code == Code::kBusy) return fail(cut.error());
    set_fault(uid, cut.error().text);
    return;
  }
  appended_bytes_ -= unfiled - log.unfiled_bytes();
  clip_settled(uid);
  clip_in_flight(uid, log.end());
  checkpoint_.on_cut(log, filer_);
}

// Entries on their way to disk that are no longer in the log are not reported durable.
void ShardStore::clip_in_flight(Uid uid, const LogPoint& end) {
  if (!in_flight_) return;
  for (RoundDurable::Touched& t : in_flight_->touched) {
    if (t.uid != uid || t.last <= end.index) continue;
    t.last = end.index;
    t.last_term = end.term;
  }
}

void ShardStore::put(ItemKind kind, const std::string& name, Bytes value) {
  CHECK(value.size() <= kMaxNoteBytes);
  draft_.add({.kind = kind}, encode_note(name, value), table_.buffer);
  table_.notes[name] = std::move(value);
  if (kind == ItemKind::kNote) recorder_.on_note(gathering());
  CHECK(table_.notes.size() <= kMaxNotes);
}

// Behind entries that no round tells of another one must not be in a round before them.
EntryHeader ShardStore::append(Uid uid, const NewEntry& entry) {
  auto settled = settled_.find(uid);
  DirectWrites::Held* held = direct_.find(uid);
  const bool aside = settled != settled_.end() || held != nullptr;
  ReplicaLog& log = aside ? in_service(uid) : touch(uid);
  EntryHeader header = log.next_header(entry);
  CHECK(entry.term >= log.end().term);
  RoundBuffer::Place place = table_.buffer.take(kEntryHeaderBytes + entry.body.size(), aside);
  MutableByteView body(place.data + kEntryHeaderBytes, entry.body.size());
  if (!entry.body.empty()) std::memcpy(body.data(), entry.body.data(), entry.body.size());
  const bool is_batch = entry.kind == EntryKind::kData || entry.kind == EntryKind::kMarker;
  if (is_batch && looks_like_batch(body)) {
    stamp_batch(body, header.base_offset, header.term);
    header.body_crc = stored_body_crc(body);
  } else {
    header.body_crc = crc32c(body);
  }
  header.chain = chain_after(log.state().chain, header);
  std::span<uint8_t, kEntryHeaderBytes> stored(place.data, kEntryHeaderBytes);
  encode_entry_header(header, log.state().spec.group, stored);

  headers_.assign(1, header);
  if (held != nullptr) {
    held->waiting += kEntryHeaderBytes + body.size();
  } else if (aside) {
    settled->second.unflushed += kEntryHeaderBytes + body.size();
    settled->second.is_awaited = true;
  } else {
    put_into_round(uid, place, headers_);
  }
  log.add(header, place.data, place.chunk);
  appended_bytes_ += kEntryHeaderBytes + body.size();
  table_.note_chunk(log, place.chunk);
  return header;
}

Result<void> ShardStore::append_stored(Uid uid, ByteView run) {
  hurry(uid);
  if (settled_.contains(uid)) return append_settled(uid, run);
  ReplicaLog& log = in_service(uid);
  TRY(log.check_run(run, headers_));
  if (headers_.empty()) return {};
  appended_bytes_ += run.size();
  if (DirectWrites::Held* held = direct_.find(uid)) {
    held->waiting += run.size();
    table_.add_run(log, run, headers_, true);
    return {};
  }
  touch(uid);
  RoundBuffer::Place place = table_.add_run(log, run, headers_, false);
  put_into_round(uid, place, headers_);
  return {};
}

// Past the journal: a round whose last body is wrong counts as torn, and goes with all it holds.
Result<void> ShardStore::append_rotten(Uid uid, ByteView entry) {
  ReplicaLog& log = in_service(uid);
  ProducerTable producers = log.state().producers;  // what the body says of them is not so
  TRY(append_settled(uid, entry));
  log.state().producers = std::move(producers);
  const Index last = log.state().last;
  log.mark_damaged(last);
  hurry(uid);
  events_.push_back(
      EntriesDamaged{uid,
                     {last, last.plus(1), log.state().next_offset},
                     "entry " + std::to_string(last.value) + " is lost on every replica"});
  return {};
}

void ShardStore::put_into_round(Uid uid, const RoundBuffer::Place& place,
                                const std::vector<EntryHeader>& headers) {
  Item item{.kind = ItemKind::kEntries, .uid = uid, .term = headers.back().term};
  item.crc = draft_.crc_before(uid, place);
  const uint8_t* at = place.data;
  ReplicaLog& log = *table_.find(uid);
  for (const EntryHeader& header : headers) {
    log.direct_savings += kEntryHeaderBytes + header.body_bytes - summary_bytes(header);
    item.crc = crc32c({at, kEntryHeaderBytes}, item.crc);
    at += kEntryHeaderBytes + header.body_bytes;
  }
  item.bytes = static_cast<uint32_t>(at - place.data);
  item.first = headers.front().index;
  item.last = headers.back().index;
  draft_.add_entries(item, place);
}

// A round longer than a journal file makes the file it goes to grow.
uint64_t ShardStore::journal_growth(uint64_t bytes) const {
  uint64_t round = pending_bytes() + bytes + kRoundSlack;
  uint64_t grown = round > journal_.capacity_of_file() ? round - journal_.capacity_of_file() : 0;
  return journal_.missing_spare_bytes(kKeptFiles) + grown;
}

uint64_t ShardStore::space_needed(uint64_t reserve, uint64_t bytes) const {
  uint64_t padding = unsegmented_bytes() / 32 + kPaddingBytes;  // of segment pieces to whole pages
  return reserve + unsegmented_bytes() + padding + journal_growth(bytes) + bytes;
}

uint64_t ShardStore::journal_room() const {
  const uint64_t files = journal_.free_files();
  return files > kKeptFiles ? (files - kKeptFiles) * journal_.capacity_of_file() : 0;
}

Result<void> ShardStore::room_above(uint64_t reserve, uint64_t bytes) const {
  if (available_bytes() < space_needed(reserve, bytes)) {
    mark<"store: an append is refused for want of space">();
    return Error{Code::kDiskFull,
                 "free space is " + std::to_string(available_bytes()) +
                     " bytes; the broker needs " + std::to_string(bytes) + " for this write, " +
                     std::to_string(unsegmented_bytes()) + " for writes already accepted, " +
                     std::to_string(journal_growth(bytes)) + " for the journal and a reserve of " +
                     std::to_string(reserve)};
  }
  if (table_.buffer.bytes() > most_cached() && table_.buffer.chunk_count() > 1) {
    return Error{Code::kBusy, std::to_string(most_cached()) +
                                  " bytes in memory are waiting to be written to segments, which "
                                  "is the limit; retry"};
  }
  const uint64_t usable = journal_room();
  // What is longer than all of them together would wait for ever: alone it makes one file grow.
  bool alone = pending_bytes() == 0 && usable > 0;
  if (!alone && pending_bytes() + bytes > usable) {
    return Error{Code::kBusy, "the journal is full: " + std::to_string(journal_.bytes()) + " of " +
                                  std::to_string(options_.journal_max_bytes) +
                                  " bytes are waiting to be written to segments; retry"};
  }
  return {};
}

// ------------------------------------------------------------------------------------- the driver

void ShardStore::set_fault(Uid uid, const std::string& why) {
  ReplicaLog* log = table_.find(uid);
  if (!log || !log->in_service()) return;
  release_held(uid);
  checkpoint_.preserve(*log, filer_);
  table_.set_fault(uid, why);
  report_fault(uid, why);
  ready_.erase(uid);
  if (settled_.erase(uid) > 0) checkpoint_.on_fault(uid, why);
  events_.push_back(ReplicaFault{uid, why});
}

void ShardStore::poll(std::vector<StoreEvent>& events) {
  done_.clear();
  disk_.poll(done_);
  for (const DiskDone& done : done_) {
    if (in_flight_ && done.ticket == in_flight_->ticket) {
      finish_round(done);
    } else {
      on_disk_done(done);
    }
  }
  on_direct_progress();
  if (!failed_) background();
  seal_when_idle();
  std::move(events_.begin(), events_.end(), std::back_inserter(events));
  events_.clear();
}

Store::Figures ShardStore::figures() const {
  Figures figures = figures_;
  figures.direct_threshold = direct_threshold();
  figures.journal_bytes = journal_.bytes();
  figures.tail_cache_bytes = table_.buffer.bytes();
  figures.free_bytes = available_bytes();
  auto room = room_for(kLargeAppend);
  figures.disk_full = !room.ok() && room.error().code == Code::kDiskFull ? 1 : 0;
  figures.unsegmented_bytes = unsegmented_bytes();
  figures.room_bytes =
      figures.free_bytes -
      std::min(figures.free_bytes, space_needed(options_.reserve_bytes, kLargeAppend));
  figures.is_end_unrecorded = recorder_.is_failing() ? 1 : 0;
  figures.dropped_bytes = reaper_.dropped_bytes();
  figures.segment_bytes_written = filer_.bytes_written();
  figures.disk_reads = reads_.disk_reads();
  return figures;
}

}  // namespace strandlog::store

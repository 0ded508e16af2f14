// ShardStore: rounds, from what was gathered to what is durable.
#include <algorithm>

#include "base/log.h"
#include "base/mark.h"
#include "base/mutant.h"
#include "store/engine/shard_store.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kJournalTicket = uint64_t{1} << 62;
constexpr size_t kMaxItems = 8192;   // a round with more is full
constexpr uint64_t kIdlePolls = 64;  // without work before a seal round is written

}  // namespace

bool ShardStore::full() const {
  return table_.buffer.round_bytes() + direct_.waiting_bytes() >= options_.round_bytes ||
         draft_.item_count() >= kMaxItems || outruns_segments();
}

// With many partitions the journal is faster than the segment writes. The cache frees a chunk only
// when all of its entries are written, so at the cache's limit appends would stop for long. This
// limit moves with every write. Chunks that are partly written take as much memory again.
bool ShardStore::outruns_segments() const {
  if (disk_.lanes()[static_cast<size_t>(DiskOp::Lane::kBackground)].open == 0 ||
      filer_.unwritten_bytes() == 0)
    return false;
  if (checkpoint_.has_entries_to_file() &&
      checkpoint_pace_.is_outrun(bytes_since_checkpoint_ + pending_bytes(), filer_.filed_bytes()))
    return true;
  const uint64_t limit = most_cached() / 16 * 7;
  return unsegmented_bytes() > limit && unsegmented_bytes() - settled_bytes() > limit;
}

bool ShardStore::dirty() const {
  return !draft_.empty() || (!direct_.held().empty() && !direct_.is_writing());
}

std::vector<RoundDurable::Touched> ShardStore::take_touched() {
  std::vector<Uid> uids = draft_.take_touched();
  std::sort(uids.begin(), uids.end());
  std::vector<RoundDurable::Touched> touched;
  touched.reserve(uids.size());
  for (Uid uid : uids) {
    const ReplicaLog& log = *table_.find(uid);
    auto settled = settled_.find(uid);
    Index last = settled == settled_.end() ? log.state().last : settled->second.told;
    if (!is_mutant(Mutant::kHeldEntriesReported)) last = held_after(uid).value_or(last);
    Term last_term = log.term_at(last).value_or(Term{});  // none of a dead one
    touched.push_back({uid, last, last_term, log.state().term, log.state().vote});
  }
  return touched;
}

RoundContent ShardStore::take_content() {
  RoundContent content;
  content.items = draft_.take_items();
  content.payload_bytes = table_.buffer.round_bytes();
  content.payload = table_.buffer.end_round();
  return content;
}

void ShardStore::submit() {
  CHECK(dirty() && !writing());
  if (failed_) return;
  // A checkpoint shows whole logs, so it can begin only while none is held.
  const bool may_hold = has_current_formats_ && !wants_checkpoint();
  const bool may_start = !direct_.is_writing();
  if (may_start) finish_direct_writes(may_hold);
  RoundContent content = take_content();
  if (may_hold) hold_large_appends(content);
  if (may_start) check(direct_.start());
  if (content.items.empty() || failed_) {  // the next round gets this one's number
    for (const Uid uid : draft_.take_touched()) table_.find(uid)->touched_round = {};
    return;
  }
  if (!may_start) mark<"store: a group commit passes a direct write">();
  send(std::move(content), false);
  // Not right behind another: in between a turn must find logs that may be trimmed.
  if (!failed_ && !unplaced_ && !in_flight_->image_shows && checkpoint_due()) begin_checkpoint();
}

void ShardStore::send(RoundContent content, bool seal) {
  InFlight flight;
  flight.number = journal_.next_number();
  flight.touched = take_touched();
  flight.seal = seal;
  add_summaries(content, flight);
  in_flight_ = std::move(flight);
  unplaced_ = std::move(content);
  // After a truncation, a new segment may get the name of the one that is still being written.
  in_flight_->awaits_direct_write = direct_.has_abandoned_write();
  if (!in_flight_->awaits_direct_write) place_round(image_is_due());
}

// The summaries follow every round, so that they are right whenever they are enabled.
void ShardStore::add_summaries(RoundContent& content, const InFlight& flight) {
  for (const RoundDurable::Touched& one : flight.touched) {
    const ReplicaState& state = table_.find(one.uid)->state();
    summaries_.set(one.uid, {state.life, one.term, one.vote,
                             std::max(LogEnd{one.last_term, one.last}, state.had)});
  }
  if (wants_summaries_) {
    summaries_.describe(content.items, flight.number, older_image_);
  } else {
    summaries_.skip(content.items, flight.number);
  }
}

void ShardStore::on_direct_progress() {
  direct_.forget_ended();
  if (failed_ || !in_flight_ || direct_.has_abandoned_write()) return;
  if (std::exchange(in_flight_->awaits_direct_write, false)) place_round(false);
}

void ShardStore::place_round(bool with_image) {
  auto write = with_image ? place_with_image() : journal_.place(*unplaced_);
  if (write.ok() || !passes(write.error())) return give_place(std::move(write));
  if (in_flight_
          ->seal) {  // nobody waits for it: another one is tried when the store has been idle again
    unplaced_.reset();
    in_flight_.reset();
    idle_polls_ = 0;
    return;
  }
  // As on a disk that stands still; nobody was promised anything of it yet.
  mark<"store: a round waits for space">();
  LOG(kWarn, "a journal write is waiting for disk space", kv("round", in_flight_->number),
      kv("free", available_bytes()), kv("why", write.error().text));
}

// Without a file for both the image waits for a later round. It never joins a round that has
// waited: it may have been cut since by what only the next one tells of.
Result<RoundWrite> ShardStore::place_with_image() {
  RoundContent both = with_image(*unplaced_);
  Result<RoundWrite> write =
      Error{Code::kDiskFull, "no journal file is available for a checkpoint"};
  if (journal_.has_file_for(journal_.length_of(both), available_bytes())) {
    write = journal_.place(both);
  }
  if (write.ok()) {
    in_flight_->image_shows = checkpoint_.shows();
    busy_logs_ = checkpoint_.busy_logs();
    checkpoint_.end();
    return write;
  }
  image_waits_until_ = polls_ + kRetryPolls;
  const bool nothing_else = std::ranges::all_of(unplaced_->items, is_description, &Item::kind);
  return nothing_else || !passes(write.error()) ? write : journal_.place(*unplaced_);
}

void ShardStore::give_place(Result<RoundWrite> write) {
  unplaced_.reset();
  if (!write.ok()) return fail(write.error());
  CHECK(write->number == in_flight_->number);
  in_flight_->bytes = write->bytes;
  // An image alone is nothing a further checkpoint could shorten.
  bool image_alone = in_flight_->image_shows && in_flight_->touched.empty();
  if (!image_alone) bytes_since_checkpoint_ += write->bytes;
  DiskOp op;
  op.kind = DiskOp::Kind::kWrite;
  op.lane = DiskOp::Lane::kJournal;
  op.ticket = in_flight_->ticket = kJournalTicket | in_flight_->number.value;
  op.file = in_flight_->file = write->file;
  op.position = write->position;
  op.pieces = std::move(write->pieces);
  op.flush_after = !is_mutant(Mutant::kAckBeforeFlush);
  disk_.submit(std::move(op));
}

// A round that waits for space is owed like one that the disk does not write.
DiskLanes ShardStore::disk_lanes() const {
  DiskLanes lanes = disk_.lanes();
  DiskLane& journal = lanes[static_cast<size_t>(DiskOp::Lane::kJournal)];
  if (unplaced_) ++journal.open;
  // For a round that waits for direct writes, each one that completes is progress.
  for (size_t i = 0; unplaced_ && i < DiskOp::kDirectLanes; ++i) {
    journal.answered += lanes[static_cast<size_t>(DiskOp::direct_lane(i))].answered;
  }
  return lanes;
}

void ShardStore::finish_round(const DiskDone& done) {
  if (!done.result.ok()) {
    const Error& why = done.result.error();
    if (!is_mutant(Mutant::kFlushTriedAgain) || !why.text.starts_with("flush")) return fail(why);
    DiskOp again;
    again.kind = DiskOp::Kind::kFlush;
    again.ticket = in_flight_->ticket;
    again.file = in_flight_->file;
    return disk_.submit(std::move(again));
  }
  InFlight flight = std::move(*in_flight_);
  in_flight_.reset();
  durable_ = flight.number;
  journal_.on_durable();
  sealed_ = flight.seal;
  ends_with_image_ = flight.image_shows.has_value();
  idle_polls_ = 0;
  for (const RoundDurable::Touched& t : flight.touched) {
    ReplicaLog& log = *table_.find(t.uid);
    if (!log.in_service()) continue;
    log.state().durable = std::max(log.state().durable, t.last);
    recorder_.on_entries(log.state());
    if (log.unfiled_bytes() >= std::min(kPieceBytes, options_.segment_bytes / 2)) {
      ready_.insert(t.uid);
    }
  }
  if (flight.image_shows) {
    older_image_ = newest_image_;
    newest_image_ = *flight.image_shows;
    journal_.release(older_image_);
    unsaved_.merge(std::exchange(unsaved_until_checkpoint_, {}));
    ++figures_.checkpoints;
  }
  if (flight.bytes >= options_.short_tail_limit()) last_busy_poll_ = polls_;
  ++figures_.rounds;
  figures_.round_bytes += flight.bytes;
  events_.push_back(RoundDurable{flight.number, std::move(flight.touched)});
}

// A failed write or flush is never tried again: what the disk holds is unknown from here on.
void ShardStore::fail(Error error) {
  if (failed_) return;
  failed_ = true;
  // The directory may be whole: a start tells, which alone may call it corrupt.
  if (error.code == Code::kCorruption) error.code = Code::kIo;
  LOG(kError, "store failed", kv("reason", error.text));
  events_.push_back(StoreFailed{std::move(error)});
}

// A last round that another follows is provably whole; without a seal, damage to the last round
// looks like a torn write.
void ShardStore::seal_when_idle() {
  if (sealed_ || failed_ || writing() || dirty() || !direct_.held().empty()) return;
  if (++idle_polls_ >= kIdlePolls) seal();
}

void ShardStore::seal() {
  if (failed_) return;  // submit() has left what was gathered
  CHECK(draft_.empty() && !writing());
  // A checkpoint with one corrupt tail would be discarded as a torn write.
  if (sealed_ && !ends_with_image_) return;
  RoundContent content;
  content.items.push_back({.kind = ItemKind::kSeal});
  send(std::move(content), true);
}

}  // namespace strandlog::store

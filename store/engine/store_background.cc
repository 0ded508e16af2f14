// ShardStore: what goes on behind the rounds: segments, checkpoints, memory.
#include <algorithm>

#include "base/log.h"
#include "store/engine/shard_store.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kForgottenWorthACheckpoint = 1000;  // a start would read them all again
constexpr uint64_t kDroppedWorthACheckpoint = 64u << 20;
constexpr uint64_t kLookEveryPolls = 16;
constexpr uint64_t kReleaseEveryPolls = 1024;
constexpr uint64_t kPollsUntilIdle = 1024;  // without a large group commit
constexpr uint64_t kBytesWorthAFlush = 128u << 10;
constexpr uint64_t kUsualInterval = 32u << 20;     // of the journal, between two checkpoints
constexpr uint64_t kMeasureEveryBytes = 8u << 20;  // handed to the disk
constexpr uint64_t kMeasureEveryPolls = 64;        // others write to it, too
constexpr uint64_t kMostToRedo = 256u << 20;       // a start keeps all of it in memory
constexpr uint64_t kShortOfSpace = 32u << 20;      // this close to a refusal: measure at every poll

}  // namespace

bool ShardStore::passes(const Error& error) {
  return error.code == Code::kDiskFull || error.code == Code::kBusy;
}

// Damage of one replica was dealt with where it was found; what passes is asked again at a later
// poll; what is left stops the store.
void ShardStore::check(Result<void> result) {
  if (!result.ok() && !passes(result.error())) fail(result.error());
}

// ------------------------------------------------------------------------------------------ space

void ShardStore::measure_free_space() {
  if (auto bytes = disk_.free_bytes(); bytes.ok()) measured_.free = *bytes;
  measured_.filed = filer_.filed_bytes();
  measured_.unwritten = filer_.unwritten_bytes();
  measured_.journal = journal_.bytes_made();
}

// Without what has gone to the disk since, and what had not arrived there yet.
uint64_t ShardStore::available_bytes() const {
  uint64_t gone = filer_.filed_bytes() - measured_.filed + measured_.unwritten + journal_.bytes() -
                  measured_.journal;
  return measured_.free > gone ? measured_.free - gone : 0;
}

bool ShardStore::space_is_short() const {
  return available_bytes() < options_.reserve_bytes + unsegmented_bytes() + kShortOfSpace;
}

// A checkpoint begins a new file; votes and truncations must find one when the disk is full.
void ShardStore::keep_spare_files() {
  if (failed_ || journal_.is_making() || journal_.missing_spare_bytes(kKeptFiles) == 0) return;
  uint64_t promised = options_.reserve_bytes + unsegmented_bytes();
  if (available_bytes() < promised + journal_.capacity_of_file() + kJournalHeaderBytes) return;
  check(journal_.begin_spare());
}

// ------------------------------------------------------------------------------------- segments

void ShardStore::on_disk_done(const DiskDone& done) {
  if ((done.ticket & SegmentFiler::kTicket) != 0) {
    const auto uids = filer_.on_done(done);
    if (!uids.ok()) return fail(uids.error());
    for (const Uid uid : *uids) {
      checkpoint_.on_filed(uid, filer_);
      release_written_tail(uid);
    }
  } else if ((done.ticket & SegmentReads::kTicket) != 0) {
    auto finished = reads_.on_done(done);
    if (!finished) return;
    if (const auto& damaged = finished->done.damaged) {
      events_.push_back(EntriesDamaged{finished->uid, *damaged, finished->done.result.error().text,
                                       finished->is_unreadable});
    }
    if (finished->done.ticket == SegmentRewriter::kReadTicket)
      return rewriter_.on_read(finished->done);
    events_.push_back(std::move(finished->done));
  } else if ((done.ticket & SegmentRewriter::kTicket) != 0) {
    rewriter_.on_done(done);
  } else if ((done.ticket & SegmentHeaders::kTicket) != 0) {
    if (auto mended = segment_headers_.on_done(done)) events_.push_back(std::move(*mended));
  } else if ((done.ticket & Journal::kTicket) != 0) {
    auto added = journal_.on_done(done);
    check(added);
    if (added.ok()) keep_spare_files();
  } else if ((done.ticket & FileReaper::kTicket) != 0) {
    reaper_.on_done(done);
  } else if ((done.ticket & ProgressRecorder::kTicket) != 0) {
    recorder_.on_done(done);
  } else if ((done.ticket & IndexSaver::kTicket) != 0) {
    index_saver_.on_done(done);
  }
}

void ShardStore::background() {
  ++polls_;
  uint64_t grown = filer_.filed_bytes() - measured_.filed + journal_.bytes() - measured_.journal;
  if (grown >= kMeasureEveryBytes || polls_ % kMeasureEveryPolls == 0 || space_is_short()) {
    measure_free_space();
  }
  if (polls_ % kReleaseEveryPolls == 0) filer_.release_unused_memory();
  if (polls_ % kRetryPolls == 0) keep_spare_files();
  if (unplaced_ && !in_flight_->awaits_direct_write && polls_ % kRetryPolls == 0) {
    auto write = journal_.place(*unplaced_);
    if (write.ok() || !passes(write.error())) give_place(std::move(write));
  }
  if (filer_.must_retry() && polls_ % kRetryPolls == 0) filer_.retry();
  // The checkpoint comes first: what waits for it must not go past the end that it froze.
  if (durable_ >= checkpoint_.shows()) check(checkpoint_.advance(table_, filer_));
  // The cache must not wait for the end of a load's first checkpoint, which creates its files.
  if (checkpoint_.has_entries_to_file()) busy_logs_ = std::max(busy_logs_, checkpoint_.busy_logs());
  file_settled();
  evict();
  file_ready();
  save_scanned_indexes();
  if (polls_ % kLookEveryPolls == 0) reaper_.look_for_dropped(durable_);
  reaper_.step(durable_, older_image_);
  if (wants_summaries_ && recorder_.is_urgent(durable_)) recorder_.record(end_record());
  if (dirty() || writing() || failed_) return;
  if (image_is_due()) {
    send({}, true);  // it protects the round before it as a seal would
  } else if (checkpoint_due()) {
    begin_checkpoint();
  }
}

// Entries that fill a piece go to their segment as soon as they are durable.
void ShardStore::file_ready() {
  for (auto next = ready_.begin(); next != ready_.end();) {
    Uid uid = *next++;
    if (checkpoint_.files(uid) || held_after(uid)) continue;
    ReplicaLog& log = *table_.find(uid);
    // A write on the background lane would keep the next round from going straight to the segment.
    if (wants_direct_write(log, gathering()) && !in_flight_) continue;
    auto filed = filer_.file(log, log.state().durable);
    if (!filed.ok()) return check(filed.error());
    if (!*filed) return;
    ready_.erase(uid);
  }
}

// Its entries in the oldest chunk move to the log's own memory, instead of to a padded segment.
void ShardStore::keep_short_tail(ReplicaLog& log) {
  const uint64_t bytes = log.unfiled_bytes();
  if (bytes == 0 || bytes >= options_.short_tail_limit() ||
      table_.buffer.tail_bytes() + bytes > options_.short_tails_share())
    return;
  const Uid uid = log.state().spec.uid;
  if (held_after(uid) || filer_.written_to(log) < log.filed_to()) return;
  if (log.last_in_chunk(table_.buffer.oldest()) > log.filed_to())
    log.keep_tail(log.filed_to(), table_.buffer.oldest(), table_.buffer);
}

void ShardStore::release_written_tail(Uid uid) {
  ReplicaLog* log = table_.find(uid);
  if (log == nullptr || !log->has_own_memory()) return;
  const Index written = filer_.written_to(*log);
  log->keep_tail(std::min(written, held_after(uid).value_or(written)), EntryRef::kOwnMemory,
                 table_.buffer);
}

// Memory is let go by whole chunks, oldest first, once every entry in them can be read elsewhere.
// Each user of a chunk is asked for its entries once, and checked until it has written them.
bool ShardStore::may_drop_oldest() {
  const std::vector<Uid>& users = table_.buffer.users_of_oldest();
  const auto holds = [this](Uid uid) {
    ReplicaLog* log = table_.find(uid);
    if (log == nullptr) return false;  // dead and forgotten
    keep_short_tail(*log);
    if (!log->in_service()) return false;
    const auto last = log->last_in_chunk(table_.buffer.oldest());
    if (last && held_after(uid).value_or(*last) < *last) return true;  // the journal may need them
    if (!last || filer_.written_to(*log) >= *last) return false;
    if (log->filed_to() < std::min(*last, log->state().durable)) ready_.insert(uid);
    return true;
  };
  if (!evicting_) {
    evicting_.emplace();
    std::copy_if(users.rbegin(), users.rend(), std::back_inserter(*evicting_), holds);
  }
  while (!evicting_->empty() && !holds(evicting_->back())) evicting_->pop_back();
  return evicting_->empty();
}

uint64_t ShardStore::cache_growth() const {
  const uint64_t wanted = std::min(busy_logs_ * kPieceBytes, options_.wide_cache_bytes);
  return wanted - std::min(wanted, options_.tail_cache_bytes);
}

void ShardStore::evict() {
  if (polls_ > last_busy_poll_ + kPollsUntilIdle) busy_logs_ = 0;
  const uint64_t limit = options_.tail_cache_bytes + cache_growth();
  while (table_.buffer.bytes() > limit && table_.buffer.chunk_count() > 1) {
    if (!may_drop_oldest()) return;
    for (Uid uid : table_.buffer.users_of_oldest()) {
      if (ReplicaLog* log = table_.find(uid)) log->forget_chunk(table_.buffer.oldest());
    }
    table_.buffer.drop_oldest();
    evicting_.reset();
  }
}

// On a full disk an image waits for a file; rounds go on in what is left of the last one.
bool ShardStore::image_is_due() const {
  return checkpoint_.phase() == Checkpoint::Phase::kReady && polls_ >= image_waits_until_ &&
         image_is_told() && journal_.has_file_for(0, available_bytes());
}

bool ShardStore::checkpoint_due() const {
  return !dirty() && direct_.held().empty() && wants_checkpoint();
}

// Due when redo would take long, or when the journal has no files left to give.
bool ShardStore::wants_checkpoint() const {
  if (checkpoint_.phase() != Checkpoint::Phase::kIdle || failed_) return false;
  // A costly checkpoint comes less often. The journal must hold two intervals, and what arrives
  // while a checkpoint runs.
  const uint64_t worth =
      std::max({kUsualInterval, checkpoint_.flushed_segments() * kBytesWorthAFlush,
                checkpoint_.image_bytes() * 4, cache_growth()});
  const uint64_t parts = cache_growth() > kUsualInterval ? 4 : worth > kUsualInterval ? 5 : 8;
  const uint64_t share = options_.journal_max_bytes / parts;
  const uint64_t enough = std::min({worth, share, kMostToRedo});
  const bool is_long = bytes_since_checkpoint_ >= std::max(options_.journal_file_bytes, enough) ||
                       (reaper_.forgotten() >= kForgottenWorthACheckpoint && !reaper_.has_dead());
  // The first image after damage leaves the next start without remnants.
  const bool may_wait = newest_image_ < damaged_until_ && bytes_since_checkpoint_ < kMostToRedo;
  if (is_long && !(may_wait && has_unsaved_remnants())) return true;
  if (images_are_wanted()) return true;
  bool low = journal_.free_files() <= kKeptFiles + 1;
  return low && (bytes_since_checkpoint_ > 0 || journal_.would_release(newest_image_) > 1);
}

// The next start finds them in rounds alone, which an image makes room of.
bool ShardStore::has_unsaved_remnants() const {
  return !are_remnants_saved_ &&
         std::any_of(table_.logs.begin(), table_.logs.end(),
                     [](const auto& entry) { return !entry.second.remnants.empty(); });
}

// What a trim dropped stays on the disk until two images know of it, and so do damaged rounds. But
// while a replica lacks something for them, whatever else they hold of it may be its last copy.
bool ShardStore::images_are_wanted() const {
  // Those of a busy store come by themselves; only where space is short there is a hurry.
  bool may_wait =
      !sealed_ && !space_is_short() && reaper_.dropped_bytes() < kDroppedWorthACheckpoint;
  if (!may_wait && reaper_.waits_for_checkpoint(older_image_) &&
      (newest_image_ >= damaged_until_ || space_is_short() || !has_unsaved_remnants()))
    return true;
  if (lacks_journal()) return true;
  const bool is_suspect = suspect_until_ > older_image_ && !space_is_short();
  if (damaged_until_ <= older_image_ && !is_suspect) return false;
  return std::none_of(table_.states.begin(), table_.states.end(), [](const auto& entry) {
    const ReplicaState& state = entry.second;
    return state.life != Life::kDead && (state.fault || state.is_short());
  });
}

std::vector<std::string> ShardStore::find_deleted_journal_files() {
  const Journal::Deleted deleted = journal_.find_deleted();
  if (deleted.held_rounds) deleted_until_ = suspect_until_ = last_round();
  if (!deleted.paths.empty()) measure_free_space();
  return deleted.paths;
}

// What all logs remember of their producers goes into one image, and that into one round.
void ShardStore::bound_producers() {
  constexpr size_t kMaxMarkers = 1'000'000, kMinMarkersPerLog = 64;
  size_t markers = 0;
  for (const auto& [uid, log] : table_.logs)
    markers += log.state().producers.transactions().ended_count();
  if (markers > kMaxMarkers) {
    const size_t share = std::max(kMaxMarkers / table_.logs.size(), kMinMarkersPerLog);
    for (auto& [uid, log] : table_.logs) log.state().producers.limit_ended_transactions(share);
  }

  auto bytes = [this] {
    size_t sum = 0;
    for (const auto& [uid, log] : table_.logs) sum += log.state().producers.bytes();
    return sum;
  };
  if (bytes() <= options_.producer_bytes) return;
  LOG(kWarn,
      "producer state exceeds its limit and is partly dropped: retried batches may be written "
      "twice",
      kv("bytes", bytes()), kv("limit", options_.producer_bytes));
  for (size_t part = 1; bytes() > options_.producer_bytes; part *= 2) {
    for (auto& [uid, log] : table_.logs) {
      ProducerTable& producers = log.state().producers;
      producers.forget_oldest(producers.size() / part, 0);
    }
  }
}

void ShardStore::begin_checkpoint() {
  bytes_since_checkpoint_ = 0;
  reaper_.on_checkpoint();
  bound_producers();
  for (auto& [uid, settled] : settled_) settled.is_awaited = true;
  const TailPlan tails =
      has_current_formats_ ? TailPlan(table_, options_, journal_.capacity_of_file()) : TailPlan();
  // With more, the next checkpoint would have more to write and less room.
  const uint64_t room = std::min(journal_room(), options_.journal_max_bytes / 4);
  checkpoint_pace_ = {room, unsegmented_bytes(), filer_.filed_bytes()};
  checkpoint_.begin(last_round(), tails, table_, filer_);
}

RoundContent ShardStore::with_image(RoundContent content) const {
  Checkpoint::Image image = checkpoint_.image();
  uint64_t begin = 0;
  for (const Bytes& piece : content.payload) begin += piece.size();
  for (Item& item : image.items) {
    item.position += static_cast<uint32_t>(begin);
    content.items.push_back(item);
  }
  content.has_image = content.begins_file = true;
  if (image.bytes == 0) return content;
  content.payload.push_back(std::move(image.payload));
  content.payload_bytes = begin + image.bytes;
  return content;
}

}  // namespace strandlog::store

#include "broker/backup/uploader.h"

#include "base/mutant.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr size_t kUploadingPartitions = 12;
constexpr size_t kUploadsPerPartition = 4;
constexpr int64_t kUploadRetryMs = 1000;
constexpr int64_t kPauseAfterFailureMs = 100;
constexpr int64_t kUploadEventMs = 60'000;
}  // namespace

std::optional<Uploader::Position> Uploader::Log::reached() const {
  if (tail.empty()) return position;
  return Position{position->base, tail.slices().back().last, tail.slices().back().end};
}

void Uploader::follow_catalog() {
  const bool was_lost =
      std::exchange(losses_, context_.identity.losses()) != context_.identity.losses();
  if (std::exchange(followed_, context_.catalog.applied()) == context_.catalog.applied() &&
      !was_lost)
    return;
  const store::Archive archive = context_.archive();
  const uint64_t resyncs = context_.row().resyncs;
  const std::string url = archive.id.empty() ? "" : archive.logs();
  if (url == url_ && resyncs == resyncs_ && !was_lost) return;
  url_ = url;
  resyncs_ = resyncs;
  running_.clear();
  due_.clear();
  logs_.clear();
  packing_.reset();
  to_pack_.clear();
}

Uploader::Log* Uploader::log_of(const Replica& replica) {
  if (url_.empty() || !replica.leads() || !replica.group->committed_in_term()) return nullptr;
  const CatalogTopic* topic = context_.catalog.topic(replica.spec.topic);
  if (topic == nullptr || !is_archived(*topic)) return nullptr;
  Log& log = logs_[replica.spec.uid];
  if (log.term != replica.group->term()) {
    running_.erase(replica.spec.uid);
    log = {replica.group->term(), replica.high_watermark};
  }
  return &log;
}

// By the average size of the log's entries.
uint64_t Uploader::backlog_of(const Replica& replica, const std::optional<Position>& position) {
  const store::ReplicaState& log = *replica.stored;
  const Index from = std::max(log.start.index, position ? position->last.index : Index{});
  if (from >= replica.commit) return 0;
  const bool is_idle =
      position && position->end == replica.high_watermark && from >= log.prefix_listed_at;
  return is_idle ? 0
                 : log.bytes / (log.last.value - log.start.index.value) *
                       (replica.commit.value - from.value);
}

bool Uploader::has_work(const Replica& replica, const Log& log,
                        const std::optional<Position>& position) const {
  const Index last = position ? position->last.index : Index{};
  return last < std::min(log.wanted, replica.commit) ||
         backlog_of(replica, position) >= context_.config.archive.object_bytes;
}

void Uploader::on_commit(const Replica& replica) {
  Log* log = log_of(replica);
  if (log == nullptr || log->is_due || context_.turn.now < log->retry_at) return;
  if (!has_work(replica, *log, log->position)) return log->error.reset();
  log->is_due = true;
  due_.push_back(replica.spec.uid);
}

Result<void> Uploader::cover(Replica& replica, const std::string& url,
                             store::PartitionPoint& point) {
  follow_catalog();
  if (url != url_)
    return Error{Code::kConflict,
                 name_of(context_.config.id) + " does not have the controller's archive.url"};
  Error waiting{Code::kBusy, "it is being uploaded"};
  if (!replica.group->committed_in_term()) return waiting;
  Log* log = log_of(replica);
  if (log == nullptr) return Error{Code::kExpired, "its topic is no longer archived"};
  if (point.commit.last >= replica.stored->start.index &&
      context_.store.term_at(replica.spec.uid, point.commit.last) != point.commit.term)
    return Error{Code::kExpired, "a forced recovery has changed its log"};
  TRY(context_.identity.vouch());
  if (const auto& position = log->position) {
    if (position->base > point.start)
      return Error{Code::kExpired, "retention or compaction was faster than the upload"};
    if (point.is_covered_by(position->last.index, position->end)) {
      point.head = position->last;
      context_.release_log(replica);
      return {};
    }
    if (auto packed = cover_by_pack(replica, *log, point)) return *packed;
  }
  if (!log->error) context_.hold_log(replica, kDelayTrimsMs);
  // A new leader may find that the archive has enough.
  log->wanted = log->position ? point.commit.last : Index{1};
  on_commit(replica);
  return log->error.value_or(waiting);
}

std::optional<Uploader::Position> Uploader::upload_to(const Replica& replica,
                                                      const store::LogStart& wanted) {
  Log* log = log_of(replica);
  if (log == nullptr) return std::nullopt;
  if (!log->position || log->position->end < wanted.offset)
    log->wanted = std::max(log->wanted, log->position ? wanted.index : Index{1});
  on_commit(replica);
  return log->position;
}

void Uploader::forget_position(const Replica& replica) {
  running_.erase(replica.spec.uid);
  logs_.erase(replica.spec.uid);
}

void Uploader::tick() {
  if (url_.empty()) return;
  sweep_.start(context_.turn.now, kUploadRetryMs);
  const auto visit = [this](Uid, const Replica& replica) {
    Log* log = log_of(replica);
    if (log == nullptr) return;
    on_commit(replica);
    report_gap(replica, *log);
    swept_backlog_ += log->position || log->error ? backlog_of(replica, log->reached()) : 0;
  };
  if (!sweep_.step(context_.turn.now, context_.replicas.all(), visit)) return;
  std::erase_if(logs_, [this](const auto& one) {
    const Replica* replica = context_.led(one.first, one.second.term);
    return !running_.contains(one.first) && (replica == nullptr || log_of(*replica) == nullptr);
  });
  auto& counters = context_.metrics.counters;
  counters[counter_name("archive_backlog_bytes")] = std::exchange(swept_backlog_, 0);
  counters[counter_name("archive_failing_partitions")] =
      static_cast<uint64_t>(std::ranges::count_if(logs_, [this](const auto& one) {
        return one.second.error || (pack_error_ && to_pack_.contains(one.first));
      }));
}

// Records that live shorter than backup.interval are in no restore point by design. That is a gap
// only while the archive is behind.
void Uploader::report_gap(const Replica& replica, Log& log) {
  const Offset start = replica.stored->start.offset;
  const Offset from =
      std::max({log.gap_from, replica.deleted_below, log.position ? log.reached()->end : Offset{}});
  if (from >= start || replica.stored->prefix || replica.stored->start.remote) return;
  log.gap_from = start;
  const int64_t interval_ms = context_.config.archive.interval_ms;
  const bool is_late =
      context_.turn.wall_ms - context_.row().point_ms > interval_ms + interval_ms / 2;
  if (!is_late && !log.error &&
      backlog_of(replica, log.position) < 2 * context_.config.archive.object_bytes)
    return;
  context_.metrics.counters[counter_name("archive_gap_offsets_total")] += start.value - from.value;
  context_.reporter.tell_of(replica.spec.uid, events::kArchiveGap,
                            {kv("from", from), kv("to", start)});
}

void Uploader::run() {
  follow_catalog();
  run_packs();
  for (auto next = running_.begin(); next != running_.end();) {
    const Replica* replica = context_.led(next->first, next->second.term);
    const bool is_done = next->second.task.is_done();
    if (replica && is_done) finish(*replica, next->second.task.take());
    next = !replica || is_done ? running_.erase(next) : std::next(next);
  }
  for (; !due_.empty() && running_.size() < kUploadingPartitions &&
         context_.turn.now >= paused_until_;
       due_.pop_front()) {
    const auto log = logs_.find(due_.front());
    const Replica* replica =
        log == logs_.end() ? nullptr : context_.led(log->first, log->second.term);
    if (replica && !running_.contains(log->first))
      running_.emplace(log->first, Running{log->second.term, upload(*replica, log->second)});
  }
}

void Uploader::finish(const Replica& replica, const Result<void>& result) {
  const Time now = context_.turn.now;
  Log& log = logs_.at(replica.spec.uid);
  log.is_due = false;
  if (result.ok()) {
    log.error.reset();
    return on_commit(replica);
  }
  log.retry_at = now.plus_ms(kPauseAfterFailureMs);
  if (result.error().code == Code::kBusy || result.error().code == Code::kOutOfRange)
    return;  // the store's
  log.error = result.error();
  log.retry_at = now.plus_ms(kUploadRetryMs);
  paused_until_ = now.plus_ms(kPauseAfterFailureMs);
  report_failure(replica.spec.uid, result.error());
}

void Uploader::report_failure(Uid uid, const Error& error) {
  if (context_.turn.now < next_event_) return;
  next_event_ = context_.turn.now.plus_ms(kUploadEventMs);
  context_.reporter.tell_of(uid, events::kArchiveFailed, {kv("why", error.text)});
}

TokenBucket::Rate Uploader::rate() const {
  const ArchiveConfig& config = context_.config.archive;
  return {static_cast<double>(config.bytes_per_second == 0 ? UINT64_MAX : config.bytes_per_second),
          static_cast<double>(config.object_bytes)};
}

bool Uploader::has_room() const {
  const ArchiveConfig& config = context_.config.archive;
  const uint64_t reading = static_cast<uint64_t>(readers_.use_count() - 1) * config.object_bytes;
  return context_.uploading_bytes + reading < config.memory_bytes &&
         allowance_.level(context_.turn.now, rate()) > 0;
}

void Uploader::follow_start(const Replica& replica, Log& log) {
  const store::LogStart& start = replica.stored->start;
  if (log.position->last.index >= start.index) return;
  report_gap(replica, log);
  log.set_position({start.index, {start.index, start.chain}, start.offset});
}

Async<> Uploader::upload(const Replica& replica, Log& log) {
  const std::string folder = url_ + store::log_folder(replica.spec.creation, replica.spec.group);
  if (!log.position || log.position->gap_end == log.position->last.index) {
    AWAIT_TRY(context_.identity.check_before());
    AWAIT_ASSIGN(const Position found, find_position(replica, folder));
    log.set_position(found);
    if (log.wanted == Index{1}) log.wanted = {};  // only the position was asked for
  }
  AWAIT_TRY(context_.until([this] { return has_room(); }));
  AWAIT_TRY(context_.identity.check_before());
  follow_start(replica, log);
  std::list<std::pair<Position, Async<store::ObjectResponse>>> uploads;
  for (Position at = *log.position; uploads.size() < kUploadsPerPartition && has_room() &&
                                    has_work(replica, log, at) && at.gap_end != at.last.index;) {
    std::vector<Bytes> body;
    auto reading = read_object(replica, at, body);
    const auto object = co_await reading;
    if (!object.ok() && uploads.empty()) co_return object.error();
    if (!object.ok()) break;
    allowance_.take(context_.turn.now, rate(), static_cast<double>(total_bytes(body)));
    context_.metrics.counters[counter_name("archive_sent_bytes_total")] += total_bytes(body);
    at.last = object->last;
    at.end = object->end;
    uploads.emplace_back(at, context_.send({store::ObjectRequest::Kind::kPut,
                                            folder + object->name(), std::move(body)}));
  }
  Result<void> result;
  std::optional<Position> uploaded;
  for (auto& one : uploads) {
    const auto response = co_await one.second;
    if (!response.ok() && !is_mutant(Mutant::kFailedUploadCounts)) {
      result = response.error();
      break;
    }
    ++context_.metrics.counters[counter_name("archive_uploads_total")];
    uploaded = one.first;
  }
  if (uploaded) {
    AWAIT_TRY(context_.identity.check_after());
    log.set_position(*uploaded);
  }
  co_return result;
}

// An object counts only if its chain is this log's: a clone or a lost history may have written
// others.
Async<Uploader::Position> Uploader::find_position(const Replica& replica, std::string folder) {
  const store::LogStart start = replica.stored->start;
  AWAIT_ASSIGN(const store::ArchivedLog archived, context_.list_log(folder, start.index));
  Position position{start.index, {start.index, start.chain}, start.offset};
  for (auto at = archived.connected().rbegin(); at != archived.connected().rend(); ++at) {
    const store::LogObject& object = at->second;
    if (object.last.index > replica.commit) continue;
    store::ReadRequest request{replica.spec.uid, object.last.index, object.last.index, 1};
    request.takes_rot = true;
    AWAIT_ASSIGN(const store::ReadResult entry, context_.read(request));
    CO_ASSIGN(const EntryHeader header,
              decode_entry_header(entry.pieces.front(), replica.spec.group));
    if (header.chain != object.last.chain) continue;
    position = {archived.path_to(object.last, folder)->front().previous.index, object.last,
                object.end};
    break;
  }
  position.gap_end = archived.end_of_gap(position.last.index);
  co_return position;
}

Async<store::LogObject> Uploader::read_object(const Replica& replica, Position from,
                                              std::vector<Bytes>& body) {
  const std::shared_ptr<bool> reader = readers_;
  const uint64_t limit = context_.config.archive.object_bytes;
  const Index last = std::min(replica.commit, from.gap_end.value_or(replica.commit));
  store::LogObject object{from.last, from.last, from.end};
  for (uint64_t bytes = 0;
       bytes < limit - limit / 8 && object.last.index < last && !object.is_lost;) {
    store::ReadRequest request{replica.spec.uid, object.last.index.plus(1), last, limit - bytes};
    request.takes_rot = replica.lost.contains(object.last.index.plus(1));
    if (request.takes_rot && bytes > 0) break;
    AWAIT_ASSIGN(const store::ReadResult run, context_.read(request));
    const EntryHeader header =
        store::entries_in(run.pieces.back(), replica.spec.group).back().header;
    object = {from.last, {header.index, header.chain}, header.next_offset(), run.is_rotten};
    body.insert(body.end(), run.pieces.begin(), run.pieces.end());
    bytes += run.bytes;
  }
  co_return object;
}

}  // namespace strandlog::broker

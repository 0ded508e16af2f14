#include "broker/queue/queue_offsets.h"

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/feature_level.h"
#include "broker/catalog/key_checks.h"
#include "broker/catalog/link_rows.h"
#include "broker/catalog/queue_registry.h"
#include "broker/queue/job_indexes.h"

namespace strandlog::broker {
namespace {

/// Also after the trims that are not committed yet.
Offset coming_log_start(const Replicas& replicas, const Replica& replica) {
  Offset start = replicas.log_start(replica);
  for (const store::WantedTrim& trim : replica.stored->trims)
    start = std::max(start, first_kept(trim.start, trim.prefix));
  return start;
}

Error no_room_in_response() {
  return {Code::kBusy, "the response has no room for this partition: retry"};
}

Result<QueueReader*> take_copy(QueueContext& context, const QueuePartitions::Led& led,
                               QueueReader& reader, const wire::QueueOffsetsRequest& request,
                               std::string_view delivery) {
  ASSIGN(DeliveryState state, import_delivery(delivery));
  if (context.catalog.feature_level() < kLevelPagedJobs) TRY(state.end_paging());
  if (state.extent() > led.replica->high_watermark)
    return Error{Code::kOutOfRange, "the queue's state is ahead of the copied records"};
  const DeliveryState& present = reader.window().state();
  if (present.origin == QueueOrigin{request.copied_by, true}) return &reader;
  state.origin = {request.copied_by};
  if (request.keeps_finished && present.origin.link != request.copied_by &&
      present.first_unfinished() > state.first_unfinished()) {
    reader.window().stored_state().origin = state.origin;
    reader.take_over();
    return &reader;
  }
  // The indexes stay valid for as long as each copy continues the one before.
  if (Schedule& schedule = state.schedule; schedule.id != 0) {
    const Schedule& old = present.schedule;
    const bool continues = old.copy_of == schedule.id && old.begin <= schedule.begin &&
                           old.end <= schedule.end && old.released <= schedule.released &&
                           old.sweep <= schedule.sweep;
    schedule.copy_of = std::exchange(schedule.id, continues ? old.id : context.indexes->new_id());
  }
  for (size_t part = 0; part < kPagedParts; ++part)
    state.paged(part).share_pages(present.paged(part));
  return &led.queues->replace(*led.replica, request.queue, {reader.id(), std::move(state)},
                              led.replica->high_watermark);
}

// A job that is in flight could otherwise run twice at once, or beside a later job of its key.
Result<void> check_rewind(QueueReader& reader, Offset start, bool skips_jobs) {
  const auto counts = reader.counts();
  if (!counts) return Error{Code::kBusy, "its jobs are being counted"};
  if (counts->in_flight > 0)
    return Error{Code::kConflict, "it has jobs in flight: stop the queue's workers first"};
  const Offset unfinished = reader.window().state().first_unfinished();
  if (start <= unfinished || counts->unfinished() == 0 || skips_jobs) return {};
  return Error{Code::kConflict, "the job at offset " + std::to_string(unfinished.value) +
                                    " is unfinished, and a start at " +
                                    std::to_string(start.value) + " would skip it"};
}

}  // namespace

Result<void> QueueOffsets::check(const ReplyTo& to,
                                 const wire::QueueOffsetsRequest& request) const {
  using Action = wire::QueueOffsetsRequest::Action;
  if (request.items.size() > wire::kMaxQueueItems)
    return Error{Code::kTooLarge, "a request can name at most 4096 partitions of a queue"};
  if ((request.exports || request.copied_by != 0) && to.principal.kind != Principal::Kind::kBroker)
    return Error{Code::kDenied, "only a link can copy the state of a queue"};
  if ((request.resets || request.action > Action::kList) &&
      to.principal.kind != Principal::Kind::kBroker)
    TRY(check_queue_not_linked(context_.catalog, request.queue));
  if (request.action >= Action::kCancel)
    TRY(require_feature_level(context_.catalog, kLevelPagedJobs, "changing one job"));
  if (request.resets && request.action != Action::kNone)
    return Error{Code::kInvalidArgument, "a reset cannot have another action"};
  size_t ranges = 0;
  std::set<wire::TopicPartition> named;
  for (const auto& item : request.items) {
    ranges += item.ranges.size();
    if (request.action != Action::kNone && !named.insert(item.where).second)
      return Error{Code::kInvalidArgument, "a partition is named twice"};
  }
  if (ranges > wire::kMaxJobRanges)
    return Error{Code::kTooLarge, "a request can name at most 200000 ranges of jobs"};
  size_t items = 0;
  for (const Pending& other : pending_) items += other.steps.size();
  if (pending_.size() >= 1000 || items >= 20'000)
    return Error{Code::kBusy, "too many requests are already describing queues: retry"};
  return {};
}

void QueueOffsets::handle(const ReplyTo& to, wire::QueueOffsetsRequest request,
                          uint32_t deadline_ms) {
  if (const auto valid = check(to, request); !valid.ok())
    return to.fail(valid.error().code, valid.error().text);
  Pending pending{to, context_.turn.now.plus_ms(deadline_ms), std::move(request)};
  for (const auto& item : pending.request.items) pending.answer.items.push_back({item.where});
  pending.steps.resize(pending.request.items.size());
  if (!advance(pending, true)) pending_.push_back(std::move(pending));
}

void QueueOffsets::advance(bool retries) {
  if (retries) parts_.expire();
  pending_.remove_if([&](Pending& pending) { return advance(pending, retries); });
}

// A redrive that knew only a part of the expired jobs would pass the letters of the others.
Result<void> QueueOffsets::list_expired(Pending& pending, size_t item, Offset log_start,
                                        const DeliveryState& state) {
  auto& result = pending.answer.items[item];
  result.forgotten = state.forgotten;
  result.expired_below = log_start;
  uint64_t listed = 0;
  for (const auto& [begin, end] : pending.request.items[item].ranges) {
    const wire::JobRange gone{begin, std::min(end, log_start)};
    result.expired_jobs += state.dead_jobs.count(gone);
    for (const DeliveryRange& row : state.dead_jobs.within(gone, pending.expired_left)) {
      result.expired.push_back({row.begin, row.end});
      listed += row.jobs();
      --pending.expired_left;
    }
  }
  if (listed == result.expired_jobs || pending.request.pages_expired) return {};
  result.expired.clear();
  return no_room_in_response();
}

bool QueueOffsets::change_dead(Pending& pending, size_t item, Offset log_start,
                               DeliveryWindow& window) {
  using enum wire::QueueOffsetsRequest::Action;
  constexpr size_t kRowsPerStep = 16'384;
  const auto action = pending.request.action;
  const std::vector<wire::JobRange>& ranges = pending.request.items[item].ranges;
  Step& step = pending.steps[item];
  if (action != kRevive) window.forget_dead({});
  for (size_t rows = 0; step.range < ranges.size(); ++rows) {
    if (rows >= kRowsPerStep) return false;
    wire::JobRange range = ranges[step.range];
    range.begin =
        std::max({range.begin, step.search.from, action == kRevive ? log_start : Offset{}});
    if (action == kForgetExpired) range.end = std::min(range.end, log_start);
    const std::vector<DeliveryRange> dead = window.state().dead_jobs.within(range, kRowsPerStep);
    const bool is_whole = dead.size() < kRowsPerStep;
    if (!is_whole) range.end = dead.back().end;
    pending.answer.items[item].changed +=
        action == kRevive ? window.revive(range) : window.forget_dead(range);
    step.search.from = is_whole ? Offset{} : range.end;
    step.range += is_whole ? 1 : 0;
    rows += dead.size();
  }
  return true;
}

// Of several jobs, the result names the last unfinished one.
bool QueueOffsets::change_job(Pending& pending, size_t item, Offset offset,
                              DeliveryWindow& window) {
  using enum wire::FoundJob;
  Step& step = pending.steps[item];
  auto& result = pending.answer.items[item];
  step.job = offset;
  const auto found = pending.request.action == wire::QueueOffsetsRequest::Action::kCancel
                         ? window.cancel(offset, step.search)
                         : window.make_due(offset, step.search);
  if (found && (found != kFinished || result.found == kNone || result.found == kFinished)) {
    result.found = *found;
    result.found_at = offset;
  }
  return found.has_value();
}

Result<bool> QueueOffsets::change_jobs_of_key(Pending& pending, size_t item, Replica& replica,
                                              DeliveryWindow& window) {
  constexpr size_t kJobsPerStep = 256;
  const std::string& key = pending.request.key;
  Step& step = pending.steps[item];
  TRY(check_keys_are_placed(*context_.catalog.topic(replica.spec.topic)));
  ASSIGN(const KeyView keys, context_.keys.view(replica, replica.high_watermark));
  if (!step.job) {
    ASSIGN(const std::optional<KeyHit> last, keys.last_kept(key, replica.high_watermark));
    if (!last) return true;
    step.last_of_key = last->offset;
    step.job = window.rule().replaces_by_key ? last->offset : window.state().first_unfinished();
  }
  if (*step.job >= step.last_of_key) return change_job(pending, item, step.last_of_key, window);
  ASSIGN(const KeyView::History earlier, keys.history(key, *step.job, kJobsPerStep));
  for (const Offset offset : earlier.offsets) {
    if (offset < step.last_of_key && !change_job(pending, item, offset, window)) return false;
  }
  step.job = earlier.next;
  context_.changed.insert(replica.spec.uid);
  return false;
}

Result<bool> QueueOffsets::act(Pending& pending, size_t item, Replica& replica,
                               QueueReader& reader) {
  using Action = wire::QueueOffsetsRequest::Action;
  const wire::QueueOffsetsRequest& request = pending.request;
  auto& result = pending.answer.items[item];
  DeliveryWindow& window = reader.window();
  const Offset start = coming_log_start(context_.replicas, replica);
  result.action = request.action;
  if (request.action > Action::kList) reader.take_over();
  switch (request.action) {
    case Action::kNone:
      if (request.finds_delays && window.rule().orders_keys) {
        std::optional<Offset>& end = pending.steps[item].job;
        if (!end) end = reader.cursor_end();
        if (!window.read_to(*end)) return false;
        result.has_distant_job = window.has_distant_job();
      }
      break;
    case Action::kList:
      result.jobs = window.list(
          request.items[item].start, replica.high_watermark, request.state,
          std::min<size_t>(request.max_jobs, wire::kMaxListedJobs / request.items.size()));
      break;
    case Action::kRevive:
      if (!change_dead(pending, item, start, window)) return false;
      TRY(list_expired(pending, item, start, window.state()));
      break;
    case Action::kForgetExpired:
    case Action::kPurgeDead:
      return change_dead(pending, item, start, window);
    case Action::kPurge:
      result.changed = reader.purge();
      break;
    case Action::kCancel:
    case Action::kMakeDue:
      if (request.is_by_key) return change_jobs_of_key(pending, item, replica, window);
      return request.items[item].start >= replica.high_watermark ||
             change_job(pending, item, request.items[item].start, window);
  }
  return true;
}

Result<QueueReader*> QueueOffsets::open(Pending& pending, size_t item,
                                        const QueuePartitions::Led& led) {
  const wire::QueueOffsetsRequest& request = pending.request;
  auto& asked = pending.request.items[item];
  ASSIGN(QueueReader* const reader,
         led.queues->open(*led.replica, request.queue, request.catalog_index));
  if (request.resets) {
    if (asked.start > led.replica->high_watermark)
      return Error{Code::kOutOfRange, "the offset is after the log end offset"};
    // A broker has asked the coordinator about workers, and follows Kafka's rules.
    if (!pending.to.principal.is_via_broker)
      TRY(check_rewind(*reader, asked.start, request.skips_jobs));
    return &led.queues->reset(*led.replica, request.queue, asked.start);
  }
  if (request.copied_by == 0 || asked.delivery.empty()) return reader;
  ASSIGN(const std::string whole,
         parts_.join({led.replica->spec.uid, request.queue}, asked.part, asked.delivery));
  return whole.empty() ? reader : take_copy(context_, led, *reader, request, whole);
}

Result<void> QueueOffsets::export_state(Pending& pending, size_t item, Uid uid,
                                        const DeliveryState& state) {
  constexpr size_t kMaxExportedBytes = QueueSizes{}.part_bytes;
  const DeliveryParts::Name name{uid, pending.request.queue};
  auto& result = pending.answer.items[item];
  if (pending.exported_bytes >= kMaxExportedBytes) return no_room_in_response();
  if (const wire::DeliveryPart& part = pending.request.items[item].part; part.bytes != 0) {
    result.part = part;
    ASSIGN(result.delivery, parts_.read(name, part));
  } else {
    std::string whole = export_delivery(state);
    if (state.is_paged && !pending.request.exports_pages) {
      ASSIGN(DeliveryState older, import_delivery(whole));
      TRY(older.end_paging());
      whole = export_delivery(older);
    }
    if (pending.exported_bytes > 0 && pending.exported_bytes + whole.size() > kMaxExportedBytes)
      return no_room_in_response();
    ASSIGN(result.delivery, parts_.split(name, std::move(whole), result.part));
  }
  pending.exported_bytes += result.delivery.size();
  return {};
}

void QueueOffsets::begin(Pending& pending, size_t item) {
  using Action = wire::QueueOffsetsRequest::Action;
  const wire::QueueOffsetsRequest& request = pending.request;
  auto& result = pending.answer.items[item];
  Step& step = pending.steps[item];
  const auto led = partitions_.open(result.where, result.error);
  if (led.queues == nullptr) return;
  const Uid uid = led.replica->spec.uid;
  if (std::exchange(step.opening, led.queues->opening()) != led.queues->opening()) step.search = {};
  const auto reader = open(pending, item, led);
  if (!reader.ok()) {
    if (reader.error().code != Code::kBusy) result.error = queue_error(reader.error());
    return;
  }
  if (step.is_acting && led.queues->blocked()) return;  // its changes would pile up
  if (!step.is_acting) context_.changed.insert(uid);
  const bool needs_counts = !request.resets && !request.exports && request.copied_by == 0;
  if (needs_counts && !(*reader)->counts()) return;
  Result<bool> has_ended = act(pending, item, *led.replica, **reader);
  if (request.exports) {
    const Result<void> exported = export_state(pending, item, uid, (*reader)->window().state());
    if (!exported.ok()) has_ended = exported.error();
  }
  if (!has_ended.ok()) result.error = queue_error(has_ended.error());
  if (request.action > Action::kList)
    led.queues->advance(*led.replica);  // revived jobs need a hold
  step.is_acting = has_ended.ok() && !*has_ended;
  // The search for a job continues when a read has ended.
  if (!step.is_acting || !step.job || (*reader)->window().state().has_changes() ||
      step.search.from != Offset{})
    context_.changed.insert(uid);
  if (step.is_acting || result.error) return;
  const DeliveryWindow& window = (*reader)->window();
  result.start = window.state().first_unfinished();
  result.counts = (*reader)->counts().value_or(QueueCounts{});
  result.subscription = (*reader)->id().value;
  result.former_ids = former_ids_of(context_.catalog, request.queue, result.where.topic);
  result.copied_by = window.state().origin.link;
  result.is_taken_over = window.state().origin.is_taken_over;
  if (!result.former_ids.empty())
    result.former_end =
        std::min(restored_end(context_.catalog, result.where.topic, result.where.partition)
                     .value_or(result.copied_by != 0 ? led.replica->high_watermark : Offset{}),
                 context_.replicas.log_start(*led.replica));
  result.ordered_partitions = window.key_order().ordered_partitions();
  step.uid = uid;
  step.barrier = led.queues->log().barrier();
}

bool QueueOffsets::advance(Pending& pending, bool retries) {
  bool is_done = true;
  for (size_t i = 0; i < pending.steps.size(); ++i) {
    Step& step = pending.steps[i];
    auto& error = pending.answer.items[i].error;
    if (step.is_done || error) continue;
    if (step.barrier == 0) {
      if (retries || step.is_acting) begin(pending, i);
    } else if (const auto led = partitions_.find(step.uid);
               led.queues && led.queues->opening() == step.opening) {
      step.is_done = led.queues->log().has_passed(step.barrier);
    } else {
      error = queue_error({Code::kStale, "the partition's leader has changed: retry"});
    }
    if (step.is_done || error) continue;
    if (pending.deadline <= context_.turn.now) {
      error = queue_error(
          {Code::kTimeout, step.barrier == 0 && step.job
                               ? "the queue has not reached that job yet. It may be behind a long "
                                 "backlog, an open transaction or added partitions: retry"
                               : "the queue's state was not confirmed in time: retry"});
    } else {
      is_done = false;
    }
  }
  if (is_done) pending.to.answer(std::move(pending.answer));
  return is_done;
}

}  // namespace strandlog::broker

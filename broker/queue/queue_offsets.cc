#include "broker/queue/queue_offsets.h"

#include "broker/catalog/backup_rows.h"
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

constexpr size_t kMaxExportedBytes = 4u << 20;  // and one more item

Result<QueueReader*> take_copy(QueueContext& context, const QueuePartitions::Led& led,
                               QueueReader& reader, const wire::QueueOffsetsRequest& request,
                               size_t item) {
  ASSIGN(DeliveryState state, import_delivery(request.items[item].delivery));
  if (state.extent() > led.replica->high_watermark)
    return Error{Code::kOutOfRange, "the queue's state is ahead of the copied records"};
  const DeliveryState& present = reader.window().state();
  if (present.origin == QueueOrigin{request.copied_by, true}) return &reader;
  state.origin = {request.copied_by};
  if (request.keeps_finished && present.origin.link != request.copied_by &&
      present.first_unfinished() > state.first_unfinished()) {
    reader.window().set_origin(state.origin);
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
  return &led.queues->replace(*led.replica, request.queue, {reader.id(), std::move(state)});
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
  pending_.remove_if([&](Pending& pending) { return advance(pending, retries); });
}

void QueueOffsets::act(Pending& pending, size_t item, const Replica& replica,
                       QueueReader& reader) const {
  using Action = wire::QueueOffsetsRequest::Action;
  const wire::QueueOffsetsRequest& request = pending.request;
  std::vector<wire::JobRange> ranges = std::move(pending.request.items[item].ranges);
  auto& result = pending.answer.items[item];
  DeliveryWindow& window = reader.window();
  const Offset start = coming_log_start(context_.replicas, replica);
  result.action = request.action;
  if (request.action > Action::kList) reader.take_over();
  switch (request.action) {
    case Action::kNone:
      break;
    case Action::kList:
      result.jobs = window.list(
          request.items[item].start, replica.high_watermark, request.state,
          std::min<size_t>(request.max_jobs, wire::kMaxListedJobs / request.items.size()));
      break;
    case Action::kRevive:
      result.forgotten = window.state().forgotten;
      for (const auto& [begin, end] : ranges) {
        result.changed += window.revive({std::max(begin, start), end});
        for (const auto& gone :
             window.state().dead_jobs.within({begin, std::min(end, start)}, pending.expired_left)) {
          result.expired.push_back(gone);
          --pending.expired_left;
        }
      }
      break;
    case Action::kForgetExpired:
      for (wire::JobRange& range : ranges) range.end = std::min(range.end, start);
      [[fallthrough]];
    case Action::kPurgeDead:
      result.changed = window.forget_dead(ranges);
      break;
    case Action::kPurge:
      result.changed = reader.purge();
      break;
  }
}

void QueueOffsets::begin(Pending& pending, size_t item) {
  const wire::QueueOffsetsRequest& request = pending.request;
  auto& result = pending.answer.items[item];
  const auto led = partitions_.open(result.where, result.error);
  if (led.queues == nullptr) return;
  auto reader = led.queues->open(*led.replica, request.queue, request.catalog_index);
  if (reader.ok() && request.resets) {
    const Offset start = request.items[item].start;
    // A broker has asked the coordinator about workers, and follows Kafka's rules.
    const Result<void> allowed = pending.to.principal.is_via_broker
                                     ? Result<void>()
                                     : check_rewind(**reader, start, request.skips_jobs);
    if (start > led.replica->high_watermark) {
      reader = Error{Code::kOutOfRange, "the offset is after the log end offset"};
    } else if (!allowed.ok()) {
      reader = allowed.error();
    } else {
      reader = &led.queues->reset(*led.replica, request.queue, start);
    }
  }
  if (reader.ok() && request.copied_by != 0 && !request.items[item].delivery.empty())
    reader = take_copy(context_, led, **reader, request, item);
  if (!reader.ok()) {
    if (reader.error().code != Code::kBusy) result.error = queue_error(reader.error());
    return;
  }
  context_.changed.insert(led.replica->spec.uid);
  const bool needs_counts = !request.resets && !request.exports && request.copied_by == 0;
  if (needs_counts && !(*reader)->counts()) return;
  const Error no_room{Code::kBusy, "the response has no room for this partition: retry"};
  if (request.exports) {
    if (pending.exported_bytes > kMaxExportedBytes) {
      result.error = queue_error(no_room);
      return;
    }
    result.delivery = export_delivery((*reader)->window().state());
    pending.exported_bytes += result.delivery.size();
  }
  if (request.action == wire::QueueOffsetsRequest::Action::kRevive) {
    // A redrive that knew only a part of the expired jobs would pass the letters of the others.
    const wire::JobRange gone{{}, coming_log_start(context_.replicas, *led.replica)};
    if ((*reader)->window().state().dead_jobs.within(gone).size() > pending.expired_left) {
      result.error = queue_error(no_room);
      return;
    }
  }
  act(pending, item, *led.replica, **reader);
  if (request.action > wire::QueueOffsetsRequest::Action::kList)
    led.queues->advance(*led.replica);  // revived jobs need their hold at once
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
  result.ordered_partitions = window.ordered_partitions();
  pending.steps[item] = {led.replica->spec.uid, led.queues->term(), led.queues->log().barrier()};
}

bool QueueOffsets::advance(Pending& pending, bool retries) {
  bool is_done = true;
  for (size_t i = 0; i < pending.steps.size(); ++i) {
    Step& step = pending.steps[i];
    auto& error = pending.answer.items[i].error;
    if (step.is_done || error) continue;
    if (step.barrier == 0) {
      if (retries) begin(pending, i);
    } else if (const auto led = partitions_.find(step.uid);
               led.queues && led.queues->term() == step.term) {
      step.is_done = led.queues->log().has_passed(step.barrier);
    } else {
      error = queue_error({Code::kStale, "the partition's leader has changed: retry"});
    }
    if (step.is_done || error) continue;
    if (pending.deadline <= context_.turn.now) {
      error = queue_error({Code::kTimeout, "the queue's state was not confirmed in time: retry"});
    } else {
      is_done = false;
    }
  }
  if (is_done) pending.to.answer(std::move(pending.answer));
  return is_done;
}

}  // namespace strandlog::broker

#include "broker/queue/queue_fetches.h"

#include <algorithm>

#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr uint32_t kMaxAcquiredRecords = 10'000;
constexpr uint32_t kMaxAcquiredBytes = 8u << 20;
constexpr uint64_t kFetchBytesPerWaitingItem = 1024;
// After its wait, a request without records waits this long for a read that has begun.
constexpr int64_t kWaitForReadMs = 500;
// A request that could take some records waits this long for a read that would give it more.
constexpr int64_t kFillMs = 100;

uint64_t ended_jobs_in(const std::vector<wire::QueueFetchRequest::Item>& items) {
  using Kind = wire::Acknowledgement::Kind;
  uint64_t jobs = 0;
  for (const auto& item : items) {
    for (const wire::Acknowledgement& one : item.acknowledgements)
      jobs += one.kind == Kind::kGap || one.kind == Kind::kRenew ? 0 : one.count;
  }
  return jobs;
}
bool may_have_jobs(const QueueReader& reader) {
  return reader.is_reading() || reader.window().may_lock() ||
         !reader.window().slots().suspects().empty();
}

}  // namespace

Result<void> QueueFetches::check(const wire::QueueFetchRequest& request) const {
  for (const std::string* name : {&request.queue, &request.member}) {
    if (name->empty() || name->size() > 255)
      return Error{Code::kInvalidArgument, "a queue name or member ID must have 1 to 255 bytes"};
  }
  if (request.items.size() > wire::kMaxQueueItems)
    return Error{Code::kTooLarge, "a request can name at most 4096 partitions of a queue"};
  std::set<wire::TopicPartition> named;
  for (const auto& item : request.items) {
    if (!named.insert(item.where).second)
      return Error{Code::kInvalidArgument, "a partition is named twice"};
  }
  // Idle workers must not keep others from acknowledging.
  const auto acknowledges = [](const auto& item) { return !item.acknowledgements.empty(); };
  const bool only_waits = request.max_wait_ms > 0 && !request.leaves &&
                          std::ranges::none_of(request.items, acknowledges);
  if (is_full(only_waits ? 1 : 2))
    return Error{Code::kBusy, "too many requests are already waiting for queues: retry"};
  return {};
}

bool QueueFetches::is_full(size_t factor) const {
  return pending_.size() >= factor * context_.config.max_pending_fetches ||
         waiting_items_ >= factor * context_.config.max_fetch_bytes / kFetchBytesPerWaitingItem;
}

void QueueFetches::handle(const ReplyTo& to, wire::QueueFetchRequest request, uint32_t deadline_ms,
                          std::function<bool()> may_take, FetchScope scope) {
  if (const auto valid = check(request); !valid.ok()) return to.fail(queue_error(valid.error()));
  if (is_full(1)) request.max_wait_ms = 0;
  const auto asked = std::exchange(request.items, {});
  const uint64_t id = ++last_id_;
  Pending& pending = pending_[id];
  pending.to = to;
  if (request.may_park && !request.leaves) {
    pending.session = sessions_.begin({request.session, id, request.queue + '\0' + request.member},
                                      std::move(scope));
    // The client must soon learn that nobody watches the partitions that it has left out.
    if (pending.session->continues() != request.session) request.max_wait_ms = 0;
  }
  pending.may_take = std::move(may_take);
  pending.member = wire::queue_hash(request.member);
  pending.key = {pending.member, request.queue};
  pending.budget = {std::min(request.max_records, kMaxAcquiredRecords),
                    std::min(request.max_bytes, kMaxAcquiredBytes)};
  pending.budget.follows_leaders = request.follows_leaders;
  pending.wait_ends = context_.turn.now.plus_ms(std::min(request.max_wait_ms, deadline_ms));
  pending.expires = context_.turn.now.plus_ms(deadline_ms);
  pending.request = std::move(request);
  for (const auto& one : asked) add(id, pending, one);
  add_woken(id, pending);
  const size_t count = pending.items.size();
  const bool fetches = std::ranges::any_of(pending.items, &Item::fetches) ||
                       (pending.session && pending.session->size() > 0);
  if (const uint64_t ended = ended_jobs_in(asked); ended > 0) {
    members_.on_acknowledged(pending.key, ended, pending.is_late, context_.turn.now,
                             pending.lock_ms);
  }
  pending.budget.records = members_.batch_limit(pending.key, pending.budget.records);
  const size_t first = choose_first(pending);
  bool has_news = false;
  for (size_t i = 0; i < count; ++i) has_news |= look(pending, pending.items[(first + i) % count]);
  for (const Item& item : pending.items) {
    if (item.barrier != 0 || item.is_reading || pending.request.leaves)
      context_.changed.insert(item.uid);
  }
  pending.is_waiting = fetches && !has_news;
  if (pending.request.leaves) end_waits_of(pending);
  settle(id);
}

// A random beginning gives every partition its turn. A suspect needs a response of its own. Nine
// of ten requests begin with the most urgent jobs.
size_t QueueFetches::choose_first(const Pending& pending) {
  const size_t count = pending.items.size();
  if (count <= 1) return 0;
  const uint64_t random = context_.random.next();
  const bool favors_urgent = random / count % 10 != 0;
  size_t first = random % count;
  int highest = -1;
  for (size_t i = 0, begin = first; i < count; ++i) {
    const size_t at = (begin + i) % count;
    const Item& item = pending.items[at];
    if (item.has_suspect) return at;
    if (!favors_urgent || item.priority <= highest) continue;
    highest = item.priority;
    first = at;
  }
  return first;
}

void QueueFetches::add(uint64_t id, Pending& pending, const wire::QueueFetchRequest::Item& asked) {
  Item& item =
      pending.items.emplace_back(Item{{asked.where}, asked.fetches && !pending.request.leaves});
  acknowledge(pending, asked, item);
  waiting_[item.uid][id] = pending.items.size() - 1;
  ++waiting_items_;
}

void QueueFetches::add_woken(uint64_t id, Pending& pending) {
  while (pending.session && pending.items.size() < wire::kMaxQueueItems) {
    const auto woken = pending.session->take_woken();
    if (!woken) return;
    // A late acknowledgement names a partition although it is parked.
    const Replica* leader = context_.locator.leading(woken->where).replica;
    const auto requests = leader ? waiting_.find(leader->spec.uid) : waiting_.end();
    if (requests != waiting_.end() && requests->second.contains(id)) {
      pending.items[requests->second.at(id)].fetches = true;
    } else {
      add(id, pending, {woken->where, true});
    }
  }
}

bool QueueFetches::may_park(const Pending& pending, const Item& item) {
  if (!pending.session || !item.fetches || item.result.error || item.result.frames > 0)
    return false;
  const QueueReader* reader = reader_of(pending, item.uid);
  return reader && !may_have_jobs(*reader) && !reader->window().locks().holds_any(pending.member);
}

void QueueFetches::acknowledge(Pending& pending, const wire::QueueFetchRequest::Item& asked,
                               Item& item) {
  const auto led = partitions_.open(asked.where, item.result.error);
  if (led.queues == nullptr) return;
  item.uid = led.replica->spec.uid;
  item.opening = led.queues->opening();
  QueueReader* reader = led.queues->find(pending.request.queue);
  if (reader) pending.lock_ms = reader->window().rule().lock_ms;
  item.has_suspect = reader && item.fetches && reader->has_prompt_suspect();
  if (reader && item.fetches && reader->window().rule().has_priorities) {
    const PriorityShares::HasJobs has_jobs = reader->window().priorities_with_jobs({});
    for (int priority = 0; priority < wire::kPriorities; ++priority) {
      if (has_jobs.at(static_cast<size_t>(priority))) item.priority = priority;
    }
  }
  if (!asked.acknowledgements.empty()) {
    Result<void> applied =
        Error{Code::kConflict, "this member holds no records here: the leader may have changed"};
    if (!led.queues->is_loaded()) applied = Error{Code::kBusy, "the new leader is loading: retry"};
    // What a late batch has finished counts, even if other workers have got a part of it.
    const bool is_lenient = reader && reader->window().rule().accepts_late;
    std::vector<wire::Acknowledgement> unheld;
    if (reader) {
      DeliveryWindow& window = reader->window();
      pending.is_late |= is_lenient && window.reclaim(asked.acknowledgements, pending.member);
      applied = window.acknowledge(asked.acknowledgements, pending.member,
                                   pending.request.skips_unheld || is_lenient ? &unheld : nullptr,
                                   pending.request.leaves);
      pending.is_late |= is_lenient && !unheld.empty();
    }
    if (applied.ok()) item.barrier = led.queues->log().barrier();
    if (pending.request.skips_unheld) {
      item.result.unheld = std::move(unheld);
    } else if (!unheld.empty()) {
      applied = DeliveryWindow::lacks_lock(unheld.front().first);
    }
    if (!applied.ok()) item.result.refusal = queue_error(applied.error());
  }
  if (reader && pending.request.leaves) reader->window().release_all(pending.member);
}

// Otherwise the fetch of a closed connection would take the released records.
void QueueFetches::end_waits_of(const Pending& leaving) {
  std::vector<uint64_t> ended;
  for (auto& [id, other] : pending_) {
    if (other.member == leaving.member && other.request.queue == leaving.request.queue &&
        std::exchange(other.is_waiting, false))
      ended.push_back(id);
  }
  for (const uint64_t id : ended) settle(id);
}

bool QueueFetches::look(Pending& pending, Item& item) {
  if (item.result.error) return true;
  const auto led = partitions_.find(item.uid);
  if (led.queues && led.queues->opening() == item.opening) {
    if (led.queues->log().has_passed(item.barrier)) item.barrier = 0;
    const std::optional<Error>& blocked = led.queues->blocked();
    if (!blocked) return item.fetches && pending.is_waiting && take(pending, item, led);
    if (blocked->code != Code::kDiskFull || item.barrier == 0) return false;
    fail(pending, item, *blocked);
  } else if (item.barrier != 0) {
    fail(pending, item,
         {Code::kStale, "the leader has changed: acknowledgements may or may not count"});
  }
  return true;
}

bool QueueFetches::take(Pending& pending, Item& item, const QueuePartitions::Led& led) {
  const auto opened =
      led.queues->open(*led.replica, pending.request.queue, pending.request.catalog_index);
  item.is_reading = !opened.ok() && opened.error().code == Code::kBusy;
  if (!opened.ok()) return false;
  QueueReader& reader = **opened;
  reader.open_index();
  DeliveryWindow& window = reader.window();
  const QueueRule& rule = window.rule();
  pending.lock_ms = rule.lock_ms;
  // A Kafka client fetches when it has finished its batch. With key order, that is not sure enough.
  if (rule.hands_over_locks && !rule.orders_keys && !pending.request.follows_leaders &&
      window.release_inherited(pending.member))
    context_.changed.insert(item.uid);
  if (pending.awaits_idle) return false;
  if (holds_suspect(pending)) {
    pending.awaits_idle = pending.request.holds_jobs;
    return pending.awaits_idle;
  }
  const bool can_fill = pending.budget.records > 0 && reader.prepare(pending.budget);
  const bool has_suspect = reader.has_prompt_suspect();
  if ((has_suspect || window.may_lock()) && !pending.may_take()) return true;
  if (has_suspect && (is_idle(pending) || reader.reserves(pending.member)))
    return offer_suspect(pending, item, reader);
  if (can_fill && window.may_lock() && !pending.fill_ends)
    pending.fill_ends = context_.turn.now.plus_ms(kFillMs);
  const bool waits_to_fill =
      can_fill && pending.budget.is_untouched && context_.turn.now < pending.fill_ends;
  const bool has_memory = held_bytes_ < context_.config.max_fetch_bytes / 4;
  if (pending.budget.records > 0 && has_memory && !waits_to_fill) {
    item.taken = reader.take(pending.member, pending.budget);
    held_bytes_ += total_bytes(item.taken.batches);
  }
  item.result.has_more = window.may_lock();
  item.is_reading = reader.is_reading() || !has_memory;
  if (item.taken.ranges.empty()) return item.result.has_more && pending.request.max_records == 0;
  item.barrier = led.queues->log().barrier();
  return true;
}

bool QueueFetches::offer_suspect(Pending& pending, Item& item, QueueReader& reader) {
  const bool isolates = is_idle(pending);
  if (!isolates && !reader.has_waited_for_idle()) {
    pending.awaits_idle = true;
    return pending.request.holds_jobs;  // other clients cannot use that news
  }
  item.result.has_more = true;
  if (pending.budget.records == 0) return true;
  item.taken = reader.take_suspect(pending.member, pending.budget);
  item.is_reading = item.taken.ranges.empty();
  if (item.is_reading) return false;
  held_bytes_ += total_bytes(item.taken.batches);
  const Offset offset = item.taken.ranges.front().first;
  const Time until = context_.turn.now.plus_ms(reader.window().isolation_ms(offset));
  pending.is_isolated = isolates;
  if (isolates) {
    members_.set_suspect(pending.key, QueueMembers::Job{item.uid, offset, until}, until);
  } else {
    reader.window().end_isolation(offset);
  }
  item.barrier = partitions_.find(item.uid).queues->log().barrier();
  return true;
}

QueueReader* QueueFetches::reader_of(const Pending& pending, Uid uid) {
  const auto led = partitions_.find(uid);
  return led.queues ? led.queues->find(pending.request.queue) : nullptr;
}

bool QueueFetches::holds_suspect(const Pending& pending) {
  const auto job = members_.suspect_of(pending.key);
  if (!job) return false;
  QueueReader* reader = reader_of(pending, job->partition);
  if (reader && reader->window().locks().holds(pending.member, job->offset)) {
    if (context_.turn.now < job->isolated_until) return true;
    reader->window().end_isolation(job->offset);
  }
  members_.set_suspect(pending.key, std::nullopt, context_.turn.now);
  return false;
}

bool QueueFetches::is_idle(const Pending& pending) {
  return !pending.request.holds_jobs && std::ranges::none_of(pending.items, [&](const Item& item) {
    const QueueReader* reader = reader_of(pending, item.uid);
    return reader && reader->window().locks().holds_any(pending.member);
  });
}

void QueueFetches::fail(const Pending& pending, Item& item, const Error& error) {
  item.result.error = queue_error(error);
  item.barrier = 0;
  const QueueReader::Taken taken = std::exchange(item.taken, {});
  held_bytes_ -= total_bytes(taken.batches);
  const auto led = partitions_.find(item.uid);
  if (led.queues == nullptr || led.queues->opening() != item.opening) return;
  if (QueueReader* reader = led.queues->find(pending.request.queue)) {
    for (const auto& range : taken.ranges) reader->window().unlock(range, pending.member);
  }
}

void QueueFetches::on_changed(Uid uid) {
  const auto led = partitions_.find(uid);
  const auto has_jobs = [](const auto& queue) { return may_have_jobs(queue.second); };
  std::vector<uint64_t> woken;
  if (!led.queues || !led.queues->is_loaded() ||
      std::ranges::any_of(led.queues->readers(), has_jobs))
    sessions_.wake(uid, [&](uint64_t id) { woken.push_back(id); });
  for (const uint64_t id : woken) {
    const auto pending = pending_.find(id);
    if (pending == pending_.end() || !pending->second.is_waiting) continue;
    add_woken(id, pending->second);
    if (!pending->second.items.back().result.error) continue;
    pending->second.is_waiting = false;
    settle(id);
  }
  const auto found = waiting_.find(uid);
  if (found == waiting_.end()) return;
  const std::vector<std::pair<uint64_t, size_t>> waiting(found->second.begin(),
                                                         found->second.end());
  for (const auto& [id, place] : waiting) {
    Pending& pending = pending_.at(id);
    if (look(pending, pending.items[place])) pending.is_waiting = false;
    if (!pending.is_waiting || pending.wait_ends <= context_.turn.now) settle(id);
  }
}

void QueueFetches::settle(uint64_t id) {
  Pending& pending = pending_.at(id);
  const Time now = context_.turn.now;
  Time wait_ends = pending.wait_ends;
  if (wait_ends <= now && std::ranges::any_of(pending.items, &Item::is_reading))
    wait_ends = std::min(wait_ends.plus_ms(kWaitForReadMs), pending.expires);
  if (wait_ends <= now) pending.is_waiting = false;
  deadlines_.erase({pending.deadline, id});
  pending.deadline = pending.is_waiting ? wait_ends : pending.expires;
  const bool has_barrier =
      std::ranges::any_of(pending.items, [](const Item& item) { return item.barrier != 0; });
  if (pending.deadline <= now || !(pending.is_waiting || has_barrier)) return respond(id);
  deadlines_.emplace(pending.deadline, id);
}

void QueueFetches::respond(uint64_t id) {
  Pending pending = std::move(pending_.extract(id).mapped());
  waiting_items_ -= pending.items.size();
  wire::QueueFetchAnswer answer{
      {}, pending.lock_ms, pending.is_isolated, pending.awaits_idle && pending.request.holds_jobs};
  std::vector<Bytes> frames;
  uint64_t& delivered = context_.metrics.counters[counter_name("queue_deliveries_total")];
  for (Item& item : pending.items) {
    waiting_[item.uid].erase(id);
    if (waiting_[item.uid].empty()) waiting_.erase(item.uid);
    if (item.barrier != 0) {
      fail(
          pending, item,
          {Code::kTimeout, "no majority responded in time: acknowledgements may or may not count"});
    }
    for (const auto& range : item.taken.ranges) delivered += range.count;
    item.result.acquired = std::move(item.taken.ranges);
    item.result.frames = static_cast<uint32_t>(item.taken.batches.size());
    frames.insert(frames.end(), item.taken.batches.begin(), item.taken.batches.end());
    item.result.is_parked = may_park(pending, item) &&
                            sessions_.park(*pending.session, item.uid, {item.result.where, {}});
    answer.items.push_back(std::move(item.result));
  }
  if (pending.session) {
    answer.continues = pending.session->continues();
    answer.session = sessions_.end(std::move(pending.session));
  }
  if (!frames.empty()) members_.on_delivered(pending.key, context_.turn.now);
  held_bytes_ -= total_bytes(frames);
  pending.to.answer(std::move(answer), std::move(frames));
}

void QueueFetches::expire() {
  sessions_.expire();
  while (next_deadline() <= context_.turn.now) settle(deadlines_.begin()->second);
}

}  // namespace strandlog::broker

#include "broker/queue/queue_reader.h"

#include <algorithm>

#include "base/decimal.h"
#include "base/version.h"
#include "broker/catalog/link_rows.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/counters.h"
#include "broker/queue/due_reads.h"
#include "broker/queue/job_indexes.h"

namespace strandlog::broker {
namespace {
constexpr uint32_t kLongReadBytes = 1u << 20, kShortReadBytes = 128u << 10;
constexpr size_t kRecordsAddedPerStep = 10'000;
constexpr int64_t kDemandMs = 1000;
// The windows together take about half as much memory as the fetches may. Each gets some records.
constexpr uint64_t kFetchBytesPerWindowRecord = 512;
constexpr size_t kMinWindowRecords = 200;
constexpr size_t kMaxKeyedRecordsPerStep = 1000;  // each may read pages of the index of keys
// For all queues of a partition. They keep a snapshot within one entry.
constexpr size_t kMaxPartitionRecords = 500'000, kMaxPartitionRanges = 400'000;
constexpr size_t kMinRanges = 8192;
constexpr size_t kMinDueJobs = 32;
constexpr int64_t kReserveMs = 5000;
constexpr int64_t kAwaitTransactionMs = 100;

DeliveryState with_cache(DeliveryState state, QueueContext& context) {
  state.use_cache(&context.pages, context.config.queues.page_rows);
  return state;
}
}  // namespace

QueueReader::QueueReader(QueueContext& context, const store::ReplicaSpec& spec, QueueLog& log,
                         std::string name, QueueLog::Loaded loaded, Offset inherited_end)
    : context_(context),
      spec_(spec),
      name_(std::move(name)),
      id_(loaded.id),
      window_(with_cache(std::move(loaded.state), context), queue_rule_of(context.catalog, name_),
              time(), inherited_end),
      cache_(context, spec, name_),
      dead_letters_(context, spec, name_, id_, window_, cache_, log) {
  read_topic();
}

QueueTime QueueReader::time() const {
  const Turn& turn = context_.turn;
  return {turn.now, turn.wall_ms, turn.clock.is_confirmed(), turn.expiry_clock.behind_ms(),
          turn.expiry_clock.ahead_ms()};
}

bool QueueReader::follows_link() const {
  const QueueOrigin& origin = window_.state().origin;
  return origin.is_unchanged_copy() &&
         std::ranges::any_of(links_of(context_.catalog), [&](const auto& one) {
           const LinkRow& link = one.second;
           return link.is_copying() && link.id == std::to_string(origin.link) &&
                  !is_group_promoted(context_.catalog, link, name_);
         });
}

void QueueReader::open_index() {
  if (index_) return;
  index_ = context_.indexes->open(spec_.uid, name_);
  update_limits();
  window_.use_index(*index_);
  context_.changed.insert(spec_.uid);
}

void QueueReader::take_over() {
  open_index();
  const QueueOrigin taken{topic_link_ != 0 ? topic_link_ : window_.state().origin.link, true};
  if (taken.link == 0 || window_.state().origin == taken) return;
  window_.stored_state().origin = taken;
  is_new = true;
}

void QueueReader::set_rule(QueueRule rule) {
  if (rule.reads_committed != window_.rule().reads_committed) cache_.clear();
  window_.set_rule(std::move(rule));
  read_topic();
}

void QueueReader::read_topic() {
  const Catalog& catalog = context_.catalog;
  const CatalogTopic* topic = catalog.topic(spec_.topic);
  if (topic == nullptr) return;
  retention_ms_ = retention_of(catalog.settings_of(*topic, context_.config.id), kRetentionMs);
  topic_link_ = 0;
  for (const auto& [name, link] : links_of(catalog)) {
    if (link.is_copying() && is_link_target(catalog, topic, link))
      topic_link_ = parse_decimal<uint64_t>(link.id).value_or(0);
  }
}

void QueueReader::suspend() {
  window_.rewind();
  records_.set(0);
  windows_.set(0);
  state_size_.set(0);
  cache_.clear();
  dead_letters_.abandon();
}

void QueueReader::advance(const Replica& replica, size_t queues) {
  queues_ = queues;
  high_watermark_ = replica.high_watermark;
  end_ = window_.rule().reads_committed ? replica.stable().end : replica.high_watermark;
  local_start_ = replica.has_remote() ? replica.stored->start.offset : Offset{};
  if (context_.turn.now >= demand_ends_) demand_ = 0;
  window_.set_time(time());
  if (!window_.state().is_paged && context_.catalog.feature_level() >= kLevelPagedJobs) {
    window_.stored_state().begin_paging();
    is_new = true;
  }
  const bool is_copy = follows_link();
  // A copy that changes its schedule needs a new index when the link replaces it.
  if (!is_copy) open_index();
  if (is_copy) {
    window_.drop_below(context_.replicas.log_start(replica));
    window_.take_endings();
  } else {
    report_losses(replica);
    report_deaths();
  }
  if (window_.slots().suspects().empty()) awaits_idle_since_.reset();
  growth_.advance(replica);
  if (const auto& prefix = replica.stored->prefix) window_.follow_compaction(prefix->clean_end());
  if (cache_.poll(window_)) context_.changed.insert(spec_.uid);  // requests may wait for it
  fill_window();
  read_due_jobs(window_, cache_, local_start_);
  const std::optional<Offset> dying = is_copy ? std::nullopt : dead_letters_.advance();
  auto wanted = next_read({}, dying);
  needs_read_ = wanted || window_.is_held() || window_.next_read({}, cursor_end());
  if (wanted && wanted->from < prompt_start() && !cache_.may_read_remote())
    wanted = next_read(prompt_start(), dying);
  if (!wanted) return;
  wanted->is_remote = wanted->from < local_start_;
  cache_.read(*wanted, window_.rule().reads_committed);
}

void QueueReader::report_losses(const Replica& replica) {
  const Offset start = context_.replicas.log_start(replica);
  if (const uint64_t dropped = window_.drop_below(start); dropped > 0) {
    context_.metrics.counters[counter_name("queue_dropped_records_total")] += dropped;
    context_.reporter.tell_of(
        spec_.uid, events::kQueueRecordsDropped,
        {kv("queue", name_), kv("why", "deleted"), kv("below", start), kv("records", dropped)});
    context_.raise(condition_kind("queue-jobs-dropped"), "has deleted unfinished jobs", name_,
                   spec_);
  }
}

// With a dead-letter topic, a few dead jobs are routine. It is a fault when a tenth of all die.
void QueueReader::report_deaths() {
  constexpr uint64_t kManyDeaths = 10;
  constexpr int64_t kHalfLifeMs = 60'000;
  if (context_.turn.now >= halve_endings_) {
    halve_endings_ = context_.turn.now.plus_ms(kHalfLifeMs);
    recent_ = {recent_.accepted / 2, recent_.failed / 2};
  }
  const auto [accepted, failed] = window_.take_endings();
  recent_ = {recent_.accepted + accepted, recent_.failed + failed};
  const bool are_many = recent_.failed >= kManyDeaths && 9 * recent_.failed >= recent_.accepted;
  if (failed > 0 && (are_many || window_.rule().dead_letter_topic.empty()))
    context_.raise(condition_kind("queue-jobs-dying"), "has given up on jobs", name_, spec_);
}

bool QueueReader::is_stalled() const {
  if (window_.is_stalled(end_)) return true;
  if (!window_.slots().unread().empty() &&
      (cache_.failed_due_read(false) || cache_.failed_due_read(true)))
    return true;
  const auto read = window_.next_read({}, cursor_end());
  return read && read->from < prompt_start();
}

std::string QueueReader::stall_cause() const {
  if (window_.is_held()) return " (it replaces jobs by key: " + key_problem_ + ")";
  if (window_.cursor() >= window_.key_order().readable_end(Offset{UINT64_MAX}))
    return " (they wait for the jobs from before partitions were added)";
  return "";
}

uint64_t QueueReader::purge() {
  const auto unfinished = [this] {
    return counts().value_or(window_.counts(high_watermark_)).unfinished();
  };
  const uint64_t before = unfinished();
  window_.purge(high_watermark_);
  return before - std::min(before, unfinished());
}

std::optional<QueueCounts> QueueReader::counts() const {
  const Replica* replica = context_.replicas.find(spec_.uid);
  if (replica == nullptr || !replica->leads()) return std::nullopt;
  const Offset unread = std::min(window_.cursor(), high_watermark_);
  const bool knows_rest = rest_.from == unread && rest_.end <= high_watermark_;
  const auto records = context_.log.count(*replica, knows_rest ? rest_.end : unread,
                                          high_watermark_, counts_await_archive_until_);
  if (!records) return std::nullopt;
  // The window counts every unread offset. The queue must not seem empty before it has read them.
  QueueCounts counts = window_.counts(high_watermark_);
  // A link's copy releases no job, but its index follows the copied schedule.
  if (const Schedule& schedule = window_.state().schedule; !index_ && !schedule.is_empty()) {
    const uint64_t due = std::min(
        counts.delayed,
        context_.indexes->open(spec_.uid, name_)->estimate_due(schedule, context_.turn.wall_ms));
    counts.waiting += due;
    counts.delayed -= due;
  }
  const uint64_t empty =
      high_watermark_.value - unread.value - *records - (knows_rest ? rest_.records : 0);
  if (empty > 0) counts.waiting = std::max(counts.waiting, empty + 1) - empty;
  return counts;
}

void QueueReader::update_limits() {
  const uint64_t budget = context_.config.max_fetch_bytes / kFetchBytesPerWindowRecord;
  WindowLimits limits{std::min(context_.config.queues.slots, kMaxPartitionRecords / queues_),
                      kMaxPartitionRanges / queues_, demand_,
                      retention_ms_.value_or(context_.config.lifetimes.retention_ms)};
  if (context_.window_records >= budget / 2) {
    // The second half is for the windows below their even share.
    const uint64_t share =
        context_.window_records < budget ? budget / 2 / std::max<uint64_t>(context_.windows, 1) : 0;
    limits.slots = std::min(limits.slots, std::max(kMinWindowRecords, share));
  }
  if (context_.state_size >= 2 * budget) limits.ranges = std::min(limits.ranges, kMinRanges);
  // Jobs that wait for a failing archive must not keep the local ones in the schedule.
  const bool awaits_archive =
      cache_.failed_due_read(true) && window_.slots().has_unread({}, local_start_);
  limits.due_jobs = std::min(awaits_archive ? SIZE_MAX
                             : demand_ == 0 ? 1
                                            : std::max(2 * demand_, kMinDueJobs),
                             limits.slots / 2);
  limits.unsaved_jobs = context_.indexes->unsaved_limit();
  limits.max_unpacked_bytes = std::min<uint64_t>(context_.config.max_unpacked_bytes, UINT32_MAX);
  window_.set_limits(limits);
}

void QueueReader::follow_keys() {
  const Result<void> usable =
      window_.rule().replaces_by_key && index_ ? replacements_.follow() : Result<void>();
  window_.hold(!usable.ok());
  if (!usable.ok()) key_problem_ = usable.error().text;
}

void QueueReader::fill_window() {
  update_limits();
  follow_keys();
  const bool replaces = window_.rule().replaces_by_key && index_;
  const size_t max_steps = replaces ? kMaxKeyedRecordsPerStep : kRecordsAddedPerStep;
  size_t steps = 0;
  while (steps < max_steps) {
    auto read = window_.next_read({}, cursor_end());
    if (read && read->from < prompt_start() && cache_.find(read->from) == nullptr)
      read = window_.next_read(prompt_start(), cursor_end());
    const RecordChunk* chunk = read ? cache_.find(read->from) : nullptr;
    if (chunk == nullptr) break;
    RecordRun run{read->from, chunk->end(), chunk->records_from(read->from)};
    if (run.records.size() > max_steps) {
      run.end = run.records[max_steps].offset;
      run.records = run.records.first(max_steps);
    }
    const auto find_replaced = [this, chunk](const QueuedRecord& record) {
      auto replaced = replacements_.find_replaced(*chunk, record);
      if (!replaced.ok()) window_.hold(true);
      return replaced;
    };
    steps +=
        1 + window_.feed(*read, run, replaces ? find_replaced : DeliveryWindow::FindReplaced());
    const Offset cursor = window_.cursor();
    if (read->purpose == DeliveryWindow::Read::For::kCursor)
      rest_ = {cursor, std::max(cursor, chunk->end()), chunk->records_from(cursor).size()};
  }
  const bool has_more_due = window_.work_on_pages();
  if (mark_cached_jobs(window_, cache_) || has_more_due) context_.changed.insert(spec_.uid);
  records_.set(window_.slots().size());
  windows_.set(window_.slots().size() >= kMinWindowRecords ? 1 : 0);
  state_size_.set(window_.state().size());
  if (steps >= max_steps) context_.changed.insert(spec_.uid);
}

// Looking further ahead could evict what is needed first.
std::optional<RecordCache::Wanted> QueueReader::next_read(Offset begin,
                                                          std::optional<Offset> dying) {
  if (dying && *dying >= begin) return {{*dying, kShortReadBytes, true}};
  if (demand_ > 0 && window_.may_lock_suspect()) {
    const Offset suspect = *window_.slots().suspects().begin();
    if (suspect >= begin && cache_.find(suspect) == nullptr)
      return {{suspect, kShortReadBytes, true}};
  }
  PriorityShares::HasJobs has_jobs{};
  const std::set<Offset>& available = window_.slots().available(choose_priority(has_jobs).priority);
  auto oldest = available.lower_bound(begin);
  while (demand_ > 0 && oldest != available.end() && window_.slots().at(*oldest).was_parked &&
         cache_.find(*oldest) == nullptr)
    window_.mark_unread(*oldest++);
  if (demand_ > 0 && window_.may_lock() && oldest != available.end()) {
    const RecordChunk* first = cache_.find(*oldest);
    if (first == nullptr) return {{*oldest, kShortReadBytes, true}};
    const auto next = available.lower_bound(first->end());
    if (next != available.end() && !window_.slots().at(*next).was_parked &&
        cache_.find(*next) == nullptr)
      return {{*next, kShortReadBytes, false}};
  }
  const auto read = window_.next_read(begin, cursor_end());
  if (!read || cache_.find(read->from) != nullptr) return std::nullopt;
  if (is_lone_read(window_, *read))
    return {
        {.from = read->from, .bytes = 1, .is_urgent = oldest == available.end(), .is_exact = true}};
  const bool is_long = read->purpose == DeliveryWindow::Read::For::kCursor &&
                       (demand_ > 0 || window_.parked().has_jobs() || window_.reads_ahead());
  return {{read->from, is_long ? kLongReadBytes : kShortReadBytes, oldest == available.end()}};
}

bool QueueReader::prepare(const Budget& budget) {
  demand_ = std::min(budget.records, window_.rule().max_locks);
  demand_ends_ = context_.turn.now.plus_ms(kDemandMs);
  fill_window();
  const bool wants_read = window_.next_read(prompt_start(), cursor_end()).has_value();
  needs_read_ |= wants_read;
  return wants_read && window_.slots().available_count() < demand_;
}

PriorityShares::Choice QueueReader::choose_priority(PriorityShares::HasJobs& has_jobs) {
  const QueueRule& rule = window_.rule();
  std::optional<PriorityShares::Choice> choice;
  for (const Offset begin : {prompt_start(), Offset{}}) {
    if (!rule.has_priorities || choice) break;
    has_jobs = window_.priorities_with_jobs(begin);
    choice = window_.shares().choose(has_jobs);
  }
  if (!choice) choice = {wire::kDefaultPriority};
  if (rule.replaces_by_key)
    choice->most = std::min<uint64_t>(choice->most, kMaxKeyedRecordsPerStep);
  return *choice;
}

// The window may be far behind the log, so only the index can tell that a job is still wanted.
bool QueueReader::check_current(const RecordChunk& chunk, const RecordChunk::Record* record,
                                Offset offset) {
  using enum Replacements::Verdict;
  const auto verdict = record == nullptr                ? kReplaced  // compaction has removed it
                       : window_.rule().replaces_by_key ? replacements_.judge(chunk, *record)
                                                        : kCurrent;
  if (verdict == kReplaced) window_.discard(offset);
  if (verdict == kUnknown) window_.defer(offset, kAwaitTransactionMs);
  return verdict == kCurrent;
}

QueueReader::Taken QueueReader::take(DeliveryWindow::Member member, Budget& budget) {
  Taken taken;
  PriorityShares::HasJobs has_jobs{};
  PriorityShares::Choice choice = choose_priority(has_jobs);
  const uint64_t most = choice.most;
  const std::set<Offset>& available = window_.slots().available(choice.priority);
  // The oldest record is worth its read. Later ones that are not in memory wait for the next fetch.
  auto next = available.begin();
  while (next != available.end() && budget.records > 0 && choice.most > 0 && window_.may_lock()) {
    const RecordChunk* chunk = cache_.find(*next);
    Offset after = chunk ? chunk->end() : cache_.next_after(*next);
    if (chunk != nullptr) {
      take_from(*chunk, choice, member, budget, taken);
    } else if (window_.slots().at(*next).was_parked) {
      after = *next;
      window_.mark_unread(after);
    } else if (*next < prompt_start()) {
      after = std::min(after, prompt_start());
    } else if (taken.ranges.empty()) {
      break;
    }
    next = available.lower_bound(after);
  }
  if (choice.most < most) window_.shares().count(choice.priority, most - choice.most, has_jobs);
  needs_read_ |= window_.may_lock() || window_.next_read({}, cursor_end());
  return taken;
}

QueueReader::Taken QueueReader::take_suspect(DeliveryWindow::Member member, Budget& budget) {
  Taken taken;
  const Offset offset = *window_.slots().suspects().begin();
  const RecordChunk* chunk = cache_.find(offset);
  const RecordChunk::Record* record = chunk ? chunk->find(offset) : nullptr;
  const bool is_current = chunk != nullptr && check_current(*chunk, record, offset);
  if (is_current) {
    taken.batches.push_back(chunk->pack({&record, 1}));
    lock(offset, member, budget, taken);
    budget.records = 0;
    reserved_until_ = {};
  }
  needs_read_ |= !is_current;
  return taken;
}

bool QueueReader::reserves(DeliveryWindow::Member member) {
  if (reserved_ != member && context_.turn.now < reserved_until_) return false;
  reserved_ = member;
  if (!awaits_idle_since_) awaits_idle_since_ = context_.turn.now;
  reserved_until_ = context_.turn.now.plus_ms(kReserveMs);
  return true;
}

bool QueueReader::has_waited_for_idle() const {
  return awaits_idle_since_ &&
         context_.turn.now >=
             awaits_idle_since_->plus_ms(window_.isolation_ms(*window_.slots().suspects().begin()));
}

// A Kafka client cannot acknowledge at the next leader, so its locks are stored only on request.
void QueueReader::lock(Offset offset, DeliveryWindow::Member member, const Budget& budget,
                       Taken& taken) {
  take_over();
  const QueueRule& rule = window_.rule();
  const uint16_t deliveries = window_.lock(
      offset, member, budget.follows_leaders || rule.orders_keys || rule.hands_over_locks);
  wire::AcquiredRange* last = taken.ranges.empty() ? nullptr : &taken.ranges.back();
  if (last && last->first.plus(last->count) == offset && last->deliveries == deliveries) {
    ++last->count;
  } else {
    taken.ranges.push_back({offset, 1, deliveries});
  }
}

void QueueReader::take_from(const RecordChunk& chunk, PriorityShares::Choice& choice,
                            DeliveryWindow::Member member, Budget& budget, Taken& taken) {
  std::vector<const RecordChunk::Record*> of_batch;
  const auto end_batch = [&] {
    if (of_batch.empty()) return;
    taken.batches.push_back(chunk.pack(std::exchange(of_batch, {})));
    --budget.frames;
  };
  const std::set<Offset>& available = window_.slots().available(choice.priority);
  for (Offset from = chunk.begin(); budget.records > 0 && choice.most > 0 && window_.may_lock();) {
    const auto next = available.lower_bound(from);
    if (next == available.end() || *next >= chunk.end()) break;
    const Offset offset = from = *next;
    const RecordChunk::Record* record = chunk.find(offset);
    if (!check_current(chunk, record, offset)) continue;
    const JobSlot& slot = window_.slots().at(offset);
    if (!of_batch.empty() && of_batch.back()->batch != record->batch) end_batch();
    const bool is_alone = window_.must_go_alone(slot);
    if (!budget.is_untouched && (is_alone || budget.frames == 0 || record->bytes > budget.bytes)) {
      budget.records = 0;
      break;
    }
    budget.is_untouched = false;
    budget.records = is_alone ? 0 : budget.records - 1;
    if (window_.is_doubtful(slot) && --budget.doubtful_records == 0) budget.records = 0;
    budget.bytes -= record->bytes;
    --choice.most;
    of_batch.push_back(record);
    lock(offset, member, budget, taken);
  }
  end_batch();
}

}  // namespace strandlog::broker

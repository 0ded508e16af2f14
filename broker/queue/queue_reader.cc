#include "broker/queue/queue_reader.h"

#include <algorithm>

#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr uint64_t kReadAheadBytes = 2u << 20;
constexpr uint32_t kLongReadBytes = 1u << 20, kShortReadBytes = 128u << 10;
constexpr size_t kRecordsAddedPerStep = 10'000;
constexpr int64_t kDemandMs = 1000;
// The windows together take about half as much memory as the fetches may. Each gets some records.
constexpr uint64_t kFetchBytesPerWindowRecord = 512;
constexpr size_t kMinWindowRecords = 200;
}  // namespace

QueueReader::QueueReader(QueueContext& context, const store::ReplicaSpec& spec, QueueLog& log,
                         std::string name, QueueLog::Loaded loaded)
    : context_(context),
      spec_(spec),
      name_(std::move(name)),
      id_(loaded.id),
      window_(std::move(loaded.state), {}),
      cache_(context, spec, name_),
      dead_letters_(context, spec, name_, window_, cache_, log) {}

void QueueReader::set_rule(QueueRule rule) {
  if (rule.reads_committed != window_.rule().reads_committed) cache_.clear();
  window_.set_rule(std::move(rule));
}

void QueueReader::suspend() {
  window_.rewind();
  records_.set(0);
  windows_.set(0);
  cache_.clear();
  dead_letters_.abandon();
}

void QueueReader::advance(const Replica& replica, size_t max_records) {
  const Turn& turn = context_.turn;
  max_records_ = max_records;
  high_watermark_ = replica.high_watermark;
  end_ = window_.rule().reads_committed ? replica.stable().end : replica.high_watermark;
  if (turn.now >= demand_ends_) demand_ = 0;
  window_.set_time({turn.now, turn.wall_ms, turn.clock.is_confirmed()});
  const Offset start = context_.replicas.log_start(replica);
  if (const uint64_t dropped = window_.drop_below(start); dropped > 0) {
    context_.metrics.counters[counter_name("queue_dropped_records_total")] += dropped;
    context_.reporter.tell_of(
        spec_.uid, events::kQueueRecordsDropped,
        {kv("queue", name_), kv("why", "deleted"), kv("below", start), kv("records", dropped)});
  }
  if (cache_.poll(window_)) context_.changed.insert(spec_.uid);  // requests may wait for it
  fill_window();
  const std::optional<Offset> dying = dead_letters_.advance();
  const auto wanted = dying ? RecordCache::Wanted{*dying, kShortReadBytes, true} : next_read();
  needs_read_ = wanted || wants_more();
  if (wanted) cache_.read(*wanted, window_.rule().reads_committed);
}

std::optional<QueueCounts> QueueReader::counts() const {
  const Replica* replica = context_.replicas.find(spec_.uid);
  if (replica == nullptr || !replica->leads()) return std::nullopt;
  const Offset unread =
      std::min(std::max(window_.cursor(), window_.state().end()), high_watermark_);
  const bool knows_rest = rest_.from == unread && rest_.end <= high_watermark_;
  const auto records = context_.log.count(*replica, knows_rest ? rest_.end : unread,
                                          high_watermark_, counts_await_archive_until_);
  if (!records) return std::nullopt;
  // The window counts every unread offset. The queue must not seem empty before it has read them.
  QueueCounts counts = window_.counts(high_watermark_);
  const uint64_t empty =
      high_watermark_.value - unread.value - *records - (knows_rest ? rest_.records : 0);
  if (empty > 0) counts.waiting = std::max(counts.waiting, empty + 1) - empty;
  return counts;
}

bool QueueReader::is_full() const {
  const uint64_t budget = context_.config.max_fetch_bytes / kFetchBytesPerWindowRecord;
  const size_t size = window_.size();
  if (size >= max_records_) return true;
  if (size < kMinWindowRecords || context_.window_records < budget / 2) return false;
  // The second half is for the windows below their even share.
  return context_.window_records >= budget || size * context_.windows >= budget / 2;
}

// Even without workers, it finds the oldest record, and those that an earlier leader has delivered.
bool QueueReader::wants_more() const {
  if (window_.cursor() >= end_ || is_full()) return false;
  return window_.cursor() < window_.state().end() ||
         (window_.available().size() <= demand_ && window_.available_bytes() < kReadAheadBytes);
}

void QueueReader::fill_window() {
  size_t added = 0;
  while (wants_more() && added < kRecordsAddedPerStep) {
    const RecordChunk* chunk = cache_.find(window_.cursor());
    if (chunk == nullptr) break;
    auto records = chunk->records_from(window_.cursor());
    for (; !records.empty() && wants_more() && ++added < kRecordsAddedPerStep;
         records = records.subspan(1))
      window_.add(records.front());
    if (records.empty()) window_.skip_to(chunk->end());
    const Offset cursor = window_.cursor();
    rest_ = {cursor, std::max(cursor, chunk->end()), chunk->records_from(cursor).size()};
  }
  records_.set(window_.size());
  windows_.set(window_.size() >= kMinWindowRecords ? 1 : 0);
  if (added >= kRecordsAddedPerStep) context_.changed.insert(spec_.uid);
}

// Looking further ahead could evict what is needed first.
std::optional<RecordCache::Wanted> QueueReader::next_read() {
  const std::set<Offset>& available = window_.available();
  if (demand_ > 0 && window_.may_lock()) {
    const RecordChunk* first = cache_.find(*available.begin());
    if (first == nullptr) return {{*available.begin(), kShortReadBytes, true}};
    const auto next = available.lower_bound(first->end());
    if (next != available.end() && cache_.find(*next) == nullptr)
      return {{*next, kShortReadBytes, false}};
  }
  if (!wants_more() || cache_.find(window_.cursor()) != nullptr) return std::nullopt;
  const bool is_long = demand_ > 0 && window_.cursor() >= window_.state().end();
  return {{window_.cursor(), is_long ? kLongReadBytes : kShortReadBytes, available.empty()}};
}

QueueReader::Taken QueueReader::take(DeliveryWindow::Member member, Budget& budget) {
  demand_ = std::min(budget.records, window_.rule().max_locks);
  demand_ends_ = context_.turn.now.plus_ms(kDemandMs);
  if (!window_.may_lock()) {
    needs_read_ |= wants_more();
    return {};
  }
  fill_window();
  Taken taken;
  const std::set<Offset>& available = window_.available();
  // The oldest record is worth its read. Later ones that are not in memory wait for the next fetch.
  auto next = available.begin();
  while (next != available.end() && budget.records > 0 && window_.may_lock()) {
    const RecordChunk* chunk = cache_.find(*next);
    if (chunk == nullptr && taken.ranges.empty()) break;
    if (chunk != nullptr) take_from(*chunk, member, budget, taken);
    next = available.lower_bound(chunk ? chunk->end() : cache_.next_after(*next));
  }
  needs_read_ |= window_.may_lock() || wants_more();
  return taken;
}

void QueueReader::take_from(const RecordChunk& chunk, DeliveryWindow::Member member, Budget& budget,
                            Taken& taken) {
  std::vector<const RecordChunk::Record*> of_batch;
  const auto end_batch = [&] {
    if (of_batch.empty()) return;
    taken.batches.push_back(chunk.pack(std::exchange(of_batch, {})));
    --budget.frames;
  };
  while (budget.records > 0 && window_.may_lock()) {
    const auto next = window_.available().lower_bound(chunk.begin());
    if (next == window_.available().end() || *next >= chunk.end()) break;
    const Offset offset = *next;
    const RecordChunk::Record* record = chunk.find(offset);
    if (record == nullptr) {  // compaction has removed it
      window_.discard(offset);
      continue;
    }
    if (!of_batch.empty() && of_batch.back()->batch != record->batch) end_batch();
    const bool is_alone = window_.must_go_alone(offset);
    if (!budget.is_untouched && (is_alone || budget.frames == 0 || record->bytes > budget.bytes)) {
      budget.records = 0;
      break;
    }
    budget.is_untouched = false;
    budget.records = is_alone ? 0 : budget.records - 1;
    budget.bytes -= record->bytes;
    of_batch.push_back(record);
    // A Kafka client cannot end a lock at the next leader. Only the order is worth waiting for
    // that.
    const uint16_t deliveries =
        window_.lock(offset, member, budget.follows_leaders || window_.rule().orders_keys);
    wire::AcquiredRange* last = taken.ranges.empty() ? nullptr : &taken.ranges.back();
    if (last && last->first.plus(last->count) == offset && last->deliveries == deliveries) {
      ++last->count;
    } else {
      taken.ranges.push_back({offset, 1, deliveries});
    }
  }
  end_batch();
}

}  // namespace strandlog::broker

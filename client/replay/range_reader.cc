#include "client/replay/range_reader.h"

#include <algorithm>
#include <utility>

#include "client/consumer/whole_batch.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

constexpr size_t kReadAheadBytes = 64u << 20;
constexpr size_t kMinReadAheadShare = 256u << 10;
constexpr size_t kRangeRecordsAtOnce = 500;
constexpr size_t kRangeBatchesAtOnce = 64;
// A pause discards the fetch in flight, so it must be worth that.
constexpr size_t kUnwantedToPause = 256;
constexpr milliseconds kRangePollWait{20};
constexpr milliseconds kRangeFetchWait{50};

size_t memory_of(const ConsumedRecord& record) {
  const auto size = [](const std::optional<std::string>& text) { return text ? text->size() : 0; };
  size_t bytes = sizeof record + size(record.key) + size(record.value);
  for (const Header& header : record.headers)
    bytes += sizeof header + header.key.size() + size(header.value);
  return bytes;
}

}  // namespace

Result<void> RangeReader::open(const std::vector<ReplayRange>& ranges, bool gives_batches) {
  std::map<TopicPartition, Position> positions;
  lanes_.resize(ranges.size());
  for (size_t i = 0; i < ranges.size(); ++i) {
    const ReplayRange& range = ranges[i];
    lanes_[i] = {range.where, range.to, range.from};
    lanes_[i].has_ended = lanes_[i].is_fetched = lanes_[i].is_paused = range.from >= range.to;
    if (lanes_[i].has_ended) continue;
    positions[range.where] = Position::at(range.from);
    indexes_[range.where] = i;
    awaited_.insert(i);
  }
  if (positions.empty()) return {};
  share_ = std::max(kReadAheadBytes / positions.size(), kMinReadAheadShare);
  ConsumerConfig config = context_.config;
  config.fetch_max_wait = kRangeFetchWait;
  // Records take several times more memory than their compressed batches.
  if (order_ != ReplayOrder::kArrival)
    config.max_partition_fetch_bytes =
        std::min(config.max_partition_fetch_bytes, static_cast<uint32_t>(share_ / 16));
  ASSIGN(consumer_, context_.client.consumer(config));
  if (gives_batches) ask_for_whole_batches(*consumer_);
  poll_records_ = gives_batches ? kRangeBatchesAtOnce : kRangeRecordsAtOnce;
  return consumer_->assign(positions);
}

Result<RangeReader::Step> RangeReader::next() {
  if (current_) {
    Lane& lane = lanes_[*current_];
    if (std::exchange(has_given_record_, false)) lane.records.pop_front();
    if (order_ != ReplayOrder::kTime && lane.has_step()) return give(*current_);
    schedule(*std::exchange(current_, std::nullopt));
  }
  while (!may_give()) {
    if (awaited_.empty()) return Step{};
    if (!troubles_.empty()) {
      given_event_ = std::move(troubles_.front());
      troubles_.pop_front();
      return Step{.kind = Step::Kind::kTrouble, .event = &given_event_};
    }
    if (failure_) return *failure_;
    const Time begun = context_.port.now();
    ASSIGN(const bool has_arrived, fill());
    waited_us_ += context_.port.now().us - begun.us;
    if (waited_us_ / 1000 > context_.patience.count() && !may_give()) TRY(give_up());
    is_idle_ = !has_arrived && !may_give();
    if (is_idle_) return Step{.kind = Step::Kind::kIdle};
  }
  waited_us_ = 0;
  current_ = std::get<2>(ready_.top());
  ready_.pop();
  return give(*current_);
}

bool RangeReader::may_give() const {
  if (ready_.empty()) return false;
  if (awaited_.empty() || order_ == ReplayOrder::kArrival) return true;
  return order_ == ReplayOrder::kPartition && std::get<2>(ready_.top()) < *awaited_.begin();
}

RangeReader::Step RangeReader::give(size_t index) {
  Lane& lane = lanes_[index];
  if (lane.is_at_gap()) {
    given_event_ = std::move(lane.gaps.front());
    lane.gaps.pop_front();
    return {.kind = Step::Kind::kGap, .range = index, .event = &given_event_};
  }
  if (lane.records.empty()) {
    lane.has_ended = true;
    return {.kind = Step::Kind::kEnd, .range = index, .offset = lane.end};
  }
  const size_t bytes = memory_of(lane.records.front());
  lane.bytes -= bytes;
  bytes_ -= bytes;
  has_given_record_ = true;
  return {.kind = Step::Kind::kRecord, .range = index, .record = &lane.records.front()};
}

void RangeReader::drop_range() {
  CHECK(current_.has_value());
  Lane& lane = lanes_[*current_];
  lane.has_ended = lane.is_fetched = true;
  lane.records.clear();
  bytes_ -= std::exchange(lane.bytes, 0);
  has_given_record_ = false;
}

void RangeReader::schedule(size_t index) {
  const Lane& lane = lanes_[index];
  if (lane.has_ended) return;
  if (!lane.has_step()) {
    awaited_.insert(index);
    awaits_paused_ |= lane.is_paused;
    return;
  }
  int64_t key = order_ == ReplayOrder::kPartition ? static_cast<int64_t>(index) : INT64_MIN;
  if (order_ == ReplayOrder::kTime && !lane.records.empty() && !lane.is_at_gap())
    key = lane.records.front().timestamp_ms;
  ready_.emplace(key, turns_++, index);
}

Result<bool> RangeReader::fill() {
  if (unwanted_ >= kUnwantedToPause || bytes_ > share_ * indexes_.size() || awaits_paused_)
    TRY(update_pauses());
  ASSIGN(Polled polled,
         consumer_->poll(poll_records_, is_idle_ ? kRangePollWait : milliseconds{0}));
  const bool has_arrived = !polled.records.empty() || !polled.events.empty();
  // The consumer passes markers and aborted records without giving anything.
  std::vector<size_t> changed(awaited_.begin(),
                              has_arrived ? std::next(awaited_.begin()) : awaited_.end());
  take_records(polled.records, changed);
  take_events(polled.events, changed);
  for (const size_t index : changed) TRY(update(index));
  return has_arrived;
}

void RangeReader::take_records(std::vector<ConsumedRecord>& records, std::vector<size_t>& changed) {
  Lane* lane = nullptr;
  for (ConsumedRecord& record : records) {
    if (lane == nullptr || lane->where != record.where)
      lane = &lanes_[changed.emplace_back(indexes_.at(record.where))];
    if (record.offset >= lane->end || lane->has_ended) {
      unwanted_ += static_cast<size_t>(records_in(record));
      continue;
    }
    const size_t bytes = memory_of(record);
    lane->bytes += bytes;
    bytes_ += bytes;
    lane->records.push_back(std::move(record));
  }
}

void RangeReader::take_events(std::vector<ConsumerEvent>& events, std::vector<size_t>& changed) {
  for (ConsumerEvent& event : events) {
    if (event.kind == ConsumerEvent::Kind::kEnd) continue;
    if (const auto found = indexes_.find(event.where); found != indexes_.end()) {
      Lane& lane = lanes_[found->second];
      if (lane.is_fetched || event.offset >= lane.end) continue;
      if (event.kind == ConsumerEvent::Kind::kGap) {
        lane.gaps.push_back(std::move(event));
        changed.push_back(found->second);
        continue;
      }
      event.error.text = partition_text(event.where) + ": " + event.error.text;
    }
    if (event.error.retry != Retry::kSafe) {
      if (!failure_) failure_ = std::move(event.error);
    } else if (std::exchange(last_trouble_, event.error.text) != event.error.text) {
      troubles_.push_back(std::move(event));
    }
  }
}

Result<void> RangeReader::update(size_t index) {
  Lane& lane = lanes_[index];
  if (!lane.is_fetched) {
    ASSIGN(const int64_t position, consumer_->position(lane.where));
    if (std::exchange(lane.position, position) != position && awaited_.contains(index))
      waited_us_ = 0;
    lane.is_fetched = position >= lane.end;
    unwanted_ += lane.is_fetched ? 1 : 0;
  }
  if (lane.has_step() && awaited_.erase(index) > 0) schedule(index);
  return {};
}

Result<void> RangeReader::update_pauses() {
  const bool is_full = bytes_ > share_ * indexes_.size();
  std::vector<TopicPartition> to_pause, to_resume;
  for (Lane& lane : lanes_) {
    const bool is_ahead = lane.is_paused ? lane.bytes > share_ / 2 : is_full && lane.bytes > share_;
    const bool pauses = lane.is_fetched || is_ahead;
    if (std::exchange(lane.is_paused, pauses) != pauses)
      (pauses ? to_pause : to_resume).push_back(lane.where);
  }
  unwanted_ = 0;
  awaits_paused_ = false;
  if (!to_pause.empty()) TRY(consumer_->pause(to_pause));
  return to_resume.empty() ? Result<void>() : consumer_->resume(to_resume);
}

// It ends every range at its open transaction at once, so that their waits do not add up.
Result<void> RangeReader::give_up() {
  const Lane& stuck = lanes_[*awaited_.begin()];
  Error timeout =
      public_error(strandlog::Code::kTimeout,
                   "no record for " + std::to_string(context_.patience.count() / 1000) +
                       " s: " + partition_text(stuck.where) + " is at " +
                       std::to_string(stuck.position) + " of " + std::to_string(stuck.end) +
                       (last_trouble_.empty() ? "" : "; last warning: " + last_trouble_));
  std::vector<TopicPartition> unfinished;
  for (const Lane& lane : lanes_) {
    if (!lane.is_fetched) unfinished.push_back(lane.where);
  }
  const auto logs = consumer_->log_ends(unfinished);
  const auto stable = logs.ok() ? consumer_->ends(unfinished) : logs;
  if (!stable.ok()) return stable.error().code == Code::kInterrupted ? stable.error() : timeout;
  for (const auto& [where, ends] : *stable) {
    const size_t index = indexes_.at(where);
    Lane& lane = lanes_[index];
    if (ends.end >= std::min(lane.end, logs->at(where).end)) continue;
    lane.end = std::max(ends.end, lane.position);
    waited_us_ = 0;
    TRY(update(index));
  }
  if (waited_us_ > 0) return timeout;
  return {};
}

}  // namespace strandlog::client

#include "tools/cli/records/range_reader.h"

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {
namespace {

constexpr size_t kReadAheadBytes = 64u << 20;
constexpr size_t kMinReadAheadShare = 256u << 10;
constexpr size_t kRangeRecordsAtOnce = 2000;
// A pause discards the fetch in flight, so it must be worth that.
constexpr size_t kUnwantedToPause = 256;
constexpr client::milliseconds kRangePollWait{50};

size_t memory_of(const client::ConsumedRecord& record) {
  const auto size = [](const std::optional<std::string>& text) { return text ? text->size() : 0; };
  size_t bytes = sizeof record + size(record.key) + size(record.value);
  for (const client::Header& header : record.headers)
    bytes += sizeof header + header.key.size() + size(header.value);
  return bytes;
}

}  // namespace

Result<void> RangeReader::open(client::Client& client, const Offsets& from, const Offsets& to,
                               const std::map<client::TopicPartition, client::Ends>& ends) {
  Offsets bounds;
  std::map<client::TopicPartition, client::Position> positions;
  for (const auto& [where, offset] : from) {
    if (offset >= to.at(where)) continue;
    positions[where] = client::Position::at(offset);
    ranges_[where] = {where, to.at(where)};
    bounds[where] = to.at(where);
  }
  if (ranges_.empty()) return {};
  share_ = std::max(kReadAheadBytes / ranges_.size(), kMinReadAheadShare);
  client::ConsumerConfig config;
  config.fetch_max_wait = kRangePollWait;
  // Records take several times more memory than their compressed batches.
  config.max_partition_fetch_bytes =
      std::min(config.max_partition_fetch_bytes, static_cast<uint32_t>(share_ / 16));
  ASSIGN(consumer_, lift(client.consumer(config)));
  TRY(transactions_.watch(*consumer_, ends, bounds, true));
  return lift(consumer_->assign(positions));
}

Result<const client::ConsumedRecord*> RangeReader::head(Range& range) {
  if (!range.records.empty()) return &range.records.front();
  std::chrono::steady_clock::time_point deadline;
  for (int64_t before = INT64_MIN; range.records.empty();) {
    ASSIGN(const int64_t position, lift(consumer_->position(range.where)));
    const auto now = std::chrono::steady_clock::now();
    if (std::exchange(before, position) != position) {
      deadline = now + timeout_;
    } else if (now > deadline - timeout_ + kRangePollWait) {
      out_.flush();
      give_up_on_transactions();
    }
    range.is_complete |= position >= range.end;
    if (range.is_complete || interrupted()) return {nullptr};
    if (now > deadline) {
      return Error{Code::kTimeout, "no record for " + std::to_string(timeout_.count() / 1000) +
                                       " s: " + name_of(range.where) + " is at " +
                                       std::to_string(position) + " of " +
                                       std::to_string(range.end)};
    }
    if (range.is_paused || bytes_ > share_ * ranges_.size() || unwanted_ >= kUnwantedToPause)
      TRY(update_pauses());
    TRY(fill());
  }
  return &range.records.front();
}

void RangeReader::give_up_on_transactions() {
  const auto position_of = [this](const client::TopicPartition& where) {
    const auto position = consumer_->position(where);
    return position.ok() ? *position : INT64_MAX;
  };
  for (const auto& [where, position] : transactions_.give_up(*consumer_, position_of))
    ranges_.at(where).end = position;
}

void RangeReader::pop(Range& range) {
  const size_t bytes = memory_of(range.records.front());
  range.bytes -= bytes;
  bytes_ -= bytes;
  range.records.pop_front();
  range.has_begun = true;
}

Result<void> RangeReader::fill() {
  ASSIGN(client::Polled polled, poll(*consumer_, kRangeRecordsAtOnce, kRangePollWait));
  for (const client::ConsumerEvent& event : polled.events) {
    if (event.offset < ranges_.at(event.where).end) TRY(misses_.take(event));
  }
  Range* range = nullptr;
  for (client::ConsumedRecord& record : polled.records) {
    if (range == nullptr || range->where != record.where) range = &ranges_.at(record.where);
    range->is_complete = record.offset + 1 >= range->end;
    if (range->is_complete) ++unwanted_;
    if (record.offset >= range->end || time_limit_.excludes(record)) continue;
    const size_t bytes = memory_of(record);
    range->bytes += bytes;
    bytes_ += bytes;
    range->records.push_back(std::move(record));
  }
  return {};
}

Result<void> RangeReader::update_pauses() {
  const bool is_full = bytes_ > share_ * ranges_.size();
  std::vector<client::TopicPartition> to_pause, to_resume;
  for (auto& [where, range] : ranges_) {
    const bool is_ahead =
        range.is_paused ? range.bytes > share_ / 2 : is_full && range.bytes > share_;
    const bool pauses = range.is_complete || is_ahead;
    if (std::exchange(range.is_paused, pauses) != pauses)
      (pauses ? to_pause : to_resume).push_back(where);
  }
  unwanted_ = 0;
  if (!to_pause.empty()) TRY(lift(consumer_->pause(to_pause)));
  return to_resume.empty() ? Result<void>() : lift(consumer_->resume(to_resume));
}

}  // namespace strandlog::tools

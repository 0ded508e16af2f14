#include "client/replay/key_range_reader.h"

#include <algorithm>

#include "client/rpc/error.h"

namespace strandlog::client {

Result<void> KeyRangeReader::open(const std::string& topic_id) {
  // An index that is still being built takes longer than a scan.
  constexpr milliseconds kIndexPatience{2000};
  ASSIGN(const TopicRoute route, runtime_.lookup(spec_.topic, 1, spec_.wait_timeout.count()));
  if (route.id.text() != topic_id) return topic_replaced(spec_.topic);
  topic_ = route.id;
  for (const std::string& key : std::set(spec_.keys.begin(), spec_.keys.end())) {
    const TopicPartition where{spec_.topic, static_cast<int32_t>(route.partition_of(key))};
    const auto range = std::ranges::find(ranges_, where, &ReplayRange::where);
    if (range != ranges_.end() && range->from < range->to)
      cursors_.push_back({static_cast<size_t>(range - ranges_.begin()), key, range->from});
  }
  KeyQueries first(runtime_, kIndexPatience, kIndexPatience);
  // Without a cursor, only a lookup shows that no key is misplaced in these partitions.
  if (cursors_.empty())
    TRY(first.ask({spec_.topic, {.where = {}, .key = spec_.keys.front(), .limit = 1, .to = {}}}));
  for (Cursor& cursor : cursors_) TRY(fetch(first, cursor));
  for (size_t i = 0; i < ranges_.size(); ++i) {
    if (ranges_[i].from < ranges_[i].to) unfinished_.insert(i);
  }
  queries_.emplace(runtime_, std::min(spec_.wait_timeout, milliseconds{5000}), spec_.wait_timeout);
  return {};
}

Result<void> KeyRangeReader::fetch(KeyQueries& queries, Cursor& cursor) {
  const ReplayRange& range = ranges_[cursor.range];
  const auto offset = [](int64_t number) { return Offset{static_cast<uint64_t>(number)}; };
  ASSIGN(KeyResult page, queries.ask({spec_.topic,
                                      {{},
                                       cursor.key,
                                       wire::ReadKeysRequest::kMaxRecords,
                                       offset(cursor.next),
                                       offset(range.to)}}));
  const wire::ReadKeysAnswer::Item& item = page.item;
  if (item.where.topic != topic_ || page.where != range.where) return topic_replaced(spec_.topic);
  const auto add_gap = [&](Offset begin, Offset end, strandlog::Code code, const char* why) {
    ConsumerEvent& gap = cursor.gaps.emplace_back();
    gap.kind = ConsumerEvent::Kind::kGap;
    gap.where = range.where;
    gap.offset = std::max(static_cast<int64_t>(begin.value), cursor.next);
    gap.next = static_cast<int64_t>(end.value);
    gap.error = public_error(code, why);
  };
  if (item.log_start > offset(cursor.next))
    add_gap({}, item.log_start, strandlog::Code::kExpired, "they were deleted");
  if (item.loss && item.loss->is_corrupt) {
    add_gap(item.loss->begin, item.loss->end, strandlog::Code::kCorruption, "they are corrupt");
  } else if (item.loss) {
    add_gap(item.loss->begin, item.loss->end, strandlog::Code::kLost, "they are lost");
  }
  std::ranges::move(page.records, std::back_inserter(cursor.records));
  cursor.next = static_cast<int64_t>(item.next.value);
  cursor.is_fetched = item.is_end;
  return {};
}

KeyRangeReader::Cursor* KeyRangeReader::choose() {
  std::map<size_t, Cursor*> firsts;  // by range
  for (Cursor& cursor : cursors_) {
    if (cursor.is_empty()) continue;
    Cursor*& first = firsts[cursor.range];
    if (first == nullptr || cursor.offset() < first->offset()) first = &cursor;
  }
  const auto time_of = [this](const auto& first) {
    return spec_.order != ReplayOrder::kTime || first.second->is_at_gap()
               ? INT64_MIN
               : first.second->records.front().timestamp_ms;
  };
  return firsts.empty() ? nullptr : std::ranges::min_element(firsts, {}, time_of)->second;
}

Result<RangeSource::Step> KeyRangeReader::next() {
  for (;;) {
    for (Cursor& cursor : cursors_) {
      while (cursor.is_empty() && !cursor.is_fetched) TRY(fetch(queries_.value(), cursor));
    }
    Cursor* cursor = choose();
    if (cursor == nullptr) break;
    current_ = cursor->range;
    if (!cursor->is_at_gap()) {
      given_record_ = std::move(cursor->records.front());
      cursor->records.pop_front();
      return Step{.kind = Step::Kind::kRecord, .range = current_, .record = &given_record_};
    }
    given_event_ = std::move(cursor->gaps.front());
    cursor->gaps.pop_front();
    if (std::exchange(gap_ends_[current_], given_event_.next) != given_event_.next)
      return Step{.kind = Step::Kind::kGap, .range = current_, .event = &given_event_};
  }
  if (unfinished_.empty()) return Step{};
  current_ = unfinished_.extract(unfinished_.begin()).value();
  return Step{.kind = Step::Kind::kEnd, .range = current_, .offset = ranges_[current_].to};
}

void KeyRangeReader::drop_range() {
  unfinished_.erase(current_);
  std::erase_if(cursors_, [this](const Cursor& cursor) { return cursor.range == current_; });
}

}  // namespace strandlog::client

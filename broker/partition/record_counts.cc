#include "broker/partition/record_counts.h"

#include <algorithm>

#include "base/record_batch.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxCountItems = 4096;
constexpr size_t kMaxWaitingCounts = 1000;
constexpr size_t kMaxRunningCounts = 16;
constexpr size_t kMaxScannedRanges = 65'536;
constexpr size_t kRangesPerStep = 16'384;
constexpr int64_t kCountScanMs = 200;
constexpr uint32_t kMaxArchiveWaitMs = 2000;
constexpr uint64_t kCountReadBytes = 1u << 20;
}  // namespace

void RecordCounts::Count::add(const Range& range) {
  request.items[item].from = range.end;
  answer.items[item].records += range.records;
}

void RecordCounts::handle(const ReplyTo& to, const wire::CountRecordsRequest& request,
                          uint32_t deadline_ms) {
  if (request.items.size() > kMaxCountItems)
    return to.fail(Code::kTooLarge, "a request can count at most 4096 partitions");
  if (counts_.size() >= kMaxWaitingCounts)
    return to.fail(Code::kBusy, "1000 requests are already counting records: retry");
  Count count{to, turn_.now.plus_ms(deadline_ms), turn_.now.plus_ms(kCountScanMs),
              turn_.now.plus_ms(std::min(deadline_ms / 4, kMaxArchiveWaitMs)), request};
  for (const auto& item : request.items) count.answer.items.push_back({item.where});
  counts_.push_back(std::move(count));
}

void RecordCounts::run() {
  size_t running = 0;
  for (auto next = counts_.begin(); next != counts_.end();) {
    Count& count = *next;
    if (++running <= kMaxRunningCounts && !count.reading) step(count);
    if (count.item == count.request.items.size()) {
      count.to.answer(std::move(count.answer));
    } else if (count.deadline <= turn_.now) {
      count.to.fail(Code::kTimeout, "the records were not counted in time: retry");
    } else {
      ++next;
      continue;
    }
    next = counts_.erase(next);
  }
}

bool RecordCounts::is_ready() const {
  const auto running = static_cast<ptrdiff_t>(std::min(counts_.size(), kMaxRunningCounts));
  return std::any_of(counts_.begin(), std::next(counts_.begin(), running),
                     [](const Count& count) { return !count.reading && !count.awaits_gaps; });
}

void RecordCounts::step(Count& count) {
  count.awaits_gaps = false;
  for (size_t ranges = 0; count.item < count.request.items.size(); ++count.item) {
    auto& item = count.answer.items[count.item];
    const auto [replica, error] = locator_.leading(item.where);
    if (!replica || !replica->group->committed_in_term()) {
      item.error = replica ? locator_.not_leader(replica->spec.group, "the partition") : error;
      continue;
    }
    item.end = replica->high_watermark;
    auto& asked = count.request.items[count.item];
    if (asked.last > 0) {
      if (ranges > kRangesPerStep) return;
      ranges += asked.last;
      const auto tail = log_.find_before(*replica, std::min(asked.from, item.end), asked.last,
                                         count.awaits_archive_until);
      count.awaits_gaps = !tail;
      if (!tail) return;
      item.records = tail->records;
      item.offsets_back = wire::offsets_between(tail->from, {}, asked.from);
      continue;
    }
    asked.from = std::max(asked.from, replicas_.log_start(*replica));
    while (asked.from < item.end) {
      if (++ranges > kRangesPerStep || !advance(count, *replica)) return;
    }
  }
}

bool RecordCounts::advance(Count& count, const Replica& replica) {
  const GroupId& group = replica.spec.group;
  const store::LogStart& local = replica.stored->start;
  const Offset at = count.request.items[count.item].from;
  const auto* part = PartitionLog::divided_part(replica, at);
  bool needs_read = part != nullptr;
  Offset end = local.has_remote() ? local.remote->end().offset : local.offset;
  if (at >= local.offset) {
    const auto indexed = index_.find(group, at);
    const Offset limit = indexed ? indexed->second.end : index_.next_after(group, at);
    end = std::min(limit, replica.high_watermark);
    const auto records = indexed ? indexed->second.records : std::nullopt;
    if (records && indexed->first == at && end == limit) {
      count.add({end, *records});
      return true;
    }
    needs_read =
        records ? *records < limit.value - indexed->first.value : log_.may_have_holes(replica);
  }

  count.scan = {group, part ? part->index : Index{}, at};
  if (const auto scanned = scanned_.find(count.scan); needs_read && scanned != scanned_.end()) {
    count.add(scanned->second);
    return true;
  }
  if (needs_read && turn_.now < count.scans_until) {
    take(count, log_.read(replica, {at, replica.commit, part ? 1 : kCountReadBytes}));
    return false;
  }
  const auto records = log_.count(replica, at, end, count.awaits_archive_until);
  if (records) count.add({end, *records});
  count.awaits_gaps = !records;
  return records.has_value();
}

void RecordCounts::on_read(const store::ReadDone& event) {
  for (Count& count : counts_) {
    if (count.reading && count.reading->ticket == event.ticket)
      take(count, log_.finish(*std::exchange(count.reading, std::nullopt), event));
  }
}

void RecordCounts::take(Count& count, const PartitionLog::Outcome& outcome) {
  Range range;
  if (const auto* disk = std::get_if<PartitionLog::DiskRead>(&outcome)) {
    count.reading = *disk;
    return;
  }
  if (const auto* run = std::get_if<PartitionLog::Run>(&outcome)) {
    range = run->location == PartitionLog::Location::kCompacted ? count_part(count.scan, *run)
                                                                : count_entries(count.scan, *run);
  }
  if (range.end <= std::get<Offset>(count.scan)) {
    count.scans_until = {};  // the rest is estimated
    return;
  }
  if (scanned_.size() >= kMaxScannedRanges) scanned_.clear();
  scanned_[count.scan] = range;
  count.add(range);
}

// It stops where the index can take over.
RecordCounts::Range RecordCounts::count_entries(const Scan& scan, const PartitionLog::Run& run) {
  const auto& group = std::get<GroupId>(scan);
  Range range{std::get<Offset>(scan)};
  const Offset limit = index_.next_after(group, range.end);
  for_each_entry(run.entries, group, [&](const EntryView& entry) {
    index_.add(group, entry);
    const Offset end = std::max(range.end, entry.header.next_offset());
    range.records += log_.count_in(entry, range.end);
    range.end = end;
    return end < limit;
  });
  return range;
}

RecordCounts::Range RecordCounts::count_part(const Scan& scan, const PartitionLog::Run& run) const {
  Range range{run.end};

  for_each_entry(run.entries, std::get<GroupId>(scan), [&](const EntryView& entry) {
    range.records += log_.count_in(entry, std::get<Offset>(scan));
    return true;
  });
  return range;
}

}  // namespace strandlog::broker

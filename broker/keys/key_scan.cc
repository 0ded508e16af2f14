#include "broker/keys/key_scan.h"

#include <algorithm>
#include <boost/sort/spreadsort/integer_sort.hpp>

#include "broker/replication/entry_runs.h"
#include "store/transactions.h"

namespace strandlog::broker {

void KeyedRange::scan(const std::vector<Bytes>& entries, const GroupId& group,
                      size_t max_unpacked_bytes) {
  constexpr size_t kMaxScannedKeyBytes = 8u << 20;
  for_each_entry(entries, group, [&](const EntryView& entry) {
    const EntryContent content = classify(entry.header, entry.body);
    KeyedBatch batch{
        entry.header.base_offset, entry.header.next_offset(), entry.header.append_time_ms, {}, {}};
    if (content == EntryContent::kLostOffsets && batch.base < end)
      losses.push_back({batch.base, batch.end});
    if (content != EntryContent::kRecords && content != EntryContent::kCompactedRecords)
      return true;
    if (entry.body.empty()) return true;
    if (const auto header = decode_batch_header(entry.body); header.ok()) {
      if (header->record_count == 0) return true;
      batch.base = header->base_offset;
      batch.end = batch.base.plus(static_cast<uint64_t>(header->last_offset_delta) + 1);
      batch.producer = store::transactional_producer_of(entry.body);
    }
    if (memory_bytes >= kMaxScannedKeyBytes) end = std::min(end, batch.base);
    if (batch.base >= end) return false;
    auto keys = RecordKeys::of(entry.body, std::max(max_unpacked_bytes, entry.body.size()));
    if (!keys.ok()) {
      losses.push_back({batch.base, batch.end, true});
      return true;
    }
    memory_bytes += keys->memory_bytes();
    batch.keys = std::make_shared<const RecordKeys>(std::move(*keys));
    batches.push_back(std::move(batch));
    return true;
  });
}

void KeyedRange::take_times(const store::CompactedPrefix& prefix) {
  for (KeyedBatch& batch : batches) {
    const bool is_clean = batch.end <= prefix.clean_end();
    batch.append_ms = is_clean ? 0 : prefix.parts.at(prefix.find(batch.base)).appended_ms;
  }
}

void KeyedRange::remove_aborted(const std::vector<wire::TransactionRange>& aborted) {
  std::map<std::pair<int64_t, Offset>, Offset> firsts;  // by producer and marker
  for (const wire::TransactionRange& one : aborted) firsts[{one.producer, one.marker}] = one.first;
  std::erase_if(batches, [&](const KeyedBatch& batch) {
    if (!batch.producer) return false;
    const auto next = firsts.upper_bound({*batch.producer, batch.base});
    return next != firsts.end() && next->first.first == batch.producer &&
           next->second <= batch.base;
  });
}

SortedKeys SortedKeys::of(const KeyedRange& range, const wire::KeyPlacement& placement,
                          uint32_t partition) {
  constexpr int kHashShift = 32;
  SortedKeys sorted;
  std::vector<std::pair<const KeyedBatch*, const RecordKeys::Entry*>> places;
  std::vector<uint64_t> order;  // each has a hash above its position in `places`
  for (const KeyedBatch& batch : range.batches) {
    for (const RecordKeys::Entry& entry : batch.keys->entries()) {
      const Offset offset = batch.base.plus(entry.record);
      if (offset < range.begin || offset >= range.end || (entry.is_id && batch.append_ms == 0))
        continue;
      if (!entry.is_id && batch.keys->is_misplaced(entry, placement, partition))
        sorted.misplaced_end = offset.plus(1);
      sorted.records += entry.chooses_partition ? 1 : 0;
      order.push_back(uint64_t{entry.hash} << kHashShift | places.size());
      places.emplace_back(&batch, &entry);
    }
  }
  const auto posting_at = [&](uint64_t place) {
    const auto& [batch, entry] = places[place & UINT32_MAX];
    return Posting{batch->keys->name_of(*entry), batch->hit_of(*entry)};
  };
  const auto by_name = [&](uint64_t a, uint64_t b) {
    return posting_at(a).name < posting_at(b).name;
  };
  boost::sort::spreadsort::integer_sort(order.begin(), order.end());
  for (auto first = order.begin(); first != order.end();) {
    const auto last = std::find_if(first, order.end(), [&](uint64_t place) {
      return place >> kHashShift != *first >> kHashShift;
    });
    if (!std::is_sorted(first, last, by_name)) std::stable_sort(first, last, by_name);
    for (; first != last; ++first) sorted.pages.add(posting_at(*first));
  }
  sorted.pages.finish();
  return sorted;
}

}  // namespace strandlog::broker

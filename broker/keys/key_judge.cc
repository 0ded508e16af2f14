#include "broker/keys/key_judge.h"

#include <algorithm>
#include <unordered_map>

namespace strandlog::broker {
namespace {

/// By name, of the batches that have been judged.
using JudgedNames = std::unordered_map<std::string_view, KeyHit>;  // order never escapes

Result<std::vector<wire::KeyRefusal::Duplicate>> find_duplicates(const KeyView& view,
                                                                 const JudgedBatch& batch,
                                                                 Offset base, size_t limit,
                                                                 JudgedNames& ids) {
  std::vector<wire::KeyRefusal::Duplicate> duplicates;
  const auto& entries = batch.keys->entries();
  for (size_t i = 0; batch.keys->has_ids() && i < entries.size() && duplicates.size() < limit;
       ++i) {
    const RecordKeys::Entry& entry = entries[i];
    if (!entry.is_id) continue;
    const KeyHit own{.offset = base.plus(entry.record), .key_hash = batch.keys->key_hash_of(entry)};
    ASSIGN(const auto stored, view.find_id(*batch.keys, i, batch.probe, batch.producer));
    const KeyHit first =
        stored ? *stored : ids.try_emplace(batch.keys->name_of(entry).bytes, own).first->second;
    if (first.offset == own.offset) continue;
    duplicates.push_back({.record = entry.record, .has_other_key = first.key_hash != own.key_hash});
    if (first.offset < base) {
      duplicates.back().offset = first.offset;
    } else {
      duplicates.back().repeats = static_cast<int32_t>(first.offset.value - base.value);
    }
  }
  return duplicates;
}

Result<Offset> last_offset_of(const KeyView& view, const JudgedNames& keys, std::string_view key) {
  if (const auto earlier = keys.find(key); earlier != keys.end()) return earlier->second.offset;
  ASSIGN(const auto last, view.last_record(key));
  return last && !last->is_tombstone ? last->offset : wire::kAbsentKey;
}

}  // namespace

Result<void> check_conditional(const RecordKeys& keys, uint32_t records) {
  const auto& entries = keys.entries();
  const auto has_first_key = [&](const RecordKeys::Entry& entry) {
    return !entry.is_id && keys.name_of(entry) == keys.name_of(entries.front());
  };
  if (std::ranges::count_if(entries, has_first_key) == records) return {};
  return Error{Code::kInvalidArgument,
               "the records of a conditional append must all have the same key, of at most " +
                   std::to_string(wire::kMaxIndexedKeyBytes) + " bytes"};
}

Result<std::optional<wire::KeyRefusal>> judge_batches(const KeyView& view,
                                                      std::span<const JudgedBatch> batches,
                                                      Offset next, size_t max_duplicates) {
  JudgedNames ids, keys;
  auto conditions = std::ranges::count_if(
      batches, [](const JudgedBatch& batch) { return batch.condition.has_value(); });
  for (uint32_t number = 0; number < batches.size(); ++number) {
    const JudgedBatch& batch = batches[number];
    // The last ID of a conditional append stands for all of its records.
    const size_t limit = batch.condition ? SIZE_MAX : std::max<size_t>(max_duplicates, 1);
    ASSIGN(auto duplicates, find_duplicates(view, batch, next, limit, ids));
    if (batch.condition && !duplicates.empty()) duplicates = {duplicates.back()};
    if (!duplicates.empty()) return std::optional(wire::KeyRefusal{number, std::move(duplicates)});
    if (batch.condition) {
      --conditions;
      ASSIGN(const Offset last,
             last_offset_of(view, keys, batch.keys->name_of(batch.keys->entries().front()).bytes));
      if (last != *batch.condition) return std::optional(wire::KeyRefusal{number, {}, last});
    }
    for (const RecordKeys::Entry& entry : batch.keys->entries()) {
      if (conditions > 0 && !entry.is_id)
        keys[batch.keys->name_of(entry).bytes].offset =
            entry.is_tombstone ? wire::kAbsentKey : next.plus(entry.record);
    }
    next = next.plus(batch.records);
  }
  return std::optional<wire::KeyRefusal>();
}

}  // namespace strandlog::broker

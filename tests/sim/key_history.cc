#include "tests/sim/key_history.h"

#include <algorithm>

namespace strandlog::sim {
namespace {

using WriteOutcome = KeyOperations::Write::Outcome;

std::string text_of_write(const KeyOperations::Write& write) {
  return write.name + " at offset " + std::to_string(write.offset.value_or(-1));
}

}  // namespace

KeyOperations::Write& KeyOperations::add(Write write) {
  Write& added = writes_.emplace_back(std::move(write));
  return *(by_name_[added.name] = &added);
}

void KeyOperations::observe(const std::string& name, const std::string& key, int64_t offset,
                            Time now) {
  const auto found = by_name_.find(name);
  if (found == by_name_.end() || found->second->key != key ||
      found->second->outcome == WriteOutcome::kNotStored ||
      found->second->offset.value_or(offset) != offset) {
    if (!violation_)
      violation_ = "I72: key " + key + " has " + name + " at offset " + std::to_string(offset) +
                   ", which was refused, aborted, or acknowledged elsewhere";
    return;
  }
  Write& write = *found->second;
  write.outcome = WriteOutcome::kStored;
  write.offset = offset;
  write.stored_by = std::min(write.stored_by, now);
}

void KeyOperations::restore(const std::vector<std::string>& kept,
                            const std::map<int32_t, int64_t>& ends) {
  reads_.clear();
  listings_.clear();
  duplicates_.clear();
  for (Write& write : writes_) {
    write.expects.reset();
    if (std::ranges::count(kept, write.name) > 0) continue;
    // The restore aborts the transactions that were open at its point.
    if (write.outcome == WriteOutcome::kUnknown || write.is_transactional ||
        write.offset >= ends.at(write.partition))
      write.outcome = WriteOutcome::kNotStored;
  }
}

size_t KeyOperations::stored() const {
  return static_cast<size_t>(std::ranges::count(writes_, WriteOutcome::kStored, &Write::outcome));
}

bool KeyOperations::may_be_unknown(const std::string& key, bool is_tombstone, Time by) const {
  return std::ranges::any_of(writes_, [&](const Write& write) {
    return write.outcome == WriteOutcome::kUnknown && write.key == key &&
           write.is_tombstone == is_tombstone && write.began <= by;
  });
}

std::optional<std::string> KeyOperations::check(const Read& read, const Stored& stored) const {
  const auto known = std::find_if(stored.rbegin(), stored.rend(), [&](const auto& one) {
    return one.second->stored_by < read.began;
  });
  const std::string what =
      "I72: key " + read.key + " had last offset " + std::to_string(read.offset);
  if (read.offset >= 0) {
    if (known != stored.rend() && known->first > read.offset)
      return what + " after " + text_of_write(*known->second);
    const auto write = stored.find(read.offset);
    const bool exists = write == stored.end()
                            ? may_be_unknown(read.key, false, read.ended)
                            : !write->second->is_tombstone && write->second->began <= read.ended;
    return exists ? std::nullopt : std::optional(what + ", where it has no value");
  }
  if (known == stored.rend() || known->first < read.log_start ||
      may_be_unknown(read.key, true, read.ended) ||
      std::any_of(stored.rbegin(), std::next(known), [&](const auto& one) {
        return one.second->is_tombstone && one.second->began <= read.ended;
      }))
    return std::nullopt;
  return what + " after " + text_of_write(*known->second);
}

std::optional<std::string> KeyOperations::check_condition(const Write& write,
                                                          const Stored& stored) const {
  const auto place = stored.find(write.offset.value());
  const Write* before = place == stored.begin() ? nullptr : std::prev(place)->second;
  bool holds = false;
  if (write.expects < 0) {
    holds = before == nullptr || before->is_tombstone || before->offset < write.log_start ||
            may_be_unknown(write.key, true, write.stored_by);
  } else if (before != nullptr && before->offset >= write.expects) {
    holds = before->offset == write.expects && !before->is_tombstone;
  } else {
    holds = write.expects < write.offset && may_be_unknown(write.key, false, write.stored_by);
  }
  if (holds) return std::nullopt;
  return "I72: " + text_of_write(write) + " expected " + std::to_string(write.expects.value()) +
         ", but follows " + (before != nullptr ? text_of_write(*before) : "nothing");
}

std::optional<std::string> KeyOperations::check_ids() const {
  std::map<std::string, Stored> by_id;
  for (const Write& write : writes_) {
    if (write.id && write.outcome == WriteOutcome::kStored && write.offset)
      by_id[*write.id][*write.offset] = &write;
  }
  for (const auto& [id, stored] : by_id) {
    for (auto second = std::next(stored.begin()); trusts_time_ && second != stored.end();
         ++second) {
      const Write& first = *std::prev(second)->second;
      const auto [from, to] = trims_.equal_range(first.partition);
      if (second->second->stored_by < first.began.plus_ms(window_ms_) &&
          std::none_of(from, to, [&](const auto& trim) { return first.offset < trim.second; }))
        return "I73: " + text_of_write(first) + " and " + text_of_write(*second->second) +
               " have the ID " + id;
    }
  }
  for (const Duplicate& duplicate : duplicates_) {
    if (!by_id[duplicate.id].contains(duplicate.offset) &&
        std::ranges::none_of(writes_, [&](const Write& write) {
          return write.id == duplicate.id && write.outcome == WriteOutcome::kUnknown;
        }))
      return "I73: offset " + std::to_string(duplicate.offset) + " lacks the ID " + duplicate.id;
  }
  return std::nullopt;
}

std::optional<std::string> KeyOperations::check() const {
  if (violation_) return violation_;
  std::map<std::string, Stored> by_key;
  for (const Write& write : writes_) {
    if (write.outcome != WriteOutcome::kStored || !write.offset) continue;
    if (!by_key[write.key].emplace(*write.offset, &write).second)
      return "I72: " + text_of_write(write) + " shares its offset";
  }
  for (const Write& write : writes_) {
    if (write.outcome != WriteOutcome::kStored || !write.offset || !write.expects) continue;
    if (auto violation = check_condition(write, by_key[write.key])) return violation;
  }
  for (const Read& read : reads_) {
    if (auto violation = check(read, by_key[read.key])) return violation;
  }
  for (const Listing& listing : listings_) {
    if (std::ranges::adjacent_find(listing.offsets, std::greater_equal()) != listing.offsets.end())
      return "I72: the history of key " + listing.key + " is out of order";
    for (const auto& [offset, write] : by_key[listing.key]) {
      if (offset >= listing.complete_from && write->stored_by < listing.began &&
          !std::ranges::binary_search(listing.offsets, offset))
        return "I72: the history of key " + listing.key + " lacks " + text_of_write(*write);
    }
  }
  return check_ids();
}

}  // namespace strandlog::sim

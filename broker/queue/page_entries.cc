#include "broker/queue/page_entries.h"

#include <algorithm>

#include "store/codec.h"

namespace strandlog::broker {
namespace {

std::vector<PagedJobs*> stored_parts_of(const PageEntries::States& states) {
  std::vector<PagedJobs*> parts;
  for (DeliveryState* state : states) {
    for (size_t part = 0; state->is_paged && part < kPagedParts; ++part)
      parts.push_back(&state->paged(part));
  }
  return parts;
}

}  // namespace

void PageEntries::forget(const States& states, const std::function<bool(Index)>& is_gone) {
  for (PagedJobs* part : stored_parts_of(states)) part->forget_entries(is_gone);
  std::erase_if(entries_, [&](const auto& one) {
    bytes_ -= is_gone(one.first) ? one.second : 0;
    return is_gone(one.first);
  });
}

void PageEntries::collect(const States& states) {
  if (entries_.empty()) return;
  std::map<Index, uint64_t> needed;
  for (const PagedJobs* part : stored_parts_of(states)) part->sum_entries(needed);
  // A small entry costs a read too.
  const auto cost_of = [this](Index entry) {
    return std::max<uint64_t>(entries_.at(entry), 1 + sizes_.entry_bytes / 16);
  };
  std::vector<std::pair<uint64_t, Index>> by_use;
  uint64_t cost = 0, allowed = 4 * sizes_.entry_bytes;
  for (const auto& [entry, bytes] : needed) {
    by_use.emplace_back(bytes * 1024 / cost_of(entry), entry);
    cost += cost_of(entry);
    allowed += 3 * bytes;
  }
  std::ranges::sort(by_use);
  if (cost > allowed) allowed -= allowed / 4;
  for (auto one = by_use.begin(); cost > allowed; ++one) {
    cost -= cost_of(one->second);
    needed.erase(one->second);
  }
  forget(states, [&](Index entry) { return !needed.contains(entry); });
}

void PageEntries::give_up(const States& states, Index last) {
  if (!entries_.empty() && entries_.begin()->first <= last)
    forget(states, [last](Index entry) { return entry <= last; });
}

// Each call leaves less than the one before, so it ends however fast the pages change.
Result<bool> PageEntries::write(const States& states, uint64_t bytes, const Append& append) {
  const std::vector<PagedJobs*> parts = stored_parts_of(states);
  uint64_t left = 0;
  for (const PagedJobs* part : parts) left += part->unwritten_bytes();
  const uint64_t most = std::min(left, left_), target = most - std::min(most, bytes);
  while (left > std::max<uint64_t>(target, sizes_.inline_bytes)) {
    store::FieldWriter body;
    std::vector<std::pair<PagedJobs*, Offset>> pages;
    uint64_t taken = 0;
    for (PagedJobs* part : parts) {
      if (body.size() >= sizes_.entry_bytes) break;
      part->visit_unwritten([&](Offset first, const Bytes& page) {
        body.varint(first.value).varint(page.size()).raw(page);
        pages.emplace_back(part, first);
        taken += page.size();
        return body.size() < sizes_.entry_bytes;
      });
    }
    const std::vector<uint8_t> written = body.take();
    ASSIGN(const Index entry, append(written));
    add(entry, written.size());
    for (const auto& [part, first] : pages) part->set_written(first, entry);
    left -= taken;
  }
  left_ = left <= sizes_.inline_bytes ? UINT64_MAX : left;
  return left <= sizes_.inline_bytes;
}

}  // namespace strandlog::broker

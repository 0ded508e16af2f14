#include "store/engine/remnants.h"

#include <algorithm>
#include <set>

#include "base/crc32c.h"
#include "base/endian.h"
#include "store/journal/side_file.h"
#include "store/segment/segment_rescue.h"

namespace strandlog::store {
namespace {

/// Remnants stay in memory until their logs are complete.
constexpr uint64_t kMaxSegmentRemnantBytes = 256U << 20;

EntryHeader header_of_remnant(const ReplicaLog& log, const Bytes& entry) {
  return decode_entry_header(entry, log.state().spec.group).value();
}

}  // namespace

EntryFinder remnant_finder(ReplicaTable& table) {
  EntryFinder finder;
  for (auto& one : table.logs) {
    ReplicaLog& log = one.second;
    if (log.in_service() && log.state().is_short())
      finder.add(log.state().spec.group,
                 [&log](const EntryView& entry) { add_remnant(log, entry); });
  }
  return finder;
}

void find_remnants_in_segments(Disk& disk, ReplicaTable& table) {
  uint64_t kept_bytes = 0;
  for (auto& one : table.logs) {
    ReplicaLog& log = one.second;
    if (!log.in_service() || !log.state().is_short()) continue;
    EntryFinder finder;
    finder.add(log.state().spec.group, [&](const EntryView& entry) {
      if (add_remnant(log, entry)) kept_bytes += entry.whole.size();
    });
    for (const std::string& path : segment_files_after(disk, one.first, log.state().last)) {
      if (kept_bytes >= kMaxSegmentRemnantBytes) return;
      if (const auto bytes = read_whole_file(disk, path); bytes.ok()) finder.search(*bytes);
    }
  }
}

bool add_remnant(ReplicaLog& log, const EntryView& entry) {
  const ReplicaState& state = log.state();
  const EntryHeader& header = entry.header;
  if (!state.is_short() || header.index <= state.last || header.index > state.had.last ||
      header.term < state.end().term || header.term > state.had.term ||
      header.base_offset < state.next_offset)
    return false;
  auto next = log.remnants.lower_bound(header.index);
  if (next != log.remnants.begin() &&
      header_of_remnant(log, std::prev(next)->second).term > header.term)
    return false;
  if (next != log.remnants.end()) {
    const EntryHeader after = header_of_remnant(log, next->second);
    if (after.index == header.index
            ? after.term >= header.term
            : after.term >= header.term && after.base_offset < header.next_offset())
      return false;
  }
  // A leader of this term has replaced the later entries of earlier terms.
  while (next != log.remnants.end() && header_of_remnant(log, next->second).term < header.term)
    next = log.remnants.erase(next);
  log.remnants.emplace_hint(next, header.index, Bytes::copy(entry.whole));
  return true;
}

std::vector<DamagedEntries> missing_entries_of(const ReplicaLog& log, size_t most) {
  const ReplicaState& state = log.state();
  std::vector<DamagedEntries> gaps;
  if (!state.is_short()) return gaps;
  Index first = state.last.plus(1);
  for (auto at = log.remnants.lower_bound(first); at != log.remnants.end(); ++at) {
    const EntryHeader header = header_of_remnant(log, at->second);
    const bool is_other_branch =
        at->first == state.last.plus(1) && header.chain != chain_after(state.chain, header);
    if (is_other_branch) break;
    if (at->first > first) gaps.push_back({first, at->first, header.base_offset});
    if (gaps.size() >= most) return gaps;
    first = at->first.plus(1);
  }
  if (first <= state.had.last) gaps.push_back({first, state.had.last.plus(1), {}});
  return gaps;
}

std::optional<LogStart> start_among_remnants_of(const ReplicaLog& log) {
  const ReplicaState& state = log.state();
  std::optional<LogStart> start;
  Index before_run = state.last;
  Index last = state.last;
  for (auto at = log.remnants.upper_bound(state.last); at != log.remnants.end(); ++at) {
    if (at->first != std::exchange(last, at->first).plus(1)) before_run = at->first.previous();
    if (header_of_remnant(log, at->second).kind != EntryKind::kTrim) continue;
    const auto trim = decode_trim_entry(at->first, at->second.view().subspan(kEntryHeaderBytes));
    if (trim.ok() && before_run > state.last && trim->start.index >= before_run)
      start = trim->start;
  }
  return start;
}

Result<void> save_remnants(Disk& disk, const ReplicaTable& table) {
  ASSIGN(const Bytes saved, read_whole_file(disk, kRemnantsFile));
  std::set<std::string_view> known;
  const auto text_of = [](ByteView entry) {
    return std::string_view(reinterpret_cast<const char*>(entry.data()), kEntryHeaderBytes);
  };
  for_each_possible_entry(saved, [&](ByteView rest) -> size_t {
    const size_t bytes = kEntryHeaderBytes + load_le<uint32_t>(rest.data() + kEntryAtBodyBytes);
    if (bytes > rest.size() || !crc_of_headers(rest.first(bytes))) return 0;
    known.insert(text_of(rest));
    return bytes;
  });
  std::vector<ByteView> unsaved;
  size_t bytes = 0;
  for (const auto& [uid, log] : table.logs) {
    for (const auto& [index, entry] : log.remnants) {
      if (!known.contains(text_of(entry))) bytes += unsaved.emplace_back(entry).size();
    }
  }
  if (bytes == 0) return {};
  Pages memory(page_up(bytes));
  const MutableByteView pages = memory.view().first(page_up(bytes));
  auto at = pages.begin();
  for (const ByteView entry : unsaved) at = std::ranges::copy(entry, at).out;
  std::fill(at, pages.end(), 0);
  return write_side_file(disk, kRemnantsFile, page_up(saved.size()), pages);
}

}  // namespace strandlog::store

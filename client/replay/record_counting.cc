#include "client/replay/record_counting.h"

#include <algorithm>
#include <deque>
#include <utility>

namespace strandlog::client {
namespace {

using StepKind = RangeReader::Step::Kind;

/// The state of the search in one partition.
struct BackwardSearch {
  ReplayRange reading;
  int64_t start = 0;               ///< of the whole range
  int64_t missing = 0;             ///< records still to find below the end of `reading`
  std::deque<int64_t> found = {};  ///< the last offsets with a record, at most `missing`
  bool has_unreadable = false;
  std::optional<int64_t> jump = {};  ///< the offsets are a gap from here to `reading`
};

Result<void> read_backward_step(const ReadContext& context, std::vector<BackwardSearch>& searches) {
  std::vector<ReplayRange> ranges;
  ranges.reserve(searches.size());
  for (const BackwardSearch& search : searches) ranges.push_back(search.reading);
  RangeReader reader(context, ReplayOrder::kArrival);
  TRY(reader.open(ranges));
  while (true) {
    ASSIGN(const RangeReader::Step step, reader.next());
    if (step.kind == StepKind::kDone) return {};
    BackwardSearch& search = searches[step.range];
    if (step.kind == StepKind::kRecord) {
      search.found.push_back(step.record->offset);
      if (std::ssize(search.found) > search.missing) search.found.pop_front();
    } else if (step.kind == StepKind::kGap) {
      const std::optional<int64_t>& begin = step.event->gap_begin;
      search.has_unreadable |= !begin;
      if (begin && *begin < search.reading.from) search.jump = begin;
    }
  }
}

}  // namespace

Result<Offsets> skip_records(const ReadContext& context, const std::vector<ReplayRange>& ranges,
                             int64_t count) {
  Offsets offsets;
  std::vector<ReplayRange> read;
  for (const ReplayRange& range : ranges) {
    offsets[range.where] = count == 0 ? range.from : std::max(range.from, range.to);
    if (count > 0 && count < range.to - range.from) read.push_back(range);
  }
  std::vector<int64_t> left(read.size(), count);
  RangeReader reader(context, ReplayOrder::kArrival);
  TRY(reader.open(read));
  while (true) {
    ASSIGN(const RangeReader::Step step, reader.next());
    if (step.kind == StepKind::kDone) return offsets;
    const bool is_unreadable = step.kind == StepKind::kGap && !step.event->gap_begin;
    if (step.kind != StepKind::kRecord && !is_unreadable) continue;
    const int64_t first = is_unreadable ? step.event->offset : step.record->offset;
    const int64_t passed = std::min(left[step.range], is_unreadable ? step.event->next - first : 1);
    left[step.range] -= passed;
    if (left[step.range] > 0) continue;
    const ReplayRange& range = read[step.range];
    offsets[range.where] = std::clamp(first + passed, range.from, range.to);
    reader.drop_range();
  }
}

Result<Offsets> find_last_records(const ReadContext& context,
                                  const std::vector<ReplayRange>& ranges, int64_t count) {
  Offsets offsets;
  std::vector<BackwardSearch> searches;
  for (const ReplayRange& range : ranges) {
    const int64_t first = offsets[range.where] = std::max(range.from, range.to - count);
    if (count > 0 && first > range.from)
      searches.push_back({{range.where, first, range.to}, range.from, count});
  }
  while (!searches.empty()) {
    TRY(read_backward_step(context, searches));
    for (const BackwardSearch& search : std::exchange(searches, {})) {
      const ReplayRange& read = search.reading;
      const int64_t missing = search.missing - std::ssize(search.found);
      const int64_t begin = std::max(search.start, search.jump.value_or(read.from));
      offsets[read.where] = missing == 0 ? search.found.front() : begin;
      if (missing == 0 || search.has_unreadable || begin == search.start) continue;
      const int64_t length = search.jump ? missing : 4 * (read.to - read.from);
      searches.push_back(
          {{read.where, std::max(search.start, begin - length), begin}, search.start, missing});
    }
  }
  return offsets;
}

}  // namespace strandlog::client

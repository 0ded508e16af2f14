#include "tools/cli/frame/last_records.h"

#include <algorithm>
#include <deque>

#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {
namespace {

constexpr size_t kSearchPollRecords = 5000;
constexpr client::milliseconds kSearchPollWait{20};
constexpr int kMaxIdleSearchPolls = 250;

/// The state of the search in one partition.
struct BackwardSearch {
  int64_t begin = 0, end = 0;      ///< the range being read
  int64_t missing = 0;             ///< records still to find below `end`
  std::deque<int64_t> found = {};  ///< the last offsets with a record, at most `missing`
  int64_t position = 0;
  bool has_failed = false;
  std::optional<int64_t> jump = {};  ///< the offsets are a gap from here to `begin`
};
using BackwardSearches = std::map<client::TopicPartition, BackwardSearch>;

Result<void> read_ranges(client::Consumer& consumer, BackwardSearches& searches) {
  std::map<client::TopicPartition, client::Position> positions;
  for (auto& [where, search] : searches) {
    search.position = search.begin;
    positions[where] = client::Position::at(search.begin);
  }
  TRY(lift(consumer.assign(positions)));
  for (int idle = 0; !positions.empty() && idle < kMaxIdleSearchPolls && !interrupted(); ++idle) {
    ASSIGN(const auto polled, poll(consumer, kSearchPollRecords, kSearchPollWait));
    for (const client::ConsumedRecord& record : polled.records) {
      BackwardSearch& search = searches.at(record.where);
      if (record.offset < search.end) search.found.push_back(record.offset);
      if (std::ssize(search.found) > search.missing) search.found.pop_front();
    }
    // The read that prints the records reports the event.
    for (const client::ConsumerEvent& event : polled.events) {
      if (!positions.contains(event.where)) continue;
      BackwardSearch& search = searches.at(event.where);
      if (event.gap_begin) {
        if (*event.gap_begin < search.begin) search.jump = event.gap_begin;
      } else {
        positions.erase(event.where);
        search.has_failed = true;
      }
    }
    for (auto& [where, search] : searches) {
      if (!positions.contains(where)) continue;
      ASSIGN(const int64_t position, lift(consumer.position(where)));
      if (std::exchange(search.position, position) != position) idle = 0;
      if (position >= search.end) positions.erase(where);
    }
  }
  for (const auto& [where, position] : positions) searches.at(where).has_failed = true;
  return {};
}

}  // namespace

Result<Offsets> find_last_records(client::Consumer& consumer,
                                  const std::map<client::TopicPartition, client::Ends>& ends,
                                  int64_t count) {
  Offsets offsets;
  BackwardSearches searches;
  for (const auto& [where, range] : ends) {
    offsets[where] = std::max(range.start, range.end - count);
    if (count > 0 && offsets[where] > range.start)
      searches[where] = {offsets[where], range.end, count};
  }
  while (!searches.empty()) {
    TRY(read_ranges(consumer, searches));
    for (const auto& [where, search] : std::exchange(searches, {})) {
      const int64_t start = ends.at(where).start;
      const int64_t missing = search.missing - std::ssize(search.found);
      const int64_t begin = std::max(start, search.jump.value_or(search.begin));
      offsets[where] = missing == 0 ? search.found.front() : begin;
      if (missing == 0 || search.has_failed || begin == start) continue;
      const int64_t length = search.jump ? missing : 4 * (search.end - search.begin);
      searches[where] = {std::max(start, begin - length), begin, missing};
    }
  }
  return offsets;
}

Result<std::set<client::TopicPartition>> find_offsets_in_gaps(client::Consumer& consumer,
                                                              const Offsets& offsets) {
  BackwardSearches searches;
  for (const auto& [where, offset] : offsets) searches[where] = {offset, offset + 1, 1};
  TRY(read_ranges(consumer, searches));
  std::set<client::TopicPartition> in_gaps;
  for (const auto& [where, search] : searches) {
    if (search.jump) in_gaps.insert(where);
  }
  return in_gaps;
}

Result<std::set<client::TopicPartition>> find_empty_ranges(
    client::Consumer& consumer, const std::map<client::TopicPartition, client::Ends>& ranges) {
  BackwardSearches searches;
  for (const auto& [where, range] : ranges) searches[where] = {range.start, range.end, 1};
  TRY(read_ranges(consumer, searches));
  std::set<client::TopicPartition> empty;
  for (const auto& [where, search] : searches) {
    if (search.found.empty() && !search.has_failed) empty.insert(where);
  }
  return empty;
}

}  // namespace strandlog::tools

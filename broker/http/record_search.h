// RecordSearch: one step of a search through a topic's partitions, from the newest record back.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/time_window.h"
#include "broker/http/record_reader.h"
#include "broker/http/shown_record.h"

namespace strandlog::http {

struct RecordFilter {
  std::optional<decoding::FieldMatcher> key, value, header_key, header_value;
  TimeWindow times;

  /// The times do not count.
  bool is_empty() const { return !key && !value && !header_key && !header_value; }
  bool matches(ShownRecord& shown) const;
};

/// What is left to search in one partition. The client keeps it, so any broker can continue.
struct SearchRange {
  uint32_t partition = 0;
  uint64_t from = 0, to = 0;
  int64_t timestamp_ms = 0;  ///< no record of the range is taken to be newer
  uint64_t window = 1;       ///< the offsets that the next read covers
};

/// A log can be read only forward, so it reads windows, each before the last. It always continues
/// with the partition that has the newest timestamp. A step reads for about 300 ms.
class RecordSearch {
 public:
  struct Step {
    Json records = Json::array();
    std::vector<SearchRange> rest = {};
    uint64_t unreadable = 0;        ///< ranges of offsets
    std::string decode_error = {};  ///< of a record that might have matched otherwise
  };

  RecordSearch(ClusterReader& cluster, decoding::RecordDecoder* decoder,
               const Metadata::Topic& topic, RecordFilter filter, size_t limit)
      : cluster_(cluster),
        decoder_(decoder),
        topic_(topic),
        filter_(std::move(filter)),
        limit_(limit) {}

  /// Call it once.
  Result<Step> step(const std::vector<SearchRange>& ranges);

 private:
  struct Match {
    Offset offset;
    int64_t timestamp_ms;
    size_t bytes;
    Json record;
  };
  struct Partition {
    SearchRange unread;
    std::deque<Match> matches = {};  ///< above `unread`; the newest is last

    int64_t newest_ms() const {
      return matches.empty() ? unread.timestamp_ms : matches.back().timestamp_ms;
    }
    bool is_done() const { return matches.empty() && unread.from >= unread.to; }
  };

  /// Ends the range after its last record with the filter's key, if the topic's index knows that.
  void skip_other_keys(SearchRange& range);
  Result<void> read_window(Partition& partition);

  ClusterReader& cluster_;
  decoding::RecordDecoder* decoder_;
  const Metadata::Topic& topic_;
  const RecordFilter filter_;
  const size_t limit_;
  /// Empty if the search scans. The index has no decoded keys.
  std::vector<std::string> index_keys_ = filter_.key && !decoder_ && !topic_.key_partitioner.empty()
                                             ? filter_.key->index_keys()
                                             : std::vector<std::string>();
  bool has_asked_index_ = false;
  size_t held_bytes_ = 0;
  Step step_;
};

}  // namespace strandlog::http

// KeyRangeReader: reads only the records of some keys, through their topic's index.
#pragma once

#include "client/keys/key_queries.h"
#include "client/replay/range_reader.h"

namespace strandlog::client {

class KeyRangeReader final : public RangeSource {
 public:
  /// `ranges` must outlive it.
  KeyRangeReader(Runtime& runtime, const ReplaySpec& spec, const std::vector<ReplayRange>& ranges)
      : runtime_(runtime), spec_(spec), ranges_(ranges) {}

  /// Call it once. After an error, the ranges can still be scanned.
  Result<void> open(const std::string& topic_id);
  Result<Step> next() override;
  void drop_range() override;

 private:
  struct Cursor {
    size_t range = 0;
    std::string key;
    int64_t next = 0;
    std::deque<ConsumedRecord> records = {};
    std::deque<ConsumerEvent> gaps = {};
    bool is_fetched = false;

    bool is_empty() const { return records.empty() && gaps.empty(); }
    bool is_at_gap() const {
      return !gaps.empty() && (records.empty() || gaps.front().next <= records.front().offset);
    }
    int64_t offset() const { return is_at_gap() ? gaps.front().offset : records.front().offset; }
  };

  Result<void> fetch(KeyQueries& queries, Cursor& cursor);
  /// Null if all are empty.
  Cursor* choose();

  Runtime& runtime_;
  const ReplaySpec& spec_;
  const std::vector<ReplayRange>& ranges_;
  TopicId topic_;
  std::optional<KeyQueries> queries_;
  std::vector<Cursor> cursors_;
  std::set<size_t> unfinished_;
  std::map<size_t, int64_t> gap_ends_;  ///< by range: each of its keys meets the same gaps
  size_t current_ = 0;
  ConsumedRecord given_record_;
  ConsumerEvent given_event_;
};

}  // namespace strandlog::client

// LatestValues: a topic as a table, for `cat --latest`.
#pragma once

#include <map>
#include <memory>

#include "tools/cli/records/range_printer.h"

namespace strandlog::tools {

/// Keeps the last record of each key of each partition in memory. A key can lie in several, for
/// example after partitions were added. Its newest record then counts.
class LatestValues : public RangePrinter {
 public:
  using RangePrinter::RangePrinter;

  /// A record without a value removes its key. One without a key is ignored.
  client::Result<void> on_record(const client::ConsumedRecord& record) override;
  client::Result<uint64_t> processed(uint64_t given, bool /*is_last*/) override { return given; }
  /// In the order of the keys, at most `limit`. It frees each record that it has printed.
  void print(uint64_t limit);

 private:
  struct Latest {
    std::string value;  ///< empty in a tombstone
    int64_t offset = 0;
    int64_t timestamp_ms = 0;
    std::optional<int64_t> append_time_ms;
    std::unique_ptr<std::vector<client::Header>> headers;  ///< null if there are none
    bool is_tombstone = false;

    bool is_older_than(const Latest& other) const;
  };
  client::ConsumedRecord take_first();

  std::string topic_;
  uint64_t scattered_keys_ = 0;
  std::map<std::pair<std::string, int32_t>, Latest> records_;  ///< by key and partition
};

}  // namespace strandlog::tools

// LatestValues: a topic as a table, for `cat --latest`.
#pragma once

#include <map>

#include "tools/cli/records/range_printer.h"

namespace strandlog::tools {

/// Keeps the last record of each key of each partition in memory.
class LatestValues : public RangePrinter {
 public:
  using RangePrinter::RangePrinter;

  /// A record without a value removes its key. One without a key is ignored.
  client::Result<void> on_record(const client::ConsumedRecord& record) override {
    if (!record.key) return {};
    const std::pair key(*record.key, record.where.partition);
    if (record.value) {
      records_[key] = record;
    } else {
      records_.erase(key);
    }
    return {};
  }
  client::Result<uint64_t> processed(uint64_t given, bool /*is_last*/) override { return given; }

  /// In the order of the keys, at most `limit`.
  void print(uint64_t limit) {
    Invocation& invocation = this->invocation();
    RecordView& view = this->view();
    const bool is_table = !view.has_pattern() && invocation.format == OutputFormat::kTable;
    Table table({"KEY", "VALUE"});
    view.use_keys();
    uint64_t shown = 0;
    for (const auto& [key, record] : records_) {
      if (shown == limit) break;
      const auto decoded = view.select(invocation, record);
      if (!decoded) continue;
      if (is_table) {
        table.add({field_text(record.key, decoded->key), field_text(record.value, decoded->value)});
      } else {
        view.write(invocation, record, *decoded, shown == 0);
      }
      ++shown;
    }
    if (is_table) invocation.out->write(table.text());
    end_records(invocation, shown > 0);
  }

 private:
  std::map<std::pair<std::string, int32_t>, client::ConsumedRecord> records_;
};

}  // namespace strandlog::tools

#include "tools/cli/records/latest_values.h"

namespace strandlog::tools {

client::Result<void> LatestValues::on_record(const client::ConsumedRecord& record) {
  if (!record.key) return {};
  std::pair key(*record.key, record.where.partition);
  if (!record.value) {
    records_.erase(key);
    return {};
  }
  topic_ = record.where.topic;
  Latest& latest = records_[std::move(key)];
  latest = {*record.value, record.offset, record.timestamp_ms, record.append_time_ms, nullptr};
  if (!record.headers.empty())
    latest.headers = std::make_unique<std::vector<client::Header>>(record.headers);
  return {};
}

client::ConsumedRecord LatestValues::take_first() {
  const auto first = records_.extract(records_.begin());
  Latest& latest = first.mapped();
  return {{topic_, first.key().second},
          latest.offset,
          latest.timestamp_ms,
          std::move(first.key().first),
          std::move(latest.value),
          latest.headers ? std::move(*latest.headers) : std::vector<client::Header>(),
          latest.append_time_ms};
}

void LatestValues::print(uint64_t limit) {
  Invocation& invocation = this->invocation();
  RecordView& view = this->view();
  const bool is_table = !view.has_pattern() && invocation.format == OutputFormat::kTable;
  Table table({"KEY", "VALUE"});
  view.use_keys();
  uint64_t shown = 0;
  while (!records_.empty() && shown < limit) {
    const client::ConsumedRecord record = take_first();
    const auto decoded = view.select(invocation, record);
    if (!decoded) continue;
    if (is_table) {
      table.add({field_text(record.key, decoded->key), field_text(record.value, decoded->value)});
    } else {
      view.write(invocation, record, *decoded, shown == 0);
    }
    ++shown;
  }
  if (is_table) table.for_each_line([&](std::string_view line) { invocation.out->write(line); });
  end_records(invocation, shown > 0);
}

}  // namespace strandlog::tools

#include "tools/cli/records/latest_values.h"

namespace strandlog::tools {

client::Result<void> LatestValues::on_record(const client::ConsumedRecord& record) {
  if (!record.key) return {};
  std::pair key(*record.key, record.where.partition);
  topic_ = record.where.topic;
  Latest& latest = records_[std::move(key)];
  latest = {record.value.value_or(""), record.offset, record.timestamp_ms,
            record.append_time_ms,     nullptr,       !record.value};
  if (!record.headers.empty())
    latest.headers = std::make_unique<std::vector<client::Header>>(record.headers);
  return {};
}

// Compaction keeps only the producer's timestamp.
bool LatestValues::Latest::is_older_than(const Latest& other) const {
  if (append_time_ms && other.append_time_ms && *append_time_ms != *other.append_time_ms)
    return *append_time_ms < *other.append_time_ms;
  return timestamp_ms < other.timestamp_ms;
}

client::ConsumedRecord LatestValues::take_first() {
  auto first = records_.extract(records_.begin());
  const auto has_another = [&] {
    return !records_.empty() && records_.begin()->first.first == first.key().first;
  };
  scattered_keys_ += has_another() ? 1 : 0;
  while (has_another()) {
    auto other = records_.extract(records_.begin());
    if (first.mapped().is_older_than(other.mapped())) first = std::move(other);
  }
  Latest& latest = first.mapped();
  return {{topic_, first.key().second},
          latest.offset,
          latest.timestamp_ms,
          std::move(first.key().first),
          latest.is_tombstone ? std::nullopt : std::optional(std::move(latest.value)),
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
    if (!record.value) continue;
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
  if (scattered_keys_ > 0)
    print_warning(counted(scattered_keys_, "key") +
                  " had records in several partitions; the newest record of each counts");
}

}  // namespace strandlog::tools

// Line shape: what turns one line of input into one record.
#include "tools/cli/records/line_shape.h"

#include "base/printable.h"
#include "tools/cli/records/partitioners.h"
#include "tools/cli/records/record_json.h"

namespace strandlog::tools {

Result<client::Record> LineShape::record(std::string_view line) const {
  client::Record made = base;
  if (json) {
    ASSIGN(auto parsed, record_from_json(line));
    if (parsed.key) made.key = std::move(parsed.key);
    if (parsed.partition && !made.partition && !ignores_partition)
      made.partition = parsed.partition;
    made.value = std::move(parsed.value);
    made.timestamp_ms = parsed.timestamp_ms;
    for (auto& header : parsed.headers) made.headers.push_back(std::move(header));
    return made;
  }
  if (separator) {
    const auto at = line.find(*separator);
    if (at != std::string_view::npos) {
      made.key = std::string(line.substr(0, at));
      line.remove_prefix(at + separator->size());
    }
  }
  if (!(tombstone && line.empty())) made.value.emplace(line);
  return made;
}

Result<void> LineShape::check(const client::Record& record, uint32_t partitions) const {
  if (separator && needs_keys() && !record.key)
    return Error{Code::kInvalidArgument,
                 "has no separator \"" + printable(*separator) +
                     "\"; --allow-keyless sends such lines as values without a key"};
  if (!json || keeps_partition || base.partition || !record.partition || !record.key) return {};
  const int32_t by_key =
      partition_of_key(partitioner, *record.key, partitions).value_or(*record.partition);
  if (by_key == *record.partition) return {};
  return Error{Code::kInvalidArgument,
               "names partition " + std::to_string(*record.partition) +
                   ", but its key belongs in " + std::to_string(by_key) +
                   " of this topic, so the key's records could end up in two partitions; "
                   "--ignore-partition chooses by key, and --keep-partition obeys the line"};
}

}  // namespace strandlog::tools

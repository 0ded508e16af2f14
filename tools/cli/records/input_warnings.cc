#include "tools/cli/records/input_warnings.h"

#include "base/printable.h"
#include "base/text_file.h"
#include "tools/cli/frame/output.h"
#include "tools/cli/records/partitioners.h"

namespace strandlog::tools {

void InputWarnings::warn(Kind kind, uint64_t number, const std::string& text) {
  warned_.insert(kind);
  print_warning("line " + std::to_string(number) + " " + text);
}

void InputWarnings::check_bytes(uint64_t number, std::string_view line) {
  const std::string encoding(number == 1 ? marked_encoding(line) : "");
  if (!encoding.empty()) {
    warn(Kind::kEncoding, number,
         "begins with the byte-order mark of " + encoding +
             ", and its bytes are sent unchanged; --text removes the mark and sends UTF-8");
  }
  // A file with CR line ends is one long line.
  const bool has_return =
      line.ends_with('\r') || (number == 1 && line.find('\r') != std::string_view::npos);
  if (has_return && is_new(Kind::kCarriageReturn)) {
    warn(Kind::kCarriageReturn, number,
         "has a carriage return, which is sent as part of the value; --text treats it as a line "
         "end");
  }
}

void InputWarnings::check(uint64_t number, std::string_view line, const client::Record& record) {
  if (!is_decoded_) check_bytes(number, line);
  if (shape_.separator && is_new(Kind::kNoSeparator) &&
      line.find(*shape_.separator) == std::string_view::npos) {
    warn(Kind::kNoSeparator, number,
         "has no separator \"" + printable(*shape_.separator) +
             "\": it and any other such lines are sent whole, as values");
  }
  const bool names_partition = shape_.json && record.partition && !shape_.base.partition;
  if (!names_partition || !record.key || !is_new(Kind::kPartition)) return;
  const int32_t by_key =
      partition_of_key(shape_.partitioner, *record.key, partitions_).value_or(*record.partition);
  if (by_key == *record.partition) return;
  warn(Kind::kPartition, number,
       "names partition " + std::to_string(*record.partition) + ", but its key belongs in " +
           std::to_string(by_key) + " of this topic, so the key's records can end up in two " +
           "partitions; --ignore-partition chooses by key");
}

}  // namespace strandlog::tools

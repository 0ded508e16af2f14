// Line shape: what turns one line of input into one record.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "strandlog/producer.h"

namespace strandlog::tools {

struct LineShape {
  client::Record base;  ///< topic, and what all records share
  std::optional<std::string> separator;
  bool json = false;
  bool tombstone = false;
  bool ignores_partition = false;       ///< of a JSON line
  bool keeps_partition = false;         ///< of a JSON line, also if its key belongs elsewhere
  bool allows_keyless = false;          ///< lines without the separator
  std::string partitioner = "murmur2";  ///< see partition_of_key()

  /// What a line says wins over what all records share, except for the partition. Without the
  /// separator in it a line is a value alone. kInvalidArgument for JSON that is no record.
  Result<client::Record> record(std::string_view line) const;
  /// kInvalidArgument if a line's record would lose its key, or be stored apart from that key.
  Result<void> check(const client::Record& record, uint32_t partitions) const;
  bool needs_keys() const { return separator && !allows_keyless; }
};

}  // namespace strandlog::tools

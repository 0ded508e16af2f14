// The names of partitions and jobs on the command line.
#pragma once

#include "base/decimal.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {

/// "mail/0@7", or "mail/0@7-9" for three offsets.
inline std::string name_of(const client::JobRange& jobs) {
  const std::string first = name_of(jobs.where) + "@" + std::to_string(jobs.begin);
  return jobs.end == jobs.begin + 1 ? first : first + "-" + std::to_string(jobs.end - 1);
}

/// Reads what name_of() writes.
inline Result<client::JobRange> parse_job_range(std::string_view text) {
  const size_t slash = text.find('/'), at = text.find('@', slash), dash = text.find('-', at);
  if (at != std::string_view::npos) {
    const auto partition = parse_decimal<int32_t>(text.substr(slash + 1, at - slash - 1));
    const auto first = parse_decimal<int64_t>(text.substr(at + 1, dash - at - 1));
    const auto last =
        dash == std::string_view::npos ? first : parse_decimal<int64_t>(text.substr(dash + 1));
    if (partition && first && last && *first <= *last && *last < INT64_MAX)
      return client::JobRange{{std::string(text.substr(0, slash)), *partition}, *first, *last + 1};
  }
  return Error{
      Code::kInvalidArgument,
      "\"" + std::string(text) +
          "\" is not a job: expected TOPIC/PARTITION@OFFSET, as in mail/0@7 or mail/0@7-9"};
}

}  // namespace strandlog::tools

// Positions: where in a partition a reader begins or ends, as users write it.
#include "tools/cli/frame/position.h"

#include <charconv>
#include <string>

#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {

Result<client::Bound> parse_position(std::string_view text, int64_t now_ms) {
  using Kind = client::Bound::Kind;
  if (text == "start" || text == "earliest") return client::Bound{Kind::kStart, 0};
  if (text == "end" || text == "latest") return client::Bound{Kind::kEnd, 0};
  if (text.starts_with('@')) {
    ASSIGN(const int64_t ms, parse_moment(text.substr(1), now_ms));
    return client::Bound{Kind::kTime, ms};
  }
  constexpr std::string_view kRecordTime = "record-time:";
  if (text.starts_with(kRecordTime)) {
    ASSIGN(const int64_t ms, parse_moment(text.substr(kRecordTime.size()), now_ms));
    return client::Bound::at_record_time(ms);
  }
  constexpr std::string_view kOfGroup = "group:";
  if (text.starts_with(kOfGroup) && text != kOfGroup)
    return client::Bound{Kind::kGroup, 0, std::string(text.substr(kOfGroup.size()))};
  client::Bound position{Kind::kOffset, 0};
  std::string_view digits = text;
  if (text.starts_with('+')) position.kind = Kind::kAfterStart;
  if (text.starts_with('-')) position.kind = Kind::kBeforeEnd;
  if (position.kind != Kind::kOffset) digits.remove_prefix(1);
  const auto end = digits.data() + digits.size();
  const auto parsed = std::from_chars(digits.data(), end, position.value);
  const bool whole = parsed.ec == std::errc{} && parsed.ptr == end && !digits.starts_with('-');
  if (whole) return position;
  return Error{Code::kInvalidArgument,
               "invalid position \"" + std::string(text) +
                   "\"; expected start, end, N, +N (after the start), -N "
                   "(before the end), @TIME, record-time:TIME or group:NAME"};
}

}  // namespace strandlog::tools

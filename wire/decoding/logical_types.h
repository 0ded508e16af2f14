// Decimals, dates and times as text. A value that is out of range has none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace strandlog::decoding {

using LogicalText = std::optional<std::string>;

/// `unscaled` is a big-endian two's complement of at most 128 bytes.
LogicalText decimal_text(std::string_view unscaled, int64_t scale);
/// From the year 1 to 9999.
LogicalText date_text(int64_t days_since_1970);
/// `per_second` is a power of ten, from 1,000 on.
LogicalText time_text(int64_t since_midnight, int64_t per_second);
LogicalText timestamp_text(int64_t since_1970, int64_t per_second, std::string_view zone);
LogicalText uuid_text(std::string_view bytes);

}  // namespace strandlog::decoding

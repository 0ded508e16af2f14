// The value of a record's not-before header.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace strandlog::broker {

/// Milliseconds since 1970, or 0 for an empty text or an earlier time. It reads milliseconds or
/// ten digits of seconds, each with an optional fraction, and ISO 8601 with a zone. Nothing for any
/// other text, for a time after the year 9999, or for a number other than 0 that lies before 2001.
///
/// Parked jobs are found again by this value, so the text of a future time must keep its meaning in
/// every release.
std::optional<int64_t> parse_not_before(std::string_view text);

}  // namespace strandlog::broker

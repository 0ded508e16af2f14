#include "wire/decoding/logical_types.h"

#include <chrono>
#include <cstdlib>
#include <vector>

namespace strandlog::decoding {
namespace {
constexpr int64_t kSecondsPerDay = 86'400;

std::string padded(int64_t number, size_t width) {
  std::string digits = std::to_string(number);
  return digits.insert(0, width - digits.size(), '0');
}

/// The digits of the absolute value of a two's complement.
std::string magnitude_of(std::string_view number, bool is_negative) {
  constexpr int64_t kLimbBase = 1'000'000'000'000'000;
  constexpr size_t kLimbDigits = 15;
  std::vector<int64_t> limbs = {0};  // the least significant first
  const auto multiply_add = [&](int64_t factor, int64_t carry) {
    for (int64_t& limb : limbs) {
      carry += limb * factor;
      limb = carry % kLimbBase;
      carry /= kLimbBase;
    }
    if (carry > 0) limbs.push_back(carry);
  };
  for (const char byte : number)
    multiply_add(256, static_cast<uint8_t>(is_negative ? ~byte : byte));
  if (is_negative) multiply_add(1, 1);
  std::string digits = std::to_string(limbs.back());
  for (size_t i = limbs.size() - 1; i > 0; --i) digits += padded(limbs[i - 1], kLimbDigits);
  return digits;
}

}  // namespace

LogicalText decimal_text(std::string_view unscaled, int64_t scale) {
  constexpr int64_t kMaxScale = 1000;
  if (unscaled.size() > 128 || scale < -kMaxScale || scale > kMaxScale) return std::nullopt;
  const bool is_negative = !unscaled.empty() && (unscaled.front() & 0x80) != 0;
  std::string text = magnitude_of(unscaled, is_negative);
  const auto places = static_cast<size_t>(std::abs(scale));
  if (scale > 0) {
    if (text.size() <= places) text.insert(0, places + 1 - text.size(), '0');
    text.insert(text.size() - places, 1, '.');
  } else if (text != "0") {
    text.append(places, '0');
  }
  return is_negative ? '-' + text : text;
}

LogicalText date_text(int64_t days_since_1970) {
  constexpr int64_t kFirstDay = -719'162, kLastDay = 2'932'896;
  if (days_since_1970 < kFirstDay || days_since_1970 > kLastDay) return std::nullopt;
  const std::chrono::year_month_day date{std::chrono::sys_days{std::chrono::days{days_since_1970}}};
  return padded(int{date.year()}, 4) + '-' + padded(unsigned{date.month()}, 2) + '-' +
         padded(unsigned{date.day()}, 2);
}

LogicalText time_text(int64_t since_midnight, int64_t per_second) {
  const int64_t seconds = since_midnight / per_second;
  if (since_midnight < 0 || seconds >= kSecondsPerDay) return std::nullopt;
  return padded(seconds / 3600, 2) + ':' + padded(seconds / 60 % 60, 2) + ':' +
         padded(seconds % 60, 2) + '.' +
         padded(since_midnight % per_second, std::to_string(per_second - 1).size());
}

LogicalText timestamp_text(int64_t since_1970, int64_t per_second, std::string_view zone) {
  const int64_t per_day = kSecondsPerDay * per_second, rest = since_1970 % per_day;
  const LogicalText date = date_text(since_1970 / per_day - (rest < 0 ? 1 : 0));
  if (!date) return std::nullopt;
  return *date + 'T' + *time_text(rest < 0 ? rest + per_day : rest, per_second) + std::string(zone);
}

LogicalText uuid_text(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  if (bytes.size() != 16) return std::nullopt;
  std::string text;
  for (size_t i = 0; i < bytes.size(); ++i) {
    if (i == 4 || i == 6 || i == 8 || i == 10) text += '-';
    const auto byte = static_cast<uint8_t>(bytes[i]);
    text += {kDigits[byte / 16], kDigits[byte % 16]};
  }
  return text;
}

}  // namespace strandlog::decoding

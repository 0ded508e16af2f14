// Option types: turns the text of one option into a number, and finds near misses of names.
#include "base/option_types.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <span>
#include <utility>

#include "base/decimal.h"
#include "base/printable.h"

namespace strandlog {
namespace {

using Unit = std::pair<std::string_view, int64_t>;

constexpr std::array<Unit, 6> kByteUnits = {{{"B", 1},
                                             {"", 1},
                                             {"KiB", 1 << 10},
                                             {"MiB", 1 << 20},
                                             {"GiB", 1 << 30},
                                             {"TiB", int64_t{1} << 40}}};
constexpr std::array<Unit, 5> kDurationUnits = {
    {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", 86400000}}};

/// k, kB, Ki and KiB, and so on, in any letter case.
std::optional<int64_t> bytes_in(std::string_view spelling) {
  const std::string unit = lowercase(spelling);
  if (unit.empty() || unit == "b" || unit == "byte" || unit == "bytes") return 1;
  const size_t power = std::string_view("kmgt").find(unit[0]);
  const std::string rest = unit.substr(1);
  const bool is_binary = rest == "i" || rest == "ib";
  if (power == std::string_view::npos || !(is_binary || rest.empty() || rest == "b")) return {};
  int64_t bytes = 1;
  for (size_t i = 0; i <= power; ++i) bytes *= is_binary ? 1024 : 1000;
  return bytes;
}

std::optional<int64_t> milliseconds_in(std::string_view spelling) {
  static const std::vector<std::pair<std::vector<std::string_view>, int64_t>> kSpellings = {
      {{"ms", "msec", "millis", "millisecond", "milliseconds"}, 1},
      {{"s", "sec", "secs", "second", "seconds"}, 1000},
      {{"m", "min", "mins", "minute", "minutes"}, 60'000},
      {{"h", "hr", "hrs", "hour", "hours"}, 3'600'000},
      {{"d", "day", "days"}, 86'400'000},
      {{"w", "week", "weeks"}, 604'800'000}};
  if (spelling == "M") return std::nullopt;  // often means months
  const std::string unit = lowercase(spelling);
  for (const auto& [names, factor] : kSpellings)
    if (std::find(names.begin(), names.end(), unit) != names.end()) return factor;
  return std::nullopt;
}

/// A number that is not negative, such as 15 or 1.5, and the letters after it.
struct Quantity {
  int64_t digits = 0;   ///< without the point
  int64_t divisor = 1;  ///< 10 to the number of digits after the point
  std::string_view unit;
};

/// Takes one off the front of `text`. Three digits after the point may be a thousands separator.
std::optional<Quantity> take_quantity(std::string_view& text) {
  const auto take_while = [&](std::string_view allowed) {
    const std::string_view taken = text.substr(0, text.find_first_not_of(allowed));
    text.remove_prefix(taken.size());
    return taken;
  };
  std::string digits(take_while("0123456789"));
  if (digits.empty()) return std::nullopt;
  Quantity quantity;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    const std::string_view fraction = take_while("0123456789");
    if (fraction.empty() || fraction.size() > 2) return std::nullopt;
    digits += fraction;
    quantity.divisor = fraction.size() == 1 ? 10 : 100;
  }
  const auto number = parse_decimal<int64_t>(digits);
  if (!number) return std::nullopt;
  quantity.digits = *number;
  take_while(" \t");
  quantity.unit = take_while("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");
  take_while(" \t\r");
  if (quantity.unit.empty() && quantity.divisor > 1) return std::nullopt;
  return quantity;
}

std::optional<int64_t> scaled(const Quantity& quantity, std::optional<int64_t> factor) {
  int64_t product = 0;
  if (!factor || __builtin_mul_overflow(quantity.digits, *factor, &product)) return std::nullopt;
  if (*factor == 1 && product % quantity.divisor != 0) return std::nullopt;
  return product / quantity.divisor;
}

std::optional<int64_t> parse_bool(std::string_view spelling) {
  const std::string text = lowercase(spelling);
  for (std::string_view word : {"true", "yes", "on", "1"})
    if (text == word) return 1;
  for (std::string_view word : {"false", "no", "off", "0"})
    if (text == word) return 0;
  return std::nullopt;
}

std::string joined(const std::vector<std::string>& parts, std::string_view separator) {
  std::string out;
  for (const auto& part : parts) {
    if (!out.empty()) out += separator;
    out += part;
  }
  return out;
}

std::optional<int64_t> number_of(const Option& option, std::string_view text) {
  switch (option.type) {
    case OptionType::kInteger:
      if (const auto number = parse_decimal<int64_t>(trimmed(text))) return number;
      if (option.takes_units_of == OptionType::kBytes) return parse_bytes(text);
      if (option.takes_units_of == OptionType::kDuration) return parse_duration_ms(text, "ms");
      return std::nullopt;
    case OptionType::kBytes:
      return parse_bytes(text);
    case OptionType::kDuration:
      return parse_duration_ms(text, option.unit.empty() ? "ms" : option.unit);
    case OptionType::kBool:
      return parse_bool(text);
    case OptionType::kChoice:
      if (std::find(option.choices.begin(), option.choices.end(), lowercase(text)) ==
          option.choices.end())
        return std::nullopt;
      return 0;
    case OptionType::kString:
    case OptionType::kList:
    case OptionType::kRepeated:
      return 0;
  }
  return std::nullopt;
}

// The units grow.
std::string in_largest(int64_t number, std::span<const Unit> units) {
  Unit best = units.front();
  for (const Unit& unit : units)
    if (number != 0 && number % unit.second == 0) best = unit;
  return std::to_string(number / best.second) + std::string(best.first);
}

std::string expected(const Option& option) {
  switch (option.type) {
    case OptionType::kInteger:
      if (option.takes_units_of == OptionType::kBytes) return "bytes, or a size such as 1GiB";
      if (option.takes_units_of == OptionType::kDuration)
        return "milliseconds, or a duration such as 7d";
      return "a whole number";
    case OptionType::kBytes:
      return "a size such as 1048576, 512KiB, 16MiB or 1GiB";
    case OptionType::kDuration:
      return "a duration such as 250ms, 5s, 10m, 2h or 7d";
    case OptionType::kBool:
      return "true or false";
    case OptionType::kChoice:
      return "one of " + joined(option.choices, ", ");
    case OptionType::kString:
    case OptionType::kList:
    case OptionType::kRepeated:
      return "text";
  }
  return "text";
}

}  // namespace

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r";
  const auto begin = text.find_first_not_of(kBlanks);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kBlanks) - begin + 1);
}

std::string lowercase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return lower;
}

std::optional<int64_t> parse_bytes(std::string_view text) {
  const auto quantity = take_quantity(text);
  if (!quantity || !text.empty()) return std::nullopt;
  return scaled(*quantity, bytes_in(quantity->unit));
}

std::optional<int64_t> parse_duration_ms(std::string_view text, std::string_view unit) {
  int64_t total = 0;
  for (bool is_first = true; is_first || !text.empty(); is_first = false) {
    const auto quantity = take_quantity(text);
    if (!quantity) return std::nullopt;
    const bool is_bare = quantity->unit.empty();
    if (is_bare && !(is_first && text.empty())) return std::nullopt;
    const auto part = scaled(*quantity, milliseconds_in(is_bare ? unit : quantity->unit));
    if (!part || __builtin_add_overflow(total, *part, &total)) return std::nullopt;
  }
  return total;
}

std::string option_text(OptionType type, int64_t number) {
  if (type == OptionType::kBytes) return in_largest(number, kByteUnits);
  if (type == OptionType::kDuration) return in_largest(number, kDurationUnits);
  return std::to_string(number);
}

Result<int64_t> parse_option_text(const Option& option, std::string_view text) {
  const auto number = number_of(option, text);
  if (!number) {
    std::string message =
        option.name + " is \"" + printable(text) + "\", expected " + expected(option);
    if (option.type == OptionType::kChoice) message += did_you_mean(text, option.choices);
    return Error{Code::kInvalidArgument, std::move(message)};
  }
  const bool ranged = option.type == OptionType::kInteger || option.type == OptionType::kBytes ||
                      option.type == OptionType::kDuration;
  if (ranged && (*number < option.min || *number > option.max)) {
    const bool at_most = *number > option.max;
    std::string message = option.name + " is " + std::string(text) +
                          (at_most ? ", at most " : ", at least ") +
                          option_text(option.type, at_most ? option.max : option.min);
    return Error{Code::kInvalidArgument, message + " is allowed"};
  }
  return *number;
}

std::optional<std::string> nearest_name(std::string_view name,
                                        const std::vector<std::string>& candidates) {
  // Long input cannot be near anything we know; the bound keeps the work small.
  if (name.size() > 128) return std::nullopt;
  size_t best = std::clamp<size_t>(name.size() / 2, 1, 3) + 1;
  std::optional<std::string> found;
  for (const auto& candidate : candidates) {
    std::vector<size_t> row(candidate.size() + 1);
    std::iota(row.begin(), row.end(), size_t{0});
    for (size_t i = 1; i <= name.size(); ++i) {
      size_t diagonal = std::exchange(row[0], i);
      for (size_t j = 1; j <= candidate.size(); ++j) {
        const size_t replaced = diagonal + (name[i - 1] == candidate[j - 1] ? 0 : 1);
        diagonal = std::exchange(row[j], std::min({row[j] + 1, row[j - 1] + 1, replaced}));
      }
    }
    if (row.back() < best) {
      best = row.back();
      found = candidate;
    }
  }
  return found;
}

std::string did_you_mean(std::string_view name, const std::vector<std::string>& candidates) {
  const auto nearest = nearest_name(name, candidates);
  return nearest ? "; did you mean \"" + *nearest + "\"?" : "";
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const size_t comma = std::min(text.find(','), text.size());
    if (const auto part = trimmed(text.substr(0, comma)); !part.empty()) parts.emplace_back(part);
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return parts;
}

std::string uppercase(std::string_view text) {
  std::string out(text);
  for (char& letter : out) {
    if (letter >= 'a' && letter <= 'z') letter = static_cast<char>(letter - 'a' + 'A');
  }
  return out;
}

}  // namespace strandlog

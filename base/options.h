// Options: one table of settings that drives flags, environment, INI file, help and reference.
#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace strandlog {

enum class OptionType {
  kString,
  kInteger,   ///< decimal, may be negative
  kBytes,     ///< N with KiB to TiB (powers of 1024), kB to TB (powers of 1000) or no unit
  kDuration,  ///< such as 250ms, 1.5s, 1h30m, 7d; a bare number counts in Option::unit
  kBool,      ///< true/false, yes/no, on/off, 1/0; as a flag alone it means true
  kList,      ///< parts between commas; giving it again appends
  kRepeated,  ///< each time it is given adds one value, commas and all
  kChoice     ///< one of Option::choices
};

/// One setting. `name` is the INI key and, after "--", the flag.
struct Option {
  std::string name = {};
  char flag = 0;  ///< one-letter flag, 0 for none
  OptionType type = OptionType::kString;
  std::string unit = {};  ///< shown as the placeholder; a duration's unit (default "ms")
  std::optional<std::string> fallback = {};  ///< the default, as text; none: unset unless given
  int64_t min = std::numeric_limits<int64_t>::min();  ///< of numbers; durations in ms
  int64_t max = std::numeric_limits<int64_t>::max();
  std::vector<std::string> choices = {};
  std::string help = {};
  std::string env = {};  ///< environment variable; empty: none (see with_environment)
  bool hidden = false;   ///< works, but is not in help or the reference
  /// kBytes or kDuration: an integer of bytes or milliseconds that may be written with a unit.
  OptionType takes_units_of = OptionType::kInteger;
  /// Refuses a text that is valid for the type. Null: there is no such text.
  Result<void> (*check)(const std::string& name, const std::string& text) = nullptr;
};

/// Ordered as it shall be shown. Names and letters must be unique.
using OptionTable = std::vector<Option>;

/// Gives every option without one its variable: "data.dir" becomes STRANDLOG_DATA_DIR.
OptionTable with_environment(OptionTable table);

/// Where a value came from, weakest first.
enum class Origin { kDefault, kFile, kEnvironment, kFlag };

struct OptionValue {
  std::vector<std::string> texts = {};  ///< as given; one, or any number for lists
  int64_t number = 0;                   ///< integers, bytes, milliseconds, 0/1
  Origin origin = Origin::kDefault;
  std::string where = {};  ///< "default", "broker.conf:3", "STRANDLOG_DATA_DIR", "--data.dir"
  /// Of an unquoted value in a file, up to " #": what version 0.1.0 took for the value.
  std::string unparsed = {};
};

/// The outcome of parsing. Asking for a name that is not in the table is a bug (CHECK), as is
/// asking for a value that is unset: ask has() unless the option has a default.
class OptionValues {
 public:
  bool has(std::string_view name) const;
  const std::string& text(std::string_view name) const;
  int64_t integer(std::string_view name) const;
  uint64_t bytes(std::string_view name) const;
  std::chrono::milliseconds duration(std::string_view name) const;
  bool flag(std::string_view name) const;
  /// Empty when unset.
  const std::vector<std::string>& list(std::string_view name) const;
  Origin origin(std::string_view name) const;
  const OptionValue* find(std::string_view name) const;  ///< nullptr: unset
  /// The arguments that are neither flags nor their values.
  const std::vector<std::string>& positionals() const { return positionals_; }
  /// About values that are valid, but often written by mistake.
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  friend class OptionParser;
  const OptionValue& get(std::string_view name) const;

  std::map<std::string, std::optional<OptionValue>, std::less<>> values_;
  std::vector<std::string> positionals_;
  std::vector<std::string> warnings_;
};

/// What parse_options() reads, strongest first: arguments, environment, file, defaults.
struct OptionSources {
  std::vector<std::string> arguments = {};  ///< without the program's name
  std::map<std::string, std::string> environment = {};
  std::string file_name = {};  ///< for messages only
  std::string file_text = {};  ///< INI; empty: no file
};

/// kInvalidArgument for an unknown flag or key (with the nearest known name, and the line in a
/// file), a missing or misshapen value, a value out of range, or a key given twice. Names are never
/// abbreviated. A list given by a stronger source replaces the weaker one's whole.
/// INI: `key = value` with the dotted name in any letter case, or `[section]` and the rest of the
/// name. # or ; begins a comment at the start of a line or after a blank; in a list only # does. A
/// value between quotes is taken as it stands there. Between double quotes, the escapes
/// \n, \r, \t, \" and \\ have their usual meanings.
Result<OptionValues> parse_options(const OptionTable& table, const OptionSources& sources);

/// The process's variables whose names begin with STRANDLOG_.
std::map<std::string, std::string> strandlog_environment();

/// The words of `arguments` before the first option that is not in `table`, skipping the options
/// that are, at most `max_words`: how a command's name is found among global options. Returns their
/// positions in `arguments`.
std::vector<size_t> leading_words(const OptionTable& table,
                                  const std::vector<std::string>& arguments, size_t max_words);

}  // namespace strandlog

// The one logger: events with key=value pairs, to stderr.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace strandlog {

enum class LogLevel { kDebug, kInfo, kWarn, kError };  ///< kError: a human must act

struct LogField {
  std::string_view key;
  std::string value;
};
inline LogField kv(std::string_view key, std::string_view value) {
  return {key, std::string(value)};
}
inline LogField kv(std::string_view key, const std::string& value) { return {key, value}; }
inline LogField kv(std::string_view key, const char* value) { return {key, value}; }
template <class Number>
requires std::is_arithmetic_v<Number> LogField kv(std::string_view key, Number value) {
  return {key, std::to_string(value)};
}
template <class Tag>
LogField kv(std::string_view key, Id<Tag> id) {
  return {key, std::to_string(id.value)};
}
template <class Tag>
LogField kv(std::string_view key, const UuidOf<Tag>& id) {
  return {key, id.text()};
}

/// Takes the log of one client or embedded broker, in place of the process's.
struct LogSink {
  LogLevel level = LogLevel::kInfo;
  /// Gets "event key=value …". If it is empty, the lines go to stderr.
  std::function<void(LogLevel, std::string)> write = {};
  std::vector<LogField> fields = {};  ///< added to each line
};

/// While it lives, this thread logs to `sink`, if that is not null. So does each
/// background_thread() that it starts.
class LogScope {
 public:
  explicit LogScope(std::shared_ptr<const LogSink> sink);
  ~LogScope();
  LogScope(const LogScope&) = delete;
  LogScope& operator=(const LogScope&) = delete;

  static std::shared_ptr<const LogSink> current();

 private:
  std::shared_ptr<const LogSink> sink_;
  const std::shared_ptr<const LogSink>* outer_;
};

/// Lines below this level cost one comparison. Any thread.
void set_log_level(LogLevel level);
LogLevel log_level();
/// From now on each line is a JSON object with "time", "level", "message" and the event's fields.
void set_log_json(bool is_json);
bool is_log_json();
/// What the lines' time is read from, in microseconds since 1970, at least a second of them; an
/// empty one is the system's clock, as at the start. No other thread may log meanwhile.
void set_log_clock(std::function<int64_t()> clock);
/// From now on a thread writes the lines, and logging never blocks. Up to 4 MiB of lines wait for
/// stderr; more are dropped and counted.
void log_in_background();
/// Writes `text` as it is, in order with the log's lines.
void write_to_log(std::string_view text);
/// Waits up to a second for lines that are not written yet. Call it before the process ends.
void flush_log();
uint64_t dropped_log_lines();
/// Prints "time level event key=value …". Any thread.
void log_event(LogLevel level, std::string_view event, const std::vector<LogField>& fields);

}  // namespace strandlog

/// LOG(kInfo, "became leader", kv("group", id), kv("term", term));
#define LOG(level, ...)                                                 \
  do {                                                                  \
    if (::strandlog::LogLevel::level >= ::strandlog::log_level())       \
      ::strandlog::log_call(::strandlog::LogLevel::level, __VA_ARGS__); \
  } while (false)

namespace strandlog {
template <class... Fields>
void log_call(LogLevel level, std::string_view event, Fields&&... fields) {
  log_event(level, event, {std::forward<Fields>(fields)...});
}
}  // namespace strandlog

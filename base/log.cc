#include "base/log.h"

#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <mutex>

#include "base/log_writer.h"
#include "base/option_print.h"
#include "base/printable.h"

namespace strandlog {
namespace {
// The threshold is the one process-wide value: a logger that had to be handed to every class would
// be a parameter of all of them.
std::atomic<LogLevel> threshold{LogLevel::kInfo};
std::atomic<bool> writes_json{false};

thread_local const std::shared_ptr<const LogSink>* thread_sink = nullptr;

std::function<int64_t()>& log_clock() {
  static std::function<int64_t()> clock;
  return clock;
}

// Never destroyed: threads may log while the process exits.
std::atomic<LogWriter*> background_writer{nullptr};

class StderrSink : public spdlog::sinks::base_sink<std::mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    write_to_log({line.data(), line.size()});
  }
  void flush_() override {}
};

spdlog::logger& logger() {
  static spdlog::logger* const instance = [] {
    auto* made = new spdlog::logger("strandlog", std::make_shared<StderrSink>());
    made->set_pattern("%Y-%m-%dT%H:%M:%S.%eZ %^%l%$ %v", spdlog::pattern_time_type::utc);
    made->set_level(spdlog::level::trace);
    return made;
  }();
  return *instance;
}

spdlog::level::level_enum spd(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarn:
      return spdlog::level::warn;
    case LogLevel::kError:
      return spdlog::level::err;
  }
  return spdlog::level::err;
}

// Values with spaces or quotes are quoted, control characters escaped: one event stays one line.
void append_value(std::string& line, std::string_view value) {
  static constexpr char kHex[] = "0123456789abcdef";
  bool quote = value.empty() || value.find_first_of(" \"=") != std::string_view::npos;
  if (quote) line.push_back('"');
  // C1 controls and bytes that are not UTF-8 are escaped, too; the rest is left to the loop.
  const bool is_clean = printable(value, "\n\r\t") == value;
  for (char c : value) {
    auto u = static_cast<unsigned char>(c);
    if (u < 0x20 || u == 0x7f || (u > 0x7f && !is_clean)) {
      line += "\\x";
      line.push_back(kHex[u >> 4]);
      line.push_back(kHex[u & 15]);
    } else {
      if (c == '"' || c == '\\') line.push_back('\\');
      line.push_back(c);
    }
  }
  if (quote) line.push_back('"');
}

void append_fields(std::string& line, const std::vector<LogField>& fields) {
  for (const LogField& field : fields) {
    line.push_back(' ');
    line += field.key;
    line.push_back('=');
    append_value(line, field.value);
  }
}

void write_json(LogLevel level, std::string_view event, const std::vector<LogField>& fields) {
  constexpr std::array kLevels = {"debug", "info", "warn", "error"};
  const auto quoted = [](std::string_view text) { return json_quoted(printable(text, "\n\r\t")); };
  const auto now =
      std::chrono::floor<std::chrono::milliseconds>(spdlog::log_clock::now().time_since_epoch());
  const std::time_t seconds = now.count() / 1000;
  std::tm parts{};
  std::array<char, 32> time{};
  std::strftime(time.data(), time.size(), "%FT%T", gmtime_r(&seconds, &parts));
  std::string line =
      fmt::format(R"({{"time":"{}.{:03}Z","level":"{}","message":{})", time.data(),
                  now.count() % 1000, kLevels.at(static_cast<size_t>(level)), quoted(event));
  for (const LogField& field : fields) {
    const bool is_taken = field.key == "time" || field.key == "level" || field.key == "message";
    line += fmt::format(R"(,"{}{}":{})", field.key, is_taken ? "_value" : "", quoted(field.value));
  }
  write_to_log(line + "}\n");
}
}  // namespace

LogScope::LogScope(std::shared_ptr<const LogSink> sink)
    : sink_(std::move(sink)), outer_(thread_sink) {
  if (sink_) thread_sink = &sink_;
}
LogScope::~LogScope() { thread_sink = outer_; }
std::shared_ptr<const LogSink> LogScope::current() { return thread_sink ? *thread_sink : nullptr; }

void set_log_level(LogLevel level) { threshold.store(level, std::memory_order_relaxed); }
void set_log_json(bool is_json) { writes_json = is_json; }
bool is_log_json() { return writes_json; }
void set_log_clock(std::function<int64_t()> clock) { log_clock() = std::move(clock); }
LogLevel log_level() {
  return thread_sink ? (*thread_sink)->level : threshold.load(std::memory_order_relaxed);
}

void log_in_background() {
  constexpr size_t kQueuedBytes = 4u << 20;
  if (background_writer == nullptr) background_writer = new LogWriter(fileno(stderr), kQueuedBytes);
}

void write_to_log(std::string_view text) {
  if (LogWriter* writer = background_writer) return writer->write(text);
  std::fwrite(text.data(), 1, text.size(), stderr);
  std::fflush(stderr);
}

void flush_log() {
  if (LogWriter* writer = background_writer) (void)writer->flush(std::chrono::seconds(1));
}

uint64_t dropped_log_lines() {
  const LogWriter* writer = background_writer;
  return writer == nullptr ? 0 : writer->dropped_lines();
}

void log_event(LogLevel level, std::string_view event, const std::vector<LogField>& fields) {
  if (writes_json) return write_json(level, event, fields);
  std::string line(event);
  append_fields(line, fields);
  if (const LogSink* sink = thread_sink ? thread_sink->get() : nullptr) {
    if (level < sink->level) return;
    append_fields(line, sink->fields);
    if (sink->write) return sink->write(level, std::move(line));
  }
  if (const auto& clock = log_clock()) {
    const spdlog::log_clock::time_point when{std::chrono::microseconds(clock())};
    logger().log(when, {}, spd(level), line);
  } else {
    logger().log(spd(level), "{}", line);
  }
}

}  // namespace strandlog

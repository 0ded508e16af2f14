// Output: data to stdout, as a table, JSON, JSON lines or bare names.
#pragma once

#include <chrono>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "base/printable.h"
#include "base/quantity_text.h"
#include "base/result.h"

namespace strandlog::tools {

using Json = nlohmann::ordered_json;

enum class OutputFormat { kTable, kJson, kJsonl, kNames };

/// Gathers output and hands it to a descriptor in large writes. One thread.
class Out {
 public:
  explicit Out(int descriptor, size_t limit = 1 << 20) : descriptor_(descriptor), limit_(limit) {}
  /// Writes out when `limit` is reached; after a failure everything is dropped. After Ctrl-C, a
  /// pipe's reader gets `text` and `ending` whole or not at all.
  void write(std::string_view text, std::string_view ending = {});
  void flush();
  /// Nothing more needs to be made: the reader is gone (`| head`, no failure) or a write failed.
  bool stopped() const { return closed_ || !state_.ok(); }
  /// Finds out whether the reader of a pipe is gone without writing to it.
  void look();
  /// Flushes, and waits until the reader of a pipe or socket has taken everything. False if it is
  /// gone before that, has read nothing for `timeout`, or Ctrl-C was pressed. True for a file.
  bool wait_until_read(std::chrono::milliseconds timeout);
  /// A pipe or a socket, whose reader may leave without using what it has taken.
  bool has_reader() const;
  /// kIo when a write failed for another reason.
  const Result<void>& state() const { return state_; }

 private:
  void finish_piece(size_t written);

  int descriptor_;
  size_t limit_;
  std::string buffer_;
  std::vector<size_t> piece_ends_;  ///< in buffer_, of each write()
  bool closed_ = false;
  bool has_dropped_ = false;  ///< some output never reached the descriptor
  Result<void> state_;
};

/// For a command that stops because Out::wait_until_read() timed out.
Error unread_output(std::chrono::milliseconds timeout);

/// Columns padded to their widest cell; numbers are the caller's to format. Control characters are
/// shown as printable() does.
class Table {
 public:
  explicit Table(std::vector<std::string> head) { rows_.push_back(std::move(head)); }
  void add(std::vector<std::string> row);
  std::string text() const;
  /// Each line ends with a line feed.
  void for_each_line(const std::function<void(std::string_view)>& take) const;

 private:
  std::vector<std::vector<std::string>> rows_;
};

/// One answer in every form a user may ask for.
struct Report {
  Json document;           ///< an array prints one element a line as jsonl
  std::string table = {};  ///< lines, each ended
  std::vector<std::string> names = {};
};
void print_report(Out& out, OutputFormat format, const Report& report);

/// Control characters are escaped and further lines indented, so that no user's text can pass for
/// another message.
std::string stderr_text(std::string_view text);
/// `warning: text` to stderr.
void print_warning(std::string_view text);
/// `error[code]: prefix text` to stderr, as stderr_text().
void print_error(const Error& error, const std::string& prefix = {});

/// On one line; bytes that are not UTF-8 are replaced.
std::string json_line(const Json& document);

}  // namespace strandlog::tools

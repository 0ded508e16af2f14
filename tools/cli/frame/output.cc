// Output: data to stdout, as a table, JSON, JSON lines or bare names.
#include "tools/cli/frame/output.h"

#include <fcntl.h>
#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <thread>
#include <utility>

#include "base/printable.h"
#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {

void Out::write(std::string_view text, std::string_view ending) {
  has_dropped_ |= stopped() && !(text.empty() && ending.empty());
  if (stopped()) return;
  piece_ends_.push_back(buffer_.append(text).append(ending).size());
  if (buffer_.size() >= limit_) flush();
}

void Out::flush() {
  std::string_view left(buffer_);
  while (!left.empty() && !closed_ && state_.ok()) {
    const ssize_t written = ::write(descriptor_, left.data(), left.size());
    if (written >= 0) {
      left.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EPIPE) {
      closed_ = true;
    } else if (errno == EINTR && interrupted()) {
      closed_ = true;  // a reader that does not read must not hold up the end
      finish_piece(buffer_.size() - left.size());
    } else if (errno != EINTR) {
      state_ = Error{Code::kIo, std::string("writing the output failed: ") + std::strerror(errno)};
    }
  }
  has_dropped_ |= !left.empty();
  buffer_.clear();
  piece_ends_.clear();
}

// The pipe is full, so it grows by the rest. If it cannot, the next signal of OnInterrupt ends the
// write.
void Out::finish_piece(size_t written) {
  if (written == 0) return;
  const size_t rest = *std::ranges::lower_bound(piece_ends_, written) - written;
  ::fcntl(descriptor_, F_SETPIPE_SZ, ::fcntl(descriptor_, F_GETPIPE_SZ) + static_cast<int>(rest));
  (void)!::write(descriptor_, buffer_.data() + written, rest);
}

void Out::look() {
  pollfd reader{descriptor_, 0, 0};
  if (::poll(&reader, 1, 0) > 0 && (reader.revents & POLLERR) != 0) closed_ = true;
}

bool Out::wait_until_read(std::chrono::milliseconds timeout) {
  flush();
  if (has_dropped_) return false;
  struct stat info {};
  if (::fstat(descriptor_, &info) != 0) return true;
  const bool is_socket = S_ISSOCK(info.st_mode);
  if (!is_socket && !S_ISFIFO(info.st_mode)) return true;
  auto deadline = std::chrono::steady_clock::now() + timeout;
  std::chrono::microseconds pause{20};
  for (int before = 0;;) {
    const bool was_gone = closed_;  // then nobody reads between that look and this count
    int unread = 0;
    if (::ioctl(descriptor_, is_socket ? SIOCOUTQ : FIONREAD, &unread) != 0) return true;
    look();
    // A socket that is closed with unread data discards it, and reports an error.
    if (unread == 0) return !(is_socket && closed_);
    const auto now = std::chrono::steady_clock::now();
    if (std::exchange(before, unread) != unread) deadline = now + timeout;
    // After Ctrl-C, a reader that is still there gets a moment to take the rest.
    if (interrupted()) deadline = std::min(deadline, now + std::chrono::milliseconds{200});
    if (was_gone || now >= deadline) return false;
    std::this_thread::sleep_for(pause);
    pause = std::min(2 * pause, std::chrono::microseconds{10'000});
  }
}

bool Out::has_reader() const {
  struct stat info {};
  return ::fstat(descriptor_, &info) == 0 && (S_ISSOCK(info.st_mode) || S_ISFIFO(info.st_mode));
}

Error unread_output(std::chrono::milliseconds timeout) {
  return {Code::kTimeout, "nothing read the output for " + std::to_string(timeout.count() / 1000) +
                              " s: its last records are not committed and will be delivered "
                              "again\n  for a slow reader, raise --wait-timeout"};
}

std::string stderr_text(std::string_view text) {
  std::string lines = printable(text, "\n");
  while (lines.ends_with('\n')) lines.pop_back();
  for (size_t at = lines.find('\n'); at != std::string::npos; at = lines.find('\n', at + 1)) {
    if (lines[at + 1] != ' ') lines.insert(at + 1, "  ");
  }
  return lines;
}

void print_warning(std::string_view text) {
  std::fprintf(stderr, "warning: %s\n", stderr_text(text).c_str());
}

void print_error(const Error& error, const std::string& prefix) {
  std::fprintf(stderr, "error[%s]: %s%s\n", std::string(code_name(error.code)).c_str(),
               prefix.c_str(), stderr_text(error.text).c_str());
}

void Table::add(std::vector<std::string> row) {
  for (auto& cell : row) cell = printable(cell);
  rows_.push_back(std::move(row));
}

std::string Table::text() const {
  std::string out;
  for_each_line([&](std::string_view line) { out += line; });
  return out;
}

void Table::for_each_line(const std::function<void(std::string_view)>& take) const {
  const auto characters = [](const std::string& cell) {
    return static_cast<size_t>(
        std::ranges::count_if(cell, [](char byte) { return (byte & 0xc0) != 0x80; }));
  };
  std::vector<size_t> widths;
  for (const auto& row : rows_) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], characters(row[i]));
  }
  for (const auto& row : rows_) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      line += row[i];
      if (i + 1 < row.size()) line += std::string(widths[i] - characters(row[i]) + 2, ' ');
    }
    take(line += '\n');
  }
}

std::string json_line(const Json& document) {
  std::string line = document.dump(-1, ' ', false, Json::error_handler_t::replace);
  // JSON allows DEL and the C1 controls unescaped, but a terminal would obey them.
  if (printable(line) != line) line = document.dump(-1, ' ', true, Json::error_handler_t::replace);
  return line + "\n";
}

void print_report(Out& out, OutputFormat format, const Report& report) {
  switch (format) {
    case OutputFormat::kTable:
      out.write(printable(report.table, "\n\t"));
      break;
    case OutputFormat::kJson:
      out.write(json_line(report.document));
      break;
    case OutputFormat::kJsonl:
      if (!report.document.is_array()) {
        out.write(json_line(report.document));
        break;
      }
      for (const auto& element : report.document) out.write(json_line(element));
      break;
    case OutputFormat::kNames:
      for (const auto& name : report.names) out.write(printable(name) + "\n");
      break;
  }
}

}  // namespace strandlog::tools

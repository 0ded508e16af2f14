// Small files of a data directory: read and replaced whole, with plain system calls that block.
#pragma once

#include <unistd.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace strandlog::store {

/// Closes what it holds.
class Fd {
 public:
  explicit Fd(int fd) : fd_(fd) {}
  ~Fd() {
    if (fd_ >= 0) ::close(fd_);
  }
  Fd(const Fd&) = delete;
  Fd& operator=(const Fd&) = delete;
  int get() const { return fd_; }
  int release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

/// What errno says of it: kDiskFull or kIo.
Error failed(const std::string& what);
/// kDenied unless only this user and its group have access: a stranger's file there could be read
/// as a log.
Result<void> check_owner(const std::string& path, bool directory);
/// In order.
Result<std::vector<std::string>> names_in(const std::string& path);
/// Its first 4096 bytes; none: absent.
Result<std::optional<std::string>> read_small(const std::string& path);
Result<void> write_text(int fd, const std::string& path, std::string_view text);
/// The whole new file or the whole old one, whenever the power goes.
Result<void> replace_file(const std::string& directory, const std::string& name,
                          std::string_view text);
Result<void> sync_directory(const std::string& path);

}  // namespace strandlog::store

#include "base/security/private_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>

namespace strandlog::security {
namespace {

bool fill_private_file(int file, const std::string& path, const std::string& text) {
  struct stat before {};
  if (::stat(path.c_str(), &before) == 0 && ::fchown(file, before.st_uid, before.st_gid) == 0)
    ::fchmod(file, before.st_mode & 0777);
  errno = ENOSPC;  // a short write sets none
  return ::write(file, text.data(), text.size()) == std::ssize(text) && ::fsync(file) == 0;
}

}  // namespace

Result<void> write_private_file(const std::string& path, const std::string& text) {
  std::string next = path + ".XXXXXX";
  const int file = ::mkostemp(next.data(), O_CLOEXEC);
  if (file < 0) return Error{Code::kIo, "cannot write " + path + ": " + std::strerror(errno)};
  const bool is_written =
      fill_private_file(file, path, text) && std::rename(next.c_str(), path.c_str()) == 0;
  const int reason = errno;
  ::close(file);
  if (!is_written) {
    ::unlink(next.c_str());
    return Error{Code::kIo, "cannot write " + path + ": " + std::strerror(reason)};
  }
  const auto parent = std::filesystem::path(path).parent_path() / ".";
  if (const int directory = ::open(parent.c_str(), O_RDONLY | O_CLOEXEC); directory >= 0) {
    ::fsync(directory);
    ::close(directory);
  }
  return {};
}

}  // namespace strandlog::security

// Opening, reading, writing, renaming; see small_files.h.
#include "store/directory/small_files.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

namespace strandlog::store {
namespace {

namespace fs = std::filesystem;

constexpr size_t kSmallFile = 4096;

std::string mode_text(mode_t mode) {
  std::string text = "0000";
  for (size_t i = 0; i < 3; ++i) text[3 - i] = static_cast<char>('0' + (mode >> (3 * i) & 7));
  return text;
}

}  // namespace

Error failed(const std::string& what) {
  int number = errno;
  Code code = number == ENOSPC || number == EDQUOT ? Code::kDiskFull : Code::kIo;
  return {code, what + ": " + std::generic_category().message(number) + " (errno " +
                    std::to_string(number) + ")"};
}

Result<void> check_owner(const std::string& path, bool directory) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return failed("stat " + path);
  if (directory != S_ISDIR(info.st_mode) || (!directory && !S_ISREG(info.st_mode))) {
    return Error{Code::kDenied, path + " is not a " + (directory ? "directory" : "regular file")};
  }
  // A volume's mount point as Kubernetes prepares it for fsGroup. The files in it are ours.
  const bool is_shared_volume = directory && info.st_uid == 0 && ::geteuid() != 0 &&
                                (info.st_gid == ::getegid() || ::group_member(info.st_gid) != 0) &&
                                (info.st_mode & 072) == 070;
  if (is_shared_volume) return {};
  if (info.st_uid != ::geteuid()) {
    return Error{Code::kDenied, path + " belongs to user " + std::to_string(info.st_uid) +
                                    ", this process runs as user " + std::to_string(::geteuid()) +
                                    ": run as that user, or chown the directory"};
  }
  if ((info.st_mode & 007) != 0) {
    return Error{Code::kDenied, path + " has mode " + mode_text(info.st_mode) +
                                    " and is open to others: chmod " +
                                    (directory ? "700 " : "600 ") + path};
  }
  return {};
}

Result<std::optional<std::string>> read_small(const std::string& path) {
  Fd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (fd.get() < 0 && errno == ENOENT) return std::optional<std::string>{};
  if (fd.get() < 0) return failed("open " + path);
  std::string text(kSmallFile, '\0');
  size_t size = 0;
  while (size < text.size()) {
    ssize_t got = ::read(fd.get(), text.data() + size, text.size() - size);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return failed("read " + path);
    if (got == 0) break;
    size += static_cast<size_t>(got);
  }
  text.resize(size);
  return std::optional<std::string>(std::move(text));
}

Result<void> sync_directory(const std::string& path) {
  Fd fd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (fd.get() < 0) return failed("open " + path);
  if (::fsync(fd.get()) != 0) return failed("fsync " + path);
  return {};
}

Result<void> write_text(int fd, const std::string& path, std::string_view text) {
  while (!text.empty()) {
    ssize_t put = ::write(fd, text.data(), text.size());
    if (put < 0 && errno == EINTR) continue;
    if (put < 0) return failed("write " + path);
    text.remove_prefix(static_cast<size_t>(put));
  }
  return {};
}

Result<void> replace_file(const std::string& directory, const std::string& name,
                          std::string_view text) {
  std::string path = directory + "/" + name, fresh = path + ".new";
  {
    Fd fd(::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (fd.get() < 0) return failed("create " + fresh);
    TRY(write_text(fd.get(), fresh, text));
    if (::fsync(fd.get()) != 0) return failed("fsync " + fresh);
  }
  if (::rename(fresh.c_str(), path.c_str()) != 0) return failed("rename " + fresh);
  return sync_directory(directory);
}

Result<std::vector<std::string>> names_in(const std::string& path) {
  std::error_code error;
  std::vector<std::string> names;
  for (fs::directory_iterator it(path, error), end; !error && it != end; it.increment(error)) {
    names.push_back(it->path().filename());
  }
  if (error) return Error{Code::kIo, "list " + path + ": " + error.message()};
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace strandlog::store

#include "store/bucket/directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <system_error>

namespace strandlog::store {
namespace {

constexpr std::string_view kFileScheme = "file://";
constexpr const char* kUnfinishedPrefix = ".upload-";
constexpr time_t kAbandonedAfterSeconds = 86'400;

struct OpenFile {
  explicit OpenFile(int opened) : fd(opened) {}
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;
  ~OpenFile() {
    if (fd >= 0) close(fd);
  }
  const int fd;
};

Error file_error() {
  const bool is_denied = errno == EACCES || errno == EPERM || errno == EROFS;
  return {is_denied ? Code::kDenied : Code::kIo, std::generic_category().message(errno)};
}

bool is_unsupported_call() {
  return errno == EOPNOTSUPP || errno == ENOSYS || errno == EINVAL || errno == EPERM;
}

// SMB shares have no hard links, and NFS has no flags for rename. With neither, the test is not
// atomic, as in a bucket without conditional writes.
int name_unless_taken(const char* from, const char* to) noexcept {
  if (link(from, to) == 0) return 0;
  if (!is_unsupported_call()) return -1;
  if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0) return 0;
  if (!is_unsupported_call()) return -1;
  if (access(to, F_OK) != 0) return rename(from, to);
  errno = EEXIST;
  return -1;
}

std::string parent_of(const std::string& path) {
  return path.substr(0, std::max<size_t>(path.rfind('/'), 1));
}

Result<void> flush_directory(const std::string& path) {
  const OpenFile directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // Shares that cannot flush a directory change it synchronously.
  if (directory.fd < 0 || (fsync(directory.fd) != 0 && errno != EINVAL)) return file_error();
  return {};
}

Result<void> create_directories(const std::string& path) {
  if (access(path.c_str(), F_OK) == 0) return {};
  if (errno != ENOENT) return file_error();
  TRY(create_directories(parent_of(path)));
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return file_error();
  return flush_directory(parent_of(path));
}

Result<void> write_and_name(int fd, const std::string& temporary, const std::string& path,
                            const ObjectRequest& request) {
  for (ByteView rest : request.body) {
    while (!rest.empty()) {
      const ssize_t written = write(fd, rest.data(), rest.size());
      if (written < 0) return file_error();
      rest = rest.subspan(static_cast<size_t>(written));
    }
  }
  if (fsync(fd) != 0) return file_error();
  const auto name = request.kind == ObjectRequest::Kind::kCreate ? name_unless_taken : rename;
  if (name(temporary.c_str(), path.c_str()) == 0) return {};
  return errno == EEXIST ? Error{Code::kConflict, "the object exists"} : file_error();
}

Result<ObjectResponse> put_file(const std::string& path, const ObjectRequest& request) {
  const std::string directory = parent_of(path);
  TRY(create_directories(directory));
  std::string temporary = directory + "/" + kUnfinishedPrefix + "XXXXXX";
  const OpenFile file(mkostemp(temporary.data(), O_CLOEXEC));
  if (file.fd < 0) return file_error();
  const Result<void> named = write_and_name(file.fd, temporary, path, request);
  unlink(temporary.c_str());
  if (!named.ok()) return named.error();
  TRY(flush_directory(directory));
  return ObjectResponse{};
}

Result<ObjectResponse> get_file(const std::string& path, ObjectRequest::Range range) {
  const OpenFile file(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (file.fd < 0 && errno == ENOENT) return Error{Code::kNotFound, "the object is missing"};
  struct stat status {};
  if (file.fd < 0 || fstat(file.fd, &status) != 0) return file_error();
  const auto whole = static_cast<size_t>(status.st_size);
  const size_t size = range.size == 0 ? whole : range.size;
  if (range.offset > whole || size > whole - range.offset)
    return Error{Code::kCorruption, "the object is too short"};
  if (size > kMaxObjectBytes) return Error{Code::kCorruption, "the object is too large"};
  const std::shared_ptr<uint8_t[]> bytes(new uint8_t[size]);
  for (size_t at = 0; at < size;) {
    const ssize_t got =
        pread(file.fd, bytes.get() + at, size - at, static_cast<off_t>(range.offset + at));
    if (got <= 0) return got < 0 ? file_error() : Error{Code::kIo, "the file has become shorter"};
    at += static_cast<size_t>(got);
  }
  return ObjectResponse{Bytes(bytes, {bytes.get(), size})};
}

/// Sorted, and those of directories with a slash. It deletes what a crashed upload has left.
Result<std::vector<std::string>> names_in(const std::string& path) {
  std::vector<std::string> names;
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(opendir(path.c_str()), closedir);
  if (!directory) return errno == ENOENT ? Result(names) : file_error();
  for (errno = 0; const dirent* entry = readdir(directory.get()); errno = 0) {
    const std::string name = entry->d_name;
    const bool is_unfinished = name.starts_with(kUnfinishedPrefix);
    struct stat status {};
    if ((is_unfinished || entry->d_type != DT_REG) && lstat((path + name).c_str(), &status) != 0) {
      if (errno != ENOENT) break;
    } else if (is_unfinished) {
      if (status.st_mtime < std::time(nullptr) - kAbandonedAfterSeconds)
        unlink((path + name).c_str());
    } else if (!name.starts_with('.')) {
      names.push_back(S_ISDIR(status.st_mode) ? name + "/" : name);
    }
  }
  if (errno != 0) return file_error();
  std::ranges::sort(names);
  return names;
}

Result<void> list_files(const std::string& folder, const std::string& after, ObjectResponse& page) {
  ASSIGN(const auto names, names_in(folder.substr(kFileScheme.size())));
  for (size_t i = 0; i < names.size() && page.next_page.empty(); ++i) {
    const std::string url = folder + names[i];
    if (url.ends_with('/')) {
      if (url > after || after.starts_with(url)) TRY(list_files(url, after, page));
    } else if (url > after) {
      page.urls.push_back(url);
      if (page.urls.size() == kObjectsPerPage) page.next_page = url;
    }
  }
  return {};
}

}  // namespace

Result<ObjectResponse> perform_on_directory(const ObjectRequest& request) {
  const std::string path = request.url.substr(kFileScheme.size());
  ObjectResponse response;
  switch (request.kind) {
    case ObjectRequest::Kind::kPut:
    case ObjectRequest::Kind::kCreate:
      return put_file(path, request);
    case ObjectRequest::Kind::kGet:
      return get_file(path, request.range);
    case ObjectRequest::Kind::kList:
      TRY(list_files(request.url, std::max(request.after, request.page), response));
      break;
    case ObjectRequest::Kind::kDelete:
      if (unlink(path.c_str()) != 0) return errno == ENOENT ? Result(response) : file_error();
      TRY(flush_directory(parent_of(path)));
      rmdir(parent_of(path).c_str());  // if it is empty
      break;
  }
  return response;
}

}  // namespace strandlog::store

#include "store/directory/overwrite_in_place.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <cstdio>

#include "store/directory/small_files.h"

namespace strandlog::store {
namespace {

bool copies_on_write(const Fd& file) {
  int flags = 0;
  return ::ioctl(file.get(), FS_IOC_GETFLAGS, &flags) == 0 && (flags & FS_NOCOW_FL) == 0;
}

/// It takes effect on a directory, or on a file that is still empty.
Result<void> stop_copy_on_write(const Fd& file, const std::string& path) {
  int flags = 0;
  if (::ioctl(file.get(), FS_IOC_GETFLAGS, &flags) != 0) return failed("read the flags of " + path);
  flags |= FS_NOCOW_FL;
  if (::ioctl(file.get(), FS_IOC_SETFLAGS, &flags) != 0) return failed("set the flags of " + path);
  return {};
}

// copy_file_range() would share the old blocks, which the first overwrite must then copy.
Result<void> copy_bytes(const Fd& from, const std::string& path) {
  const Fd to(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  struct stat info = {};
  if (to.get() < 0 || ::fstat(from.get(), &info) != 0) return failed("create " + path);
  TRY(stop_copy_on_write(to, path));
  for (off_t at = 0; at < info.st_size;) {
    if (::sendfile(to.get(), from.get(), &at, static_cast<size_t>(info.st_size - at)) <= 0)
      return failed("write " + path);
  }
  if (::fsync(to.get()) != 0) return failed("flush " + path);
  return {};
}

Result<void> replace_by_copy(const std::string& path, const std::string& temporary) {
  const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return failed("open " + path);
  if (!copies_on_write(file)) return {};
  Result<void> done = copy_bytes(file, temporary);
  if (done.ok() && std::rename(temporary.c_str(), path.c_str()) != 0)
    done = failed("rename " + temporary);
  if (!done.ok()) ::unlink(temporary.c_str());
  return done;
}

}  // namespace

// The store flushes the journal's directory before it writes to any of these files.
Result<void> overwrite_journal_in_place(const std::string& data_directory) {
  const std::string journal = data_directory + "/journal/";
  const Fd directory(::open(journal.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  struct statfs system = {};
  if (directory.get() < 0 || ::fstatfs(directory.get(), &system) != 0)
    return failed("open " + journal);
  if (system.f_type != BTRFS_SUPER_MAGIC) return {};
  if (copies_on_write(directory)) TRY(stop_copy_on_write(directory, journal));
  ASSIGN(const std::vector<std::string> names, names_in(journal));
  const std::string temporary = data_directory + "/tmp/journal";
  for (const std::string& name : names) TRY(replace_by_copy(journal + name, temporary));
  return {};
}

}  // namespace strandlog::store

#include "store/directory/copy_stamp.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>

#include "store/directory/small_files.h"

namespace strandlog::store {
namespace {

/// The device number is left out: it may change at every mount.
Result<std::string> inode_text(const std::string& path) {
  struct statx info {};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &info) != 0) {
    return failed("stat " + path);
  }
  const std::string inode = std::to_string(info.stx_ino);
  if ((info.stx_mask & STATX_BTIME) == 0) return inode;
  return inode + " " + std::to_string(info.stx_btime.tv_sec) + " " +
         std::to_string(info.stx_btime.tv_nsec);
}

Result<std::string> stamp_text(const std::string& directory, const std::string& stamp_path) {
  ASSIGN(const std::string stamp, inode_text(stamp_path));
  ASSIGN(const std::string journal, inode_text(directory + "/journal"));
  return "strandlog copy stamp\nstamp " + stamp + "\njournal " + journal + "\n";
}

}  // namespace

StampCheck check_copy_stamp(const std::string& directory) {
  const std::string path = directory + "/STAMP";
  const auto stored = read_small(path);
  if (stored.ok() && !*stored) return StampCheck::kAbsent;
  const auto expected = stamp_text(directory, path);
  const bool matches = stored.ok() && expected.ok() && *stored == *expected;
  return matches ? StampCheck::kMatches : StampCheck::kDiffers;
}

Result<void> write_copy_stamp(const std::string& directory) {
  const std::string path = directory + "/STAMP";
  const std::string next = path + ".new";
  (void)::unlink(next.c_str());
  const Fd file(::open(next.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (file.get() < 0) return failed("create " + next);
  ASSIGN(const std::string text, stamp_text(directory, next));
  TRY(write_text(file.get(), next, text));
  if (::fsync(file.get()) != 0) return failed("flush " + next);
  if (std::rename(next.c_str(), path.c_str()) != 0) return failed("rename " + next);
  return sync_directory(directory);
}

}  // namespace strandlog::store

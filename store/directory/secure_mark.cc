#include "store/directory/secure_mark.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "store/directory/small_files.h"

namespace strandlog::store {
namespace {

std::string secure_mark_in(const std::string& directory) { return directory + "/SECURE"; }

}  // namespace

bool has_secure_mark(const std::string& directory) {
  struct stat info {};
  return ::lstat(secure_mark_in(directory).c_str(), &info) == 0;
}

// The file is empty, so it cannot be corrupt and needs no free block.
Result<void> set_secure_mark(const std::string& directory, bool is_secure) {
  if (has_secure_mark(directory) == is_secure) return {};
  const std::string path = secure_mark_in(directory);
  if (is_secure) {
    const Fd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (file.get() < 0) return failed("create " + path);
  } else if (::unlink(path.c_str()) != 0) {
    return failed("remove " + path);
  }
  return sync_directory(directory);
}

}  // namespace strandlog::store

#include "broker/embedded/data_dir.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <vector>

namespace strandlog::broker {

Result<void> prepare_data_dir(const std::filesystem::path& path) {
  namespace fs = std::filesystem;
  std::error_code error;
  // The store reports a directory whose mode cannot be changed.
  if (fs::is_directory(path, error) && fs::is_empty(path, error))
    fs::permissions(path, fs::perms::others_all, fs::perm_options::remove, error);
  std::vector<fs::path> missing;
  for (fs::path parent = (path / "").parent_path().parent_path();
       parent.has_relative_path() && !fs::exists(parent, error); parent = parent.parent_path())
    missing.insert(missing.begin(), parent);
  for (const fs::path& one : missing) {
    fs::create_directory(one, error);
    const int parent = error ? -1 : ::open(one.parent_path().c_str(), O_RDONLY | O_CLOEXEC);
    if (!error && (parent < 0 || ::fsync(parent) != 0)) error = {errno, std::generic_category()};
    if (parent >= 0) ::close(parent);
    if (error) return Error{Code::kIo, "cannot create " + one.string() + ": " + error.message()};
  }
  return {};
}

}  // namespace strandlog::broker

// LostStores: a store is there as long as its identity is, which goes last.
#include "store/directory/lost_stores.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <thread>
#include <utility>

#include "store/directory/small_files.h"
#include "store/format/segment_format.h"

namespace strandlog::store {
namespace {

namespace fs = std::filesystem;
constexpr const char* kIdentity = "identity";
constexpr std::chrono::milliseconds kPause{10};

Error cannot(const std::string& what, const std::error_code& why) {
  return {Code::kIo, what + ": " + why.message()};
}

Result<void> remove_slowly(const fs::path& root, const std::stop_token& stop) {
  std::vector<fs::path> files;
  std::error_code failed;
  if (!fs::is_directory(fs::symlink_status(root, failed))) {  // it was moved, and a link left
    return Error{Code::kNotFound, root.string() + " is not a directory"};
  }
  for (fs::recursive_directory_iterator next(root, failed), end; next != end;
       next.increment(failed)) {
    std::error_code unknown;  // then it is not deleted as a file
    const bool is_directory = fs::is_directory(next->symlink_status(unknown));
    if (!unknown && !is_directory && next->path() != root / kIdentity)
      files.push_back(next->path());
  }
  if (failed) return cannot("read " + root.string(), failed);
  for (const fs::path& file : files) {
    if (stop.stop_requested()) return {};
    fs::remove(file, failed);
    if (failed) return cannot("delete " + file.string(), failed);
    std::this_thread::sleep_for(kPause);
  }
  fs::remove_all(root, failed);
  return failed ? cannot("delete " + root.string(), failed) : Result<void>();
}

}  // namespace

std::optional<Identity> LostStores::identity_of(const std::string& directory) {
  auto text = read_small(fs::path(directory) / kIdentity);
  if (!text.ok() || !*text) return std::nullopt;
  const auto identity = decode_identity(**text);
  std::error_code ignored;
  if (!identity.ok() || identity->store.text() != fs::canonical(directory, ignored).filename())
    return std::nullopt;
  return *identity;
}

std::vector<Identity> LostStores::all() const {
  std::vector<std::pair<fs::file_time_type, Identity>> found;
  std::error_code failed;
  for (fs::directory_iterator next(path_, failed), end; next != end; next.increment(failed)) {
    std::error_code ignored;
    if (!fs::is_directory(next->symlink_status(ignored))) continue;
    if (const auto identity = identity_of(next->path()))
      found.emplace_back(fs::last_write_time(next->path() / kIdentity, ignored), *identity);
  }
  std::stable_sort(found.begin(), found.end(),
                   [](const auto& one, const auto& other) { return one.first < other.first; });
  std::vector<Identity> stores;
  for (const auto& [since, identity] : found) stores.push_back(identity);
  return stores;
}

Result<void> LostStores::remove(const StoreId& store, const std::stop_token& stop) const {
  return remove_slowly(fs::path(path_) / store.text(), stop);
}

Result<void> LostStores::remove_segments(const StoreId& store, const std::vector<Uid>& replicas,
                                         const std::stop_token& stop) const {
  for (const Uid uid : replicas)
    TRY(remove_slowly(fs::path(path_) / store.text() / segment_directory(uid), stop));
  return {};
}

}  // namespace strandlog::store

// LostStores: what was set aside under lost/ of a data directory, and its end.
#pragma once

#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "store/directory/data_directory.h"

namespace strandlog::store {

/// Works on the real file system; blocks. Any thread.
class LostStores {
 public:
  explicit LostStores(const std::string& data_directory) : path_(data_directory + "/lost") {}
  /// The one that was set aside first comes first. Directories whose identity is not what they are
  /// called are somebody else's, and so is whatever lies elsewhere.
  std::vector<Identity> all() const;
  /// Nothing unless `directory` is such a store, or a copy of one under the same name.
  static std::optional<Identity> identity_of(const std::string& directory);
  /// Deletes it, with a pause behind each file: others need the disk. Asked to stop, or after an
  /// error, the rest stays and is named by all().
  Result<void> remove(const StoreId& store, const std::stop_token& stop) const;
  /// The same for the segments of some of its replicas.
  Result<void> remove_segments(const StoreId& store, const std::vector<Uid>& replicas,
                               const std::stop_token& stop) const;

 private:
  std::string path_;
};

}  // namespace strandlog::store

// KeyFile: the keys of one client or broker. docs/reference/key-files.md describes the format.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/security/user.h"

namespace strandlog::security {

/// Of several secret keys the first is in use. The others wait for a rotation.
struct KeyFile {
  std::vector<SecretKey> own = {};           ///< identifies the owner when it connects
  std::vector<PublicKey> cluster_keys = {};  ///< a listener must have one of these

  // Only in a broker's file.
  std::vector<SecretKey> cluster_secrets = {};  ///< of the listeners; the same on all brokers
  std::map<PublicKey, BrokerId> brokers = {};
  /// Super users who need no catalog, so that they can initialize or recover the cluster.
  std::map<std::string, User> admins = {};
  bool operator==(const KeyFile&) const = default;

  /// An error names the line, and never repeats its content.
  static Result<KeyFile> parse(std::string_view text);
  static Result<KeyFile> read(const std::string& path);
  /// Has the secrets.
  std::string reveal() const;
};

}  // namespace strandlog::security

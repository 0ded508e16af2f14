// Profiles: files that say which cluster the command uses. Below the configuration directory:
//   profile          the one named "default", which `dev up` writes
//   profiles/NAME    the others
//   current-profile  the name that `profile use` has selected
#pragma once

#include <string>
#include <vector>

#include "base/options.h"

namespace strandlog::tools {

constexpr const char* kDefaultProfile = "default";

/// The options of --decode that a profile may set, beside the global ones.
const OptionTable& registry_options();

/// Replaces the user and password of each URL in the text.
std::string without_url_credentials(std::string text);

class Profiles {
 public:
  /// `default_path` is that of the default profile. Empty: the user has no home.
  explicit Profiles(const std::string& default_path);

  /// kInvalidArgument for a name that could be a path.
  Result<std::string> path_of(const std::string& name) const;
  /// kNotFound names the profiles that exist.
  Result<std::string> read(const std::string& name) const;
  /// Sorted, with the default one first.
  std::vector<std::string> names() const;
  Result<std::string> selected() const;
  std::string selection_path() const { return directory_ + "/current-profile"; }

  Result<void> write(const std::string& name, const std::string& text) const;
  Result<void> select(const std::string& name) const;

 private:
  std::string directory_;
};

}  // namespace strandlog::tools

#include "tools/cli/frame/profile.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "base/option_types.h"
#include "base/text_file.h"

namespace strandlog::tools {
namespace {

bool is_profile_name(const std::string& name) {
  constexpr size_t kMaxNameBytes = 64;
  const auto is_allowed = [](unsigned char letter) {
    return (letter < 128 && std::isalnum(letter) != 0) || letter == '.' || letter == '_' ||
           letter == '-';
  };
  return !name.empty() && name.size() <= kMaxNameBytes && !name.starts_with('.') &&
         !name.starts_with('-') && std::ranges::all_of(name, is_allowed);
}

/// Another command sees the old file or the new one. An empty one would mean another cluster.
Result<void> replace_file(const std::filesystem::path& path, const std::string& text) {
  const auto temporary = path.parent_path() / (".new." + std::to_string(::getpid()));
  std::error_code failure;
  std::filesystem::create_directories(path.parent_path(), failure);
  const bool has_password = text.find('@') != std::string::npos;  // in a URL
  const mode_t mask = ::umask(S_IRWXG | S_IRWXO);
  if (!has_password) ::umask(mask);
  std::ofstream file(temporary);
  ::umask(mask);
  file << text;
  file.close();
  if (file) std::filesystem::rename(temporary, path, failure);
  if (file && !failure) return {};
  std::filesystem::remove(temporary, failure);
  return Error{Code::kIo, "cannot write " + path.string()};
}

}  // namespace

std::string without_url_credentials(std::string text) {
  for (size_t at = text.find("://"); at != std::string::npos; at = text.find("://", at)) {
    at += 3;
    const size_t host = text.substr(at, text.find_first_of(" \"", at) - at).rfind('@');
    if (host != std::string::npos) text.replace(at, host, "...");
  }
  return text;
}

const OptionTable& registry_options() {
  static const OptionTable kOptions = {{.name = "schema-registry",
                                        .unit = "URL",
                                        .help = "the registry for --decode",
                                        .env = "STRANDLOG_SCHEMA_REGISTRY_URL"},
                                       {.name = "schema-registry-ca",
                                        .unit = "FILE",
                                        .help = "the authorities to trust for the registry",
                                        .env = "STRANDLOG_SCHEMA_REGISTRY_CA_LOCATION"},
                                       {.name = "schema-registry-user-info",
                                        .unit = "FILE",
                                        .help = "a file with USER:PASSWORD for the registry",
                                        .env = "STRANDLOG_SCHEMA_REGISTRY_USER_INFO_LOCATION"},
                                       {.name = "schema-registry-token",
                                        .unit = "FILE",
                                        .help = "a file with a bearer token for the registry",
                                        .env = "STRANDLOG_SCHEMA_REGISTRY_TOKEN_LOCATION"}};
  return kOptions;
}

Profiles::Profiles(const std::string& default_path)
    : directory_(std::filesystem::path(default_path).parent_path()) {}

Result<std::string> Profiles::path_of(const std::string& name) const {
  if (!is_profile_name(name))
    return Error{
        Code::kInvalidArgument,
        "\"" + name + "\" cannot name a profile: use up to 64 letters, digits, '.', '_' and '-'"};
  if (directory_.empty()) return Error{Code::kNotFound, "neither XDG_CONFIG_HOME nor HOME is set"};
  return directory_ + (name == kDefaultProfile ? "/profile" : "/profiles/" + name);
}

Result<std::string> Profiles::read(const std::string& name) const {
  ASSIGN(const std::string path, path_of(name));
  auto text = read_text_file(path, "the profile");
  if (text.ok() || text.error().code != Code::kNotFound) return text;
  if (name == kDefaultProfile) return std::string();
  return Error{Code::kNotFound, "there is no profile \"" + name + "\"" +
                                    did_you_mean(name, names()) +
                                    "\n  see: strandlog profile list"};
}

std::vector<std::string> Profiles::names() const {
  std::vector<std::string> names;
  std::error_code failure;
  if (!directory_.empty()) {
    for (const auto& file :
         std::filesystem::directory_iterator(directory_ + "/profiles", failure)) {
      const std::string name = file.path().filename();
      if (is_profile_name(name) && name != kDefaultProfile) names.push_back(name);
    }
  }
  std::ranges::sort(names);
  names.insert(names.begin(), kDefaultProfile);
  return names;
}

Result<std::string> Profiles::selected() const {
  if (directory_.empty() || ::access(selection_path().c_str(), F_OK) != 0)
    return std::string(kDefaultProfile);
  ASSIGN(const std::string text, read_text_file(selection_path(), "the selected profile's name"));
  return std::string(trimmed(std::string_view(text).substr(0, text.find('\n'))));
}

Result<void> Profiles::write(const std::string& name, const std::string& text) const {
  ASSIGN(const std::string path, path_of(name));
  return replace_file(path, text);
}

Result<void> Profiles::select(const std::string& name) const {
  TRY(read(name));
  return replace_file(selection_path(), name + "\n");
}

}  // namespace strandlog::tools

#include "tools/cli/dev/dev_profile.h"

#include <unistd.h>

#include <filesystem>

#include "tools/cli/frame/profile.h"

namespace strandlog::tools {
namespace {
constexpr const char* kOurs = "# written by strandlog dev up for ";
}  // namespace

Result<void> select_profile(const DevCluster& cluster) {
  const std::string path = profile_path();
  if (path.empty()) return Error{Code::kNotFound, "neither XDG_CONFIG_HOME nor HOME is set"};
  const auto before = read_file(path);
  if (before.ok() && !before->empty() && !before->starts_with(kOurs))
    return Error{Code::kConflict, path + " was not written by `dev up` and is left unchanged"};
  std::error_code failure;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), failure);
  if (failure)
    return Error{Code::kIo, "cannot create the directory for " + path + ": " + failure.message()};
  std::string servers;
  for (const auto& endpoint : cluster.endpoints())
    servers += (servers.empty() ? "" : ",") + endpoint;
  return write_file(
      path,
      kOurs + cluster.directory() + "\nserver = " + servers + "\n" +
          (cluster.is_secure() ? "key-file = " + cluster.security_path() + "/admin.key\n" : ""));
}

void unselect_profile(const DevCluster& cluster) {
  const auto text = read_file(profile_path());
  if (text.ok() && text->starts_with(kOurs + cluster.directory() + "\n"))
    ::unlink(profile_path().c_str());
}

Result<void> check_shell_for_drill(const Invocation& invocation) {
  const auto variable = [&](const char* name) {
    const auto found = invocation.line.environment.find(name);
    return found == invocation.line.environment.end() ? std::string() : found->second;
  };
  ASSIGN(const std::string directory, absolute_path(invocation.values.text("dir")));
  const std::string own_config = directory + "-profile";
  std::string profile = variable("STRANDLOG_PROFILE");
  if (profile.empty()) {
    ASSIGN(profile, Profiles(profile_path()).selected());
  }
  const auto text = read_file(profile_path());
  const bool has_default = text.ok() && !text->empty();
  std::string other;
  if (!has_default && variable("XDG_CONFIG_HOME") != own_config &&
      accepts_connections("127.0.0.1:7400"))
    other = "the broker at 127.0.0.1:7400, as every shell without a profile does";
  if (profile != kDefaultProfile || (has_default && !text->starts_with(kOurs + directory + "\n")))
    other = "the profile " + profile;
  for (const char* name : {"STRANDLOG_KEY_FILE", "STRANDLOG_SERVERS"}) {
    if (!variable(name).empty() && !variable(name).starts_with(directory + "/")) other = name;
  }
  if (other.empty()) return {};
  return Error{Code::kConflict,
               "this shell's commands use " + other +
                   ". To point only this shell at the drill, run this line, and repeat the "
                   "command:\n  unset STRANDLOG_SERVERS STRANDLOG_KEY_FILE STRANDLOG_PROFILE; "
                   "export XDG_CONFIG_HOME=" +
                   shell_word(own_config)};
}

}  // namespace strandlog::tools

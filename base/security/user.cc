#include "base/security/user.h"

#include <algorithm>

#include "base/printable.h"

namespace strandlog::security {

const ScramCredential* User::password(Hash hash) const {
  const auto found = std::ranges::find(passwords, hash, &ScramCredential::hash);
  return found == passwords.end() ? nullptr : &*found;
}

bool User::has_key(const PublicKey& key) const {
  return std::ranges::find(keys, key) != keys.end();
}

Result<void> check_user_name(std::string_view name) {
  constexpr size_t kMaxBytes = 128;
  constexpr std::string_view kAllowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@+/:|";
  if (name.empty() || name.size() > kMaxBytes ||
      name.find_first_not_of(kAllowed) != std::string_view::npos) {
    return Error{Code::kInvalidArgument,
                 "a user name has 1 to 128 characters: letters, digits and . _ - @ + / : |"};
  }
  return check_external_name(name);
}

Result<void> check_external_name(std::string_view name) {
  constexpr size_t kMaxBytes = 255;
  // Whoever writes "app*" in an ACL means a pattern, and would deny nothing with it.
  if (name.empty() || name.size() > kMaxBytes || printable(name) != name ||
      name.find('*') != std::string_view::npos || name.starts_with(' ') || name.ends_with(' ')) {
    return Error{Code::kInvalidArgument,
                 "a user name has 1 to 255 bytes of printable UTF-8, without * and without a space "
                 "at either end"};
  }
  if (name.starts_with("User:") || name.starts_with("Group:"))
    return Error{Code::kInvalidArgument, "a user name cannot begin with a principal type"};
  if (name == kAnonymous)
    return Error{Code::kInvalidArgument, "the user name anonymous is reserved"};
  return {};
}

std::string without_principal_type(std::string_view principal) {
  constexpr std::string_view kType = "User:";
  return std::string(principal.starts_with(kType) ? principal.substr(kType.size()) : principal);
}

}  // namespace strandlog::security

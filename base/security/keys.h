// The Curve25519 keys of the native and peer ports, and their text forms.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strandlog::security {

constexpr size_t kKeyBytes = 32;

struct PublicKey {
  std::string bytes;  ///< kKeyBytes
  auto operator<=>(const PublicKey&) const = default;  // NOLINT(modernize-use-nullptr)

  /// "pub-" and 64 hexadecimal digits.
  std::string text() const;
  /// The error does not repeat the text, which may be a secret key.
  static Result<PublicKey> parse(std::string_view text);
};

struct SecretKey {
  std::string bytes;  ///< kKeyBytes
  bool operator==(const SecretKey&) const = default;

  static SecretKey generate();
  PublicKey public_key() const;
  /// "secret-" and 64 hexadecimal digits. Only for key files.
  std::string reveal() const;
  static Result<SecretKey> parse(std::string_view text);
};

}  // namespace strandlog::security

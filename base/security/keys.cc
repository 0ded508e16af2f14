#include "base/security/keys.h"

#include <openssl/evp.h>

#include <memory>

#include "base/bytes.h"
#include "base/security/crypto.h"

namespace strandlog::security {
namespace {

constexpr std::string_view kPublicPrefix = "pub-";
constexpr std::string_view kSecretPrefix = "secret-";

Result<std::string> key_bytes(std::string_view text, std::string_view prefix) {
  const auto bytes = text.starts_with(prefix) ? from_hex(text.substr(prefix.size())) : std::nullopt;
  if (bytes && bytes->size() == kKeyBytes) return *bytes;
  return Error{Code::kInvalidArgument,
               "expected a key: \"" + std::string(prefix) + "\" and 64 hexadecimal digits"};
}

}  // namespace

std::string PublicKey::text() const { return std::string(kPublicPrefix) + to_hex(bytes); }

Result<PublicKey> PublicKey::parse(std::string_view text) {
  ASSIGN(std::string bytes, key_bytes(text, kPublicPrefix));
  return PublicKey{std::move(bytes)};
}

SecretKey SecretKey::generate() { return {secure_random(kKeyBytes)}; }

PublicKey SecretKey::public_key() const {
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> pair(
      EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, view_of(bytes).data(), bytes.size()),
      EVP_PKEY_free);
  PublicKey key{std::string(kKeyBytes, '\0')};
  size_t size = kKeyBytes;
  CHECK(pair && EVP_PKEY_get_raw_public_key(
                    pair.get(), reinterpret_cast<uint8_t*>(key.bytes.data()), &size) == 1);
  return key;
}

std::string SecretKey::reveal() const { return std::string(kSecretPrefix) + to_hex(bytes); }

Result<SecretKey> SecretKey::parse(std::string_view text) {
  ASSIGN(std::string bytes, key_bytes(text, kSecretPrefix));
  return SecretKey{std::move(bytes)};
}

}  // namespace strandlog::security

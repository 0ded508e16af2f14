// The cryptographic primitives that passwords and keys need, from OpenSSL.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace strandlog::security {

/// The numbers are those of Kafka's SCRAM mechanisms.
enum class Hash : uint8_t { kSha256 = 1, kSha512 = 2 };

constexpr size_t digest_bytes(Hash hash) { return hash == Hash::kSha256 ? 32 : 64; }

std::string digest(Hash hash, std::string_view bytes);
std::string hmac(Hash hash, std::string_view key, std::string_view bytes);
/// Takes milliseconds. Do not call it on the event loop.
std::string pbkdf2(Hash hash, std::string_view password, std::string_view salt,
                   uint32_t iterations);
/// The time does not depend on where they differ.
bool equal_secrets(std::string_view a, std::string_view b);
/// For keys, passwords and salts. The simulated core uses Random instead.
std::string secure_random(size_t bytes);

std::string to_hex(std::string_view bytes);
std::optional<std::string> from_hex(std::string_view text);

}  // namespace strandlog::security

// KeySource: a client's key file, which may be replaced while the client runs.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "strandlog/client.h"
#include "wire/security/curve_options.h"

namespace strandlog::client {

/// Used by one thread at a time.
class KeySource {
 public:
  /// Without a key file, the result gives plaintext links.
  static Result<KeySource> open(const ClientConfig& config);

  /// They refer to this object.
  wire::CurveOptions curve_options() const;
  /// Reads the file at most once a second, and ignores one that cannot be used. True if the
  /// client's own key has changed: the old one is about to be revoked.
  bool reload(Time now);

 private:
  std::string path_;
  bool allows_plaintext_ = false;
  std::shared_ptr<const security::KeyFile> keys_;
  Time next_reload_;
};

}  // namespace strandlog::client

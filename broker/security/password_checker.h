// PasswordChecker: the seam that keeps password hashing off the event loop.
#pragma once

#include <functional>
#include <string>

#include "base/security/scram.h"

namespace strandlog::broker {

/// Used by one thread. No call blocks.
class PasswordChecker {
 public:
  virtual ~PasswordChecker() = default;
  /// False if too many checks are waiting. Otherwise a later poll() calls `done` with the result.
  virtual bool submit(security::ScramCredential credential, std::string password,
                      std::function<void(bool)> done) = 0;
  virtual void poll() = 0;
};

}  // namespace strandlog::broker

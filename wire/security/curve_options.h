// CurveOptions: how a ZmqTransport encrypts and authenticates its connections.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/security/key_file.h"

namespace strandlog::wire {

enum class Admission {
  kAdmitted,
  kRejected,
  kUnknownYet,  ///< the client tries again
};

/// The transport calls the functions on its own thread.
struct CurveOptions {
  /// Asked at every attempt to connect, so the keys may change. Unset: links are plaintext.
  std::function<std::shared_ptr<const security::KeyFile>()> keys = {};
  /// For the move from plaintext: a link also tries without encryption.
  bool may_fall_back = false;
  /// Unset: the listeners are plaintext.
  std::optional<security::SecretKey> listener_key = {};
  /// Decides once for each connection to a listener. Unset: nobody is admitted.
  std::function<Admission(ListenerKind, const security::PublicKey&, const std::string& host)>
      admit = {};
};

}  // namespace strandlog::wire

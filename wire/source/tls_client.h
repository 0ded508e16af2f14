// The TLS settings of a connection to a source.
#pragma once

#include <memory>

#include "wire/source/profile.h"
#include "wire/stream/tls_context.h"

namespace strandlog::wire {

/// A session that verifies the certificate of `host`. It reads the files, which may be PEM or
/// PKCS #12. No error repeats their content.
Result<std::shared_ptr<ssl_st>> new_client_session(const SourceProfile::Tls& settings,
                                                   const std::string& host);

}  // namespace strandlog::wire

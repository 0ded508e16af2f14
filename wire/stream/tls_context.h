// TlsContext: a server's certificate and key, and the authorities that sign client certificates.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "base/stream_server.h"
#include "wire/stream/principal_rules.h"
#include "wire/stream/tls_files.h"

struct ssl_ctx_st;
struct ssl_st;

namespace strandlog::wire {

struct TlsFiles {
  std::string certificate;  ///< with its chain
  std::string key;
  std::string authorities;  ///< empty: clients are not asked for certificates
  std::string key_password = {};        ///< also a file; empty: the key is not encrypted
  std::vector<std::string> hosts = {};  ///< the names that the certificate must have
};

/// How a client certificate names its user.
struct PrincipalMapping {
  enum class Source { kSubject, kDns, kEmail, kUri };
  Source source = Source::kSubject;
  PrincipalRules rules = {};
};

/// Immutable, so any thread may use it. A reload makes a new one; connections keep the old one.
class TlsContext {
 public:
  /// kInvalidArgument names the file that cannot be used at `now`, in seconds since 1970.
  static Result<std::shared_ptr<const TlsContext>> load(const TlsFiles& files,
                                                        const PrincipalMapping& mapping,
                                                        int64_t now);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  ssl_ctx_st* handle() const { return handle_; }
  /// Of the certificate in the chain that expires first.
  Validity validity() const { return validity_; }
  /// After the handshake of a connection with this context.
  ClientCertificate client_of(const ssl_st* connection) const;

 private:
  TlsContext();

  ssl_ctx_st* handle_;
  Validity validity_;
  PrincipalMapping mapping_;
};

/// Gives the current context. Any thread may call it.
using TlsSource = std::function<std::shared_ptr<const TlsContext>()>;

/// Empties this thread's queue of OpenSSL errors, and describes the first.
std::string take_tls_error();

}  // namespace strandlog::wire

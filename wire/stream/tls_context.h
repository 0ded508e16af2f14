// TlsContext: a server's certificate and key, and the authorities that sign client certificates.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"

struct ssl_ctx_st;
struct ssl_st;

namespace strandlog::wire {

struct TlsFiles {
  std::string certificate;  ///< with its chain
  std::string key;
  std::string authorities;  ///< empty: clients are not asked for certificates
};

/// Immutable, so any thread may use it. A reload makes a new one; connections keep the old one.
class TlsContext {
 public:
  /// kInvalidArgument names the file that cannot be used.
  static Result<std::shared_ptr<const TlsContext>> load(const TlsFiles& files);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  ssl_ctx_st* handle() const { return handle_; }
  /// Of the certificate, in seconds since 1970.
  int64_t expires_at() const;

 private:
  TlsContext();

  ssl_ctx_st* handle_;
};

/// Gives the current context. Any thread may call it.
using TlsSource = std::function<std::shared_ptr<const TlsContext>()>;

/// The only common name of the client's verified certificate; empty without one.
std::string verified_client_name(const ssl_st* connection);
/// Empties this thread's queue of OpenSSL errors, and describes the first.
std::string take_tls_error();

}  // namespace strandlog::wire

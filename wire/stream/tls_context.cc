#include "wire/stream/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <cstring>
#include <ctime>

#include "base/bytes.h"

namespace strandlog::wire {

TlsContext::TlsContext() : handle_(SSL_CTX_new(TLS_server_method())) {
  CHECK(handle_ && SSL_CTX_set_min_proto_version(handle_, TLS1_2_VERSION) == 1 &&
        SSL_CTX_set_cipher_list(handle_, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1 &&
        SSL_CTX_set_ciphersuites(
            handle_,
            "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256") == 1);
  // Without resumption, every connection's certificate is verified against the current authorities.
  SSL_CTX_set_options(handle_, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA |
                                   SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_num_tickets(handle_, 0);
  SSL_CTX_set_session_cache_mode(handle_, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(handle_, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  // OpenSSL would otherwise ask the terminal for an encrypted key's password.
  SSL_CTX_set_default_passwd_cb(handle_, [](char*, int, int, void*) { return 0; });
}

TlsContext::~TlsContext() { SSL_CTX_free(handle_); }

Result<std::shared_ptr<const TlsContext>> TlsContext::load(const TlsFiles& files) {
  const auto unusable = [](const std::string& what, const std::string& path) {
    return Error{Code::kInvalidArgument,
                 "cannot use " + path + " as " + what + ": " + take_tls_error()};
  };
  std::shared_ptr<const TlsContext> context(new TlsContext());
  SSL_CTX* handle = context->handle_;
  ERR_clear_error();
  if (SSL_CTX_use_certificate_chain_file(handle, files.certificate.c_str()) != 1)
    return unusable("a certificate in PEM format", files.certificate);
  if (SSL_CTX_use_PrivateKey_file(handle, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(handle) != 1)
    return unusable("the certificate's unencrypted key in PEM format", files.key);
  if (files.authorities.empty()) return context;
  if (SSL_CTX_load_verify_file(handle, files.authorities.c_str()) != 1)
    return unusable("CA certificates in PEM format", files.authorities);
  // With the names, a browser offers only certificates of these authorities.
  SSL_CTX_set_client_CA_list(handle, SSL_load_client_CA_file(files.authorities.c_str()));
  SSL_CTX_set_verify(handle, SSL_VERIFY_PEER, nullptr);
  return context;
}

int64_t TlsContext::expires_at() const {
  std::tm time{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(SSL_CTX_get0_certificate(handle_)), &time) == 1
             ? timegm(&time)
             : 0;
}

std::string verified_client_name(const ssl_st* connection) {
  const X509* certificate = SSL_get0_peer_certificate(connection);
  if (!certificate || SSL_get_verify_result(connection) != X509_V_OK) return {};
  const X509_NAME* subject = X509_get_subject_name(certificate);
  const int place = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (place < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, place) >= 0) return {};
  uint8_t* bytes = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&bytes, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, place)));
  if (size < 0) return {};
  std::string name(text_of({bytes, static_cast<size_t>(size)}));
  OPENSSL_free(bytes);
  return name;
}

std::string take_tls_error() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return std::strerror(ERR_GET_REASON(error));
  const char* reason = ERR_reason_error_string(error);
  return reason ? reason : "the connection ended";
}

}  // namespace strandlog::wire

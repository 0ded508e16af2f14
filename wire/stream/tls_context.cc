#include "wire/stream/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstring>

#include "base/bytes.h"

namespace strandlog::wire {
namespace {

std::string utf8_of(const ASN1_STRING* text) {
  uint8_t* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, text);
  if (size < 0) return {};
  std::string copy(text_of({bytes, static_cast<size_t>(size)}));
  OPENSSL_free(bytes);
  return copy;
}

std::vector<std::string> common_names_of(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  std::vector<std::string> names;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;)
    names.push_back(utf8_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at))));
  return names;
}

std::vector<std::string> alternative_names_of(const X509* certificate,
                                              PrincipalMapping::Source source) {
  using enum PrincipalMapping::Source;
  const int type = source == kDns ? GEN_DNS : source == kEmail ? GEN_EMAIL : GEN_URI;
  auto* all = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::vector<std::string> names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(all, i);
    if (name->type == type) names.push_back(utf8_of(name->d.ia5));
  }
  GENERAL_NAMES_free(all);
  return names;
}

bool use_chain(SSL_CTX* context, const Certificates& chain, EVP_PKEY* key) {
  bool is_used = SSL_CTX_use_certificate(context, chain.front().get()) == 1 &&
                 SSL_CTX_use_PrivateKey(context, key) == 1;
  for (size_t i = 1; is_used && i < chain.size(); ++i)
    is_used = SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1;
  return is_used;
}

// Each of them is a trust anchor. Trusting an intermediate CA's root would admit its siblings.
void trust(SSL_CTX* context, const Certificates& authorities) {
  X509_STORE* store = SSL_CTX_get_cert_store(context);
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  for (const auto& authority : authorities) {
    X509_STORE_add_cert(store, authority.get());
    // With the names, a browser offers only certificates of these authorities.
    SSL_CTX_add_client_CA(context, authority.get());
  }
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
}

}  // namespace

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
}

TlsContext::~TlsContext() { SSL_CTX_free(handle_); }

Result<std::shared_ptr<const TlsContext>> TlsContext::load(const TlsFiles& files,
                                                           const PrincipalMapping& mapping,
                                                           int64_t now) {
  const auto check = [](const std::string& what, const std::string& flaw) -> Result<void> {
    ERR_clear_error();
    if (flaw.empty()) return {};
    return Error{Code::kInvalidArgument, "cannot use " + what + ": " + flaw};
  };
  ASSIGN(const Certificates chain, read_certificates(files.certificate));
  ASSIGN(const auto key, read_private_key(files.key, files.key_password));
  const std::string pair = files.certificate + " with the key " + files.key;
  TRY(check(pair, flaw_of_chain(chain, key.get(), files.hosts, now)));
  const std::shared_ptr<TlsContext> context(new TlsContext());
  TRY(check(pair, use_chain(context->handle_, chain, key.get()) ? "" : take_tls_error()));
  Certificates authorities;
  if (!files.authorities.empty()) {
    ASSIGN(authorities, read_certificates(files.authorities));
    TRY(check(files.authorities, flaw_of_authorities(authorities, now)));
    trust(context->handle_, authorities);
  }
  context->validity_ = first_to_expire(chain, authorities);
  context->mapping_ = mapping;
  ERR_clear_error();
  return std::shared_ptr<const TlsContext>(context);
}

ClientCertificate TlsContext::client_of(const ssl_st* connection) const {
  const X509* certificate = SSL_get0_peer_certificate(connection);
  if (!certificate || SSL_get_verify_result(connection) != X509_V_OK) return {};
  const std::string subject = subject_of(certificate);
  const auto refused = [&](const std::string& why) {
    return ClientCertificate{.flaw = "the client certificate \"" + subject + "\" " + why};
  };
  const bool is_by_subject = mapping_.source == PrincipalMapping::Source::kSubject;
  auto names =
      is_by_subject ? std::vector{subject} : alternative_names_of(certificate, mapping_.source);
  if (names.empty())
    return refused("has no subject alternative name of the type in ssl.principal.source");
  for (const std::string& name : names) {
    if (const auto user = mapping_.rules.apply(name))
      return user->empty() ? refused("is mapped to an empty name") : ClientCertificate{*user};
  }
  if (!mapping_.rules.has_default()) return refused("matches none of ssl.principal.mapping.rules");
  if (is_by_subject) names = common_names_of(certificate);
  if (names.empty()) return refused("has no common name: set ssl.principal.source");
  if (is_by_subject && names.size() > 1)
    return refused("has more than one common name: set ssl.principal.mapping.rules");
  return {names.front()};
}

std::string take_tls_error() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return std::strerror(ERR_GET_REASON(error));
  const char* reason = ERR_reason_error_string(error);
  return reason ? reason : "the connection ended";
}

}  // namespace strandlog::wire

#include "wire/source/tls_client.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include "base/bytes.h"
#include "base/option_types.h"

namespace strandlog::wire {
namespace {

struct KeyStore {
  Certificates certificates;
  std::shared_ptr<EVP_PKEY> key;
};

/// With the line breaks that OpenSSL needs. Java's settings have PEM on one line.
std::string rewrapped_pem(std::string_view text) {
  constexpr std::string_view kDashes = "-----";
  constexpr size_t kLineBytes = 64;
  std::string pem;
  for (size_t begin = text.find("-----BEGIN"); begin != std::string_view::npos;
       begin = text.find("-----BEGIN")) {
    const size_t body = text.find(kDashes, begin + kDashes.size()),
                 end = text.find("-----END", begin);
    if (end == std::string_view::npos || body + kDashes.size() > end) break;
    const std::string head(text.substr(begin, body + kDashes.size() - begin));
    std::string content(text.substr(begin + head.size(), end - begin - head.size()));
    pem += head;
    if (content.find("DEK-Info:") != std::string::npos) pem += std::exchange(content, "");
    std::erase_if(content, [](unsigned char byte) { return std::isspace(byte) != 0; });
    for (size_t at = 0; at < content.size(); at += kLineBytes)
      pem += "\n" + content.substr(at, kLineBytes);
    pem += (pem.ends_with('\n') ? "-----END" : "\n-----END") +
           head.substr(std::string_view("-----BEGIN").size()) + "\n";
    text.remove_prefix(end + kDashes.size());
  }
  return pem;
}

KeyStore read_pem_store(const std::string& pem, std::string password) {
  const auto input = [&] {
    return std::shared_ptr<BIO>(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())),
                                BIO_free);
  };
  KeyStore store{
      {},
      {PEM_read_bio_PrivateKey(input().get(), nullptr, nullptr, password.data()), EVP_PKEY_free}};
  const auto certificates = input();
  while (X509* next = PEM_read_bio_X509_AUX(certificates.get(), nullptr, nullptr, password.data()))
    store.certificates.emplace_back(next, X509_free);
  return store;
}

KeyStore read_pkcs12_store(const std::string& bytes, const std::string& password) {
  const uint8_t* data = view_of(bytes).data();
  const std::shared_ptr<PKCS12> file(d2i_PKCS12(nullptr, &data, static_cast<long>(bytes.size())),
                                     PKCS12_free);
  EVP_PKEY* key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  KeyStore store;
  if (file && PKCS12_parse(file.get(), password.c_str(), &key, &own, &others) == 1) {
    store.key.reset(key, EVP_PKEY_free);
    if (own != nullptr) store.certificates.emplace_back(own, X509_free);
    while (sk_X509_num(others) > 0)
      store.certificates.emplace_back(sk_X509_shift(others), X509_free);
  }
  sk_X509_pop_free(others, X509_free);
  return store;
}

/// Empties OpenSSL's queue of errors.
bool lacks_algorithm() {
  bool is_found = false;
  while (const unsigned long error = ERR_get_error())
    is_found |= ERR_GET_REASON(error) == ERR_R_UNSUPPORTED;
  return is_found;
}

Result<KeyStore> read_store(const SourceProfile::Material& material, bool needs_key) {
  std::string bytes = material.text;
  if (bytes.empty()) {
    // A key that was pasted in place of its path must not appear in the error.
    if (material.path.find("-----") != std::string::npos)
      return Error{Code::kInvalidArgument, "a setting has PEM text instead of a path"};
    ASSIGN(bytes, read_tls_file(material.path));
  }
  const std::string name = material.text.empty() ? material.path : "the PEM text";
  const std::string what = "cannot use " + name;
  if (bytes.starts_with("\xfe\xed\xfe\xed"))
    return Error{
        Code::kInvalidArgument,
        what + ": convert this JKS store with `keytool -importkeystore -deststoretype pkcs12`"};
  ASSIGN(const std::string text, decode_if_pem(name, bytes));
  const std::string pem = rewrapped_pem(text);
  KeyStore store = pem.empty() ? read_pkcs12_store(bytes, material.password)
                               : read_pem_store(pem, material.password);
  const bool is_legacy = pem.empty() && lacks_algorithm();
  ERR_clear_error();
  if (needs_key ? store.key != nullptr : !store.certificates.empty()) return store;
  if (is_legacy)
    return Error{Code::kInvalidArgument,
                 what +
                     ": it uses a legacy cipher such as RC2: convert it to PEM with `openssl "
                     "pkcs12 -legacy -nodes`"};
  return Error{Code::kInvalidArgument, what + ": it has no " +
                                           (needs_key ? "private key" : "certificate") +
                                           " in PEM or PKCS #12 format, or its password is wrong"};
}

Result<void> trust_authorities(SSL_CTX* context, const SourceProfile::Material& authorities) {
  struct stat status {};
  if (authorities.empty()) {
    SSL_CTX_set_default_verify_paths(context);
  } else if (stat(authorities.path.c_str(), &status) == 0 && S_ISDIR(status.st_mode)) {
    SSL_CTX_load_verify_dir(context, authorities.path.c_str());
  } else {
    ASSIGN(const KeyStore trusted, read_store(authorities, false));
    for (const auto& one : trusted.certificates)
      X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one.get());
    X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
  }
  return {};
}

Result<void> present_certificate(SSL_CTX* context, const SourceProfile::Tls& settings) {
  ASSIGN(const KeyStore chain, read_store(settings.certificate, false));
  ASSIGN(const KeyStore secret, read_store(settings.key, true));
  for (const auto& issuer : std::span(chain.certificates).subspan(1))
    SSL_CTX_add_extra_chain_cert(context, X509_dup(issuer.get()));
  if (SSL_CTX_use_cert_and_key(context, chain.certificates.front().get(), secret.key.get(), nullptr,
                               1) == 1)
    return {};
  return Error{Code::kInvalidArgument, "cannot use the client certificate: " + take_tls_error()};
}

}  // namespace

Result<std::shared_ptr<SSL>> new_client_session(const SourceProfile::Tls& settings,
                                                const std::string& host) {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  CHECK(context && SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION) == 1);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_read_ahead(context.get(), 1);
  TRY(trust_authorities(context.get(), settings.authorities));
  if (!settings.certificate.empty()) TRY(present_certificate(context.get(), settings));
  std::shared_ptr<SSL> session(SSL_new(context.get()), SSL_free);
  CHECK(session);
  std::string name = host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
  if (!is_ip_address(host))
    SSL_ctrl(session.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
  // To OpenSSL, an empty name turns the check off, and a leading dot matches any subdomain.
  if (name.empty() || name.starts_with('.') ||
      (settings.checks_host && SSL_set1_host(session.get(), name.c_str()) != 1))
    return Error{Code::kInvalidArgument, "no certificate can have this host name"};
  return session;
}

}  // namespace strandlog::wire

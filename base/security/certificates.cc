#include "base/security/certificates.h"

#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <array>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/printable.h"
#include "base/security/crypto.h"

namespace strandlog::security {
namespace {

template <auto Free>
struct Freeing {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};
using X509Ptr = std::unique_ptr<X509, Freeing<X509_free>>;
using KeyPtr = std::unique_ptr<EVP_PKEY, Freeing<EVP_PKEY_free>>;
using BioPtr = std::unique_ptr<BIO, Freeing<BIO_free>>;
using Extensions = std::vector<std::pair<int, std::string>>;

constexpr long kBackdatedSeconds = 3600;  // for clients whose clocks are behind
constexpr size_t kMaxCommonName = 64;
constexpr std::string_view kAuthorityName = "Strandlog CA ";

BioPtr reader_of(const std::string& pem) {
  return BioPtr(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

template <class Write>
std::string pem_written_by(const Write& write) {
  const BioPtr out(BIO_new(BIO_s_mem()));
  CHECK(write(out.get()) == 1);
  char* data = nullptr;
  const long size = BIO_ctrl(out.get(), BIO_CTRL_INFO, 0, static_cast<void*>(&data));
  return {data, static_cast<size_t>(size)};
}

/// Null if it is unreadable or encrypted.
KeyPtr key_of(const Certificate& pair) {
  return KeyPtr(PEM_read_bio_PrivateKey(
      reader_of(pair.key).get(), nullptr, [](char*, int, int, void*) { return 0; }, nullptr));
}

/// Self-signed without an issuer.
Certificate sign_new(const std::string& common_name, int days, const Extensions& extensions,
                     X509* issuer, EVP_PKEY* issuer_key) {
  const KeyPtr key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const X509Ptr made(X509_new());
  CHECK(key && made);
  X509* certificate = made.get();
  if (!issuer) issuer = certificate;
  const std::string serial = "\x40" + secure_random(15);
  CHECK(X509_set_version(certificate, X509_VERSION_3) == 1 &&
        ASN1_STRING_set(X509_get_serialNumber(certificate), serial.data(),
                        static_cast<int>(serial.size())) == 1 &&
        X509_gmtime_adj(X509_getm_notBefore(certificate), -kBackdatedSeconds) &&
        X509_time_adj_ex(X509_getm_notAfter(certificate), days, 0, nullptr) &&
        X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8,
                                   view_of(common_name).data(),
                                   static_cast<int>(common_name.size()), -1, 0) == 1 &&
        X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
        X509_set_pubkey(certificate, key.get()) == 1);
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  for (const auto& [kind, value] : extensions) {
    const std::unique_ptr<X509_EXTENSION, Freeing<X509_EXTENSION_free>> extension(
        X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
    CHECK(extension && X509_add_ext(certificate, extension.get(), -1) == 1);
  }
  CHECK(X509_sign(certificate, issuer_key ? issuer_key : key.get(), EVP_sha256()) > 0);
  return {pem_written_by([&](BIO* out) { return PEM_write_bio_X509(out, certificate); }),
          pem_written_by([&](BIO* out) {
            return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
          })};
}

Result<Certificate> issue(const Certificate& authority, const std::string& common_name, int days,
                          Extensions extensions) {
  if (common_name.size() > kMaxCommonName)
    return Error{Code::kInvalidArgument, "a certificate's name can have at most 64 characters"};
  const KeyPtr key(PEM_read_bio_PrivateKey(
      reader_of(authority.key).get(), nullptr, [](char*, int, int, void*) { return 0; }, nullptr));
  // During a rotation the file has two authorities.
  const BioPtr candidates = reader_of(authority.certificate);
  X509Ptr issuer;
  do {
    issuer.reset(PEM_read_bio_X509(candidates.get(), nullptr, nullptr, nullptr));
  } while (key && issuer && X509_check_private_key(issuer.get(), key.get()) != 1);
  if (!key || !issuer)
    return Error{Code::kInvalidArgument,
                 "the CA's key is unreadable, or belongs to none of its certificates"};
  extensions.insert(extensions.end(), {{NID_basic_constraints, "critical,CA:FALSE"},
                                       {NID_key_usage, "critical,digitalSignature"},
                                       {NID_subject_key_identifier, "hash"},
                                       {NID_authority_key_identifier, "keyid,issuer"}});
  return sign_new(common_name, days, extensions, issuer.get(), key.get());
}

Result<std::string> alternative_name(std::string host) {
  constexpr std::string_view kInHostName =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_*";
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  in6_addr address{};
  if (inet_pton(AF_INET, host.c_str(), &address) == 1 ||
      inet_pton(AF_INET6, host.c_str(), &address) == 1)
    return "IP:" + host;
  if (!host.empty() && host.find_first_not_of(kInHostName) == std::string::npos)
    return "DNS:" + host;
  return Error{Code::kInvalidArgument,
               "\"" + printable(host) + "\" is not a host name or an IP address; give no port"};
}

}  // namespace

Certificate make_authority(int days) {
  return sign_new(std::string(kAuthorityName) + to_hex(secure_random(4)), days,
                  {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                   {NID_key_usage, "critical,keyCertSign,cRLSign"},
                   {NID_subject_key_identifier, "hash"}},
                  nullptr, nullptr);
}

std::string without_replaced_authorities(const Certificate& authority) {
  const KeyPtr key = key_of(authority);
  if (!key) return authority.certificate;
  const BioPtr all = reader_of(authority.certificate);
  std::string kept;
  while (const X509Ptr one{PEM_read_bio_X509(all.get(), nullptr, nullptr, nullptr)}) {
    std::array<char, kMaxCommonName + 1> name{};
    X509_NAME_get_text_by_NID(X509_get_subject_name(one.get()), NID_commonName, name.data(),
                              name.size());
    if (std::string_view(name.data()).starts_with(kAuthorityName) &&
        X509_check_private_key(one.get(), key.get()) != 1)
      continue;
    kept += pem_written_by([&](BIO* out) { return PEM_write_bio_X509(out, one.get()); });
  }
  return kept;
}

Result<Certificate> issue_server_certificate(const Certificate& authority,
                                             const std::string& common_name,
                                             const std::vector<std::string>& hosts, int days) {
  if (hosts.empty())
    return Error{Code::kInvalidArgument, "a broker needs a host name or an IP address"};
  std::string names;
  for (const std::string& host : hosts) {
    ASSIGN(const std::string name, alternative_name(host));
    names += (names.empty() ? "" : ",") + name;
  }
  return issue(authority, common_name, days,
               {{NID_ext_key_usage, "serverAuth"}, {NID_subject_alt_name, names}});
}

Result<Certificate> issue_client_certificate(const Certificate& authority, const std::string& user,
                                             int days) {
  return issue(authority, user, days, {{NID_ext_key_usage, "clientAuth"}});
}

Result<std::vector<std::string>> hosts_in_certificate(const std::string& pem) {
  const X509Ptr certificate(PEM_read_bio_X509(reader_of(pem).get(), nullptr, nullptr, nullptr));
  if (!certificate) return Error{Code::kInvalidArgument, "expected a certificate in PEM format"};
  const std::unique_ptr<GENERAL_NAMES, Freeing<GENERAL_NAMES_free>> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate.get(), NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const auto* value = static_cast<const ASN1_STRING*>(
        GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type));
    if (type != GEN_DNS && type != GEN_IPADD) continue;
    const ByteView bytes(ASN1_STRING_get0_data(value),
                         static_cast<size_t>(ASN1_STRING_length(value)));
    std::array<char, INET6_ADDRSTRLEN> text{};
    if (type == GEN_DNS) {
      hosts.emplace_back(text_of(bytes));
    } else if (bytes.size() == sizeof(in_addr) || bytes.size() == sizeof(in6_addr)) {
      hosts.emplace_back(inet_ntop(bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6,
                                   bytes.data(), text.data(), text.size()));
    }
  }
  return hosts;
}

}  // namespace strandlog::security

#include "wire/stream/tls_files.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <sstream>
#include <system_error>

#include "base/bytes.h"
#include "base/option_types.h"
#include "base/quantity_text.h"
#include "base/text_file.h"
#include "wire/host_address.h"

namespace strandlog::wire {
namespace {

constexpr size_t kMaxTlsFileBytes = 4u << 20;
constexpr const char* kConvertBinary =
    "; convert a PKCS #12 or JKS store to PEM, for example with `openssl pkcs12`";

using MemoryBio = std::unique_ptr<BIO, decltype(&BIO_free)>;

MemoryBio bio_of(const std::string& bytes) {
  return {BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())), BIO_free};
}

Error unusable_file(const std::string& path, const std::string& why) {
  ERR_clear_error();
  return {Code::kInvalidArgument, "cannot use " + path + ": " + why};
}

/// UTF-8 without blanks around the lines. Empty if the file has no PEM block.
Result<std::string> pem_text_of(const std::string& path, const std::string& bytes) {
  ASSIGN(const std::string text, decode_if_pem(path, bytes));
  std::string clean;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (!trimmed(line).empty()) clean.append(trimmed(line)).append("\n");
    // A blank line ends the headers of a key in OpenSSL's traditional format.
    if (trimmed(line).starts_with("DEK-Info:")) clean += "\n";
  }
  return clean;
}

std::shared_ptr<EVP_PKEY> decode_key(const std::string& bytes, bool is_pem,
                                     const std::string& password, bool& is_encrypted) {
  struct Prompt {
    const std::string& password;
    bool& was_asked;
  } prompt{password, is_encrypted};
  const auto give_password = [](char* buffer, int size, int, void* data) {
    const auto* asked = static_cast<Prompt*>(data);
    asked->was_asked = true;
    return static_cast<int>(asked->password.copy(buffer, static_cast<size_t>(size)));
  };
  EVP_PKEY* key =
      is_pem ? PEM_read_bio_PrivateKey(bio_of(bytes).get(), nullptr, give_password, &prompt)
             : d2i_PrivateKey_bio(bio_of(bytes).get(), nullptr);
  if (!key && !is_pem)
    key = d2i_PKCS8PrivateKey_bio(bio_of(bytes).get(), nullptr, give_password, &prompt);
  return {key, EVP_PKEY_free};
}

Validity validity_of(const X509* certificate) {
  const auto seconds = [](const ASN1_TIME* time) -> int64_t {
    std::tm parts{};
    return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
  };
  return {seconds(X509_get0_notBefore(certificate)), seconds(X509_get0_notAfter(certificate))};
}

std::string named(const X509* certificate) {
  return "the certificate \"" + subject_of(certificate) + "\"";
}

std::string flaw_of_dates(const X509* certificate, int64_t now) {
  const auto [from, until] = validity_of(certificate);
  if (now < from) return named(certificate) + " is not valid before " + utc_text(from);
  return now > until ? named(certificate) + " expired on " + utc_text(until) : "";
}

bool has_issued(X509* issuer, X509* certificate) {
  return X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(certificate)) == 0 &&
         X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
}

bool is_for_host(X509* certificate, const std::string& host) {
  if (!is_ip_address(host))
    return X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1;
  const std::string ip = host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
  return X509_check_ip_asc(certificate, ip.c_str(), 0) == 1;
}

}  // namespace

Result<std::string> read_tls_file(const std::string& path) {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen(path.c_str(), "rbe"), std::fclose);
  std::string bytes;
  std::array<char, 4096> block{};
  while (file && std::feof(file.get()) == 0 && std::ferror(file.get()) == 0) {
    bytes.append(block.data(), std::fread(block.data(), 1, block.size(), file.get()));
    if (bytes.size() > kMaxTlsFileBytes) return unusable_file(path, "it is larger than 4 MiB");
  }
  if (!file || std::ferror(file.get()) != 0)
    return unusable_file(path, std::generic_category().message(errno));
  if (bytes.empty()) return unusable_file(path, "it is empty");
  return bytes;
}

Result<std::string> decode_if_pem(const std::string& name, const std::string& bytes) {
  std::string text;
  const auto decoded = TextDecoder().decode(bytes, true, text);
  if ((text + bytes).find("-----BEGIN") == std::string::npos) return std::string();
  if (!decoded.ok()) return unusable_file(name, decoded.error().text);
  return text;
}

Result<Certificates> read_certificates(const std::string& path) {
  ASSIGN(const std::string bytes, read_tls_file(path));
  ASSIGN(const std::string pem, pem_text_of(path, bytes));
  const MemoryBio input = bio_of(pem.empty() ? bytes : pem);
  const auto no_password = [](char*, int, int, void*) { return 0; };
  Certificates all;
  while (X509* next = pem.empty()
                          ? d2i_X509_bio(input.get(), nullptr)
                          : PEM_read_bio_X509_AUX(input.get(), nullptr, no_password, nullptr))
    all.emplace_back(next, X509_free);
  // OpenSSL skips a block whose first line is damaged, so the blocks are counted too.
  constexpr std::string_view kBoundary = " CERTIFICATE-";
  size_t boundaries = 0;
  for (size_t at = pem.find(kBoundary); at != std::string::npos; at = pem.find(kBoundary, at + 1))
    ++boundaries;
  if (boundaries > 2 * all.size())
    return unusable_file(path, "a certificate in it is incomplete, or is not valid PEM");
  if (all.empty())
    return unusable_file(path, std::string("it has no certificate in PEM or DER format") +
                                   (pem.empty() ? kConvertBinary : ""));
  ERR_clear_error();
  return all;
}

Result<std::shared_ptr<EVP_PKEY>> read_private_key(const std::string& path,
                                                   const std::string& password_path) {
  std::string password;
  if (!password_path.empty()) {
    ASSIGN(password, read_password_file(password_path, "the password file of " + path));
  }
  ASSIGN(const std::string bytes, read_tls_file(path));
  ASSIGN(const std::string pem, pem_text_of(path, bytes));
  bool is_encrypted = false;
  auto key = decode_key(pem.empty() ? bytes : pem, !pem.empty(), password, is_encrypted);
  ERR_clear_error();
  if (key) return key;
  if (!is_encrypted)
    return unusable_file(path, std::string("it has no private key in PEM or DER format") +
                                   (pem.empty() ? kConvertBinary : ""));
  return unusable_file(path,
                       password_path.empty()
                           ? "the key is encrypted: set ssl.key.password.location"
                           : "the password in " + password_path + " does not decrypt the key");
}

std::string flaw_of_chain(const Certificates& chain, EVP_PKEY* key,
                          const std::vector<std::string>& hosts, int64_t now) {
  const auto own = std::ranges::find_if(
      chain, [key](const auto& one) { return X509_check_private_key(one.get(), key) == 1; });
  if (own == chain.end()) return "the private key belongs to none of its certificates";
  if (own != chain.begin())
    return "the order is wrong: " + named(own->get()) + " must come first, and then its issuers";
  for (size_t i = 0; i < chain.size(); ++i) {
    X509* certificate = chain[i].get();
    // A CA can appear twice, for example when another one has cross-signed it.
    const auto is_its_child = [&](const auto& earlier) {
      return has_issued(certificate, earlier.get());
    };
    if (i > 0 && std::ranges::none_of(std::span(chain).first(i), is_its_child))
      return named(certificate) + " has not issued one before it: correct the order, or remove it";
    if (std::string flaw = flaw_of_dates(certificate, now); !flaw.empty()) return flaw;
    if (X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, i > 0 ? 1 : 0) <= 0)
      return "the key usage of " + named(certificate) + " does not allow " +
             (i > 0 ? "a CA for TLS servers" : "a TLS server (serverAuth)");
  }
  for (const std::string& host : hosts) {
    if (!is_for_host(own->get(), host))
      return named(own->get()) + " does not have the advertised name " + host +
             " among its subject alternative names";
  }
  return {};
}

std::string flaw_of_authorities(const Certificates& authorities, int64_t now) {
  const auto is_valid = [now](const auto& one) { return flaw_of_dates(one.get(), now).empty(); };
  return std::ranges::any_of(authorities, is_valid) ? ""
                                                    : flaw_of_dates(authorities.front().get(), now);
}

Validity first_to_expire(const Certificates& chain, const Certificates& authorities) {
  const auto until = [](const auto& one) { return validity_of(one.get()).until; };
  Certificates all = chain;
  for (size_t depth = 0; depth < authorities.size(); ++depth) {
    if (has_issued(all.back().get(), all.back().get())) break;
    Certificates issuers = authorities;
    std::erase_if(issuers,
                  [&](const auto& one) { return !has_issued(one.get(), all.back().get()); });
    if (issuers.empty()) break;
    all.push_back(*std::ranges::max_element(issuers, {}, until));
  }
  return validity_of(std::ranges::min_element(all, {}, until)->get());
}

std::string subject_of(const X509* certificate) {
  const MemoryBio out(BIO_new(BIO_s_mem()), BIO_free);
  X509_NAME_print_ex(out.get(), X509_get_subject_name(certificate), 0,
                     XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
  char* data = nullptr;
  const long size = BIO_ctrl(out.get(), BIO_CTRL_INFO, 0, static_cast<void*>(&data));
  return size > 0 ? std::string(data, static_cast<size_t>(size)) : "";
}

}  // namespace strandlog::wire

// Reading and checking the files of a TLS server. Each error names its file and its cause.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"

struct x509_st;
struct evp_pkey_st;

namespace strandlog::wire {

using Certificates = std::vector<std::shared_ptr<x509_st>>;

/// The bytes of a file of at most 4 MiB.
Result<std::string> read_tls_file(const std::string& path);
/// The text of a file that has a PEM block. Empty for any other, such as DER or PKCS #12.
Result<std::string> decode_if_pem(const std::string& name, const std::string& bytes);
/// At least one, from PEM in any text encoding, or from DER.
Result<Certificates> read_certificates(const std::string& path);
/// From PEM or DER. `password_path` names a file of one line; it is empty for an unencrypted key.
Result<std::shared_ptr<evp_pkey_st>> read_private_key(const std::string& path,
                                                      const std::string& password_path);

/// In seconds since 1970.
struct Validity {
  int64_t from = 0;
  int64_t until = 0;
};

/// Why a client that connects to one of `hosts` at `now` would refuse the chain: its key, order,
/// dates, usage or names. Empty if nothing is wrong.
std::string flaw_of_chain(const Certificates& chain, evp_pkey_st* key,
                          const std::vector<std::string>& hosts, int64_t now);
/// Empty if one of them is valid at `now`.
std::string flaw_of_authorities(const Certificates& authorities, int64_t now);
/// Of the certificate that expires first, in the chain and among its issuers in `authorities`.
Validity first_to_expire(const Certificates& chain, const Certificates& authorities);
/// In the form of RFC 2253, such as "CN=app,O=Example".
std::string subject_of(const x509_st* certificate);

}  // namespace strandlog::wire

// A small certificate authority: ECDSA P-256 certificates for brokers and clients.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace strandlog::security {

/// Both in PEM.
struct Certificate {
  std::string certificate;
  std::string key;
};

Certificate make_authority(int days);
/// The certificates in the PEM text, without those that make_authority() made for other keys.
std::string without_replaced_authorities(const Certificate& authority);
/// For a server with these host names and IP addresses. A client cannot log in with it.
Result<Certificate> issue_server_certificate(const Certificate& authority,
                                             const std::string& common_name,
                                             const std::vector<std::string>& hosts, int days);
Result<Certificate> issue_client_certificate(const Certificate& authority, const std::string& user,
                                             int days);
/// The host names and IP addresses of a server's certificate.
Result<std::vector<std::string>> hosts_in_certificate(const std::string& pem);

}  // namespace strandlog::security

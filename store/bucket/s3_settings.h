// S3Settings: where the S3 server is, and where its credentials come from.
#pragma once

#include <string>

#include "base/options.h"
#include "store/bucket/aws_profiles.h"

namespace strandlog::store {

struct S3Settings {
  std::string endpoint;  ///< empty: Amazon S3
  std::string region;
  std::string authorities;
  std::string addressing;
  std::string encryption, kms_key;
  std::string profile;
  bool requires_profile = false;  ///< a setting has named it, rather than the environment
  // The sources of credentials. The first that is set counts.
  std::string credentials_file;
  S3Credentials environment;
  std::string token_file, role, role_session, token_service;
  std::string metadata_url;
  std::vector<std::string> shared_files;
  std::string container_url, container_token, container_token_file;
  std::string default_metadata_url;

  std::string amazon_host(const std::string& service) const;

  /// From the values of s3_options(), and the AWS variables of the environment. kInvalidArgument.
  static Result<S3Settings> from(const OptionValues& values);
};

/// The token must not cross a network in the clear, so plain HTTP may lead only to this machine or
/// to the agents of ECS and EKS.
bool is_container_url_allowed(const std::string& url);

}  // namespace strandlog::store

// The profiles in AWS's credentials and config files. Errors quote no value of a file.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"

namespace strandlog::store {

struct S3Credentials {
  std::string key_id, secret, session_token;
  bool operator==(const S3Credentials&) const = default;
};

/// By their names in lower case. A nested one has a name such as "s3.endpoint_url".
using AwsProfile = std::map<std::string, std::string>;
using AwsProfiles = std::map<std::string, AwsProfile>;

std::string without_blanks(std::string_view text);

/// Lines before the first section belong to "default". Later values replace earlier ones.
AwsProfiles parse_aws_profiles(std::string_view text, AwsProfiles earlier = {});
/// Skips the files that cannot be opened, as the SDKs do. One that is not text is an error, because
/// it may name the endpoint.
Result<AwsProfiles> read_aws_profiles(const std::vector<std::string>& files);

Result<S3Credentials> keys_of(AwsProfile profile);
/// Those of "default" if the text lacks `profile` and `falls_back` is set.
Result<S3Credentials> parse_s3_credentials(std::string_view text,
                                           const std::string& profile = "default",
                                           bool falls_back = false);

bool fits_header(std::string_view value);
/// kInvalidArgument unless they are complete, and can stand in a header.
Result<void> check_s3_credentials(const S3Credentials& credentials);

}  // namespace strandlog::store

#include "store/bucket/s3_settings.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "store/bucket/http_client.h"

namespace strandlog::store {
namespace {

std::string variable(const char* name, const std::string& fallback = {}) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != 0 ? without_blanks(value) : fallback;
}

Result<void> normalize_server(std::string& url, const std::string& what) {
  if (url.ends_with('/')) url.pop_back();
  if (url.empty()) return {};
  const bool is_http = url.starts_with("http://") || url.starts_with("https://");
  const std::string host = is_http ? url.substr(url.find('/') + 2) : "";
  if (!host.empty() && host.front() != '/' && url_encode(host, ":[]/") == host) return {};
  return Error{Code::kInvalidArgument, what + " must be http://HOST[:PORT] or https://HOST[:PORT]"};
}

/// In the order of the AWS tools. `service` is in lower case. Empty if none is configured.
std::string configured_endpoint(AwsProfiles profiles, const std::string& name,
                                const std::string& service, const char* service_variable) {
  AwsProfile& profile = profiles[name];
  const std::string ignores =
      variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", profile["ignore_configured_endpoint_urls"]);
  if (strcasecmp(ignores.c_str(), "true") == 0) return {};
  const std::string own = profiles["services " + profile["services"]][service + ".endpoint_url"];
  return variable(service_variable,
                  variable("AWS_ENDPOINT_URL", own.empty() ? profile["endpoint_url"] : own));
}

void read_credential_variables(S3Settings& settings) {
  settings.environment = {variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
                          variable("AWS_SESSION_TOKEN")};
  settings.token_file = variable("AWS_WEB_IDENTITY_TOKEN_FILE");
  settings.role = variable("AWS_ROLE_ARN");
  settings.role_session = variable("AWS_ROLE_SESSION_NAME", "strandlog");
  const std::string path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  settings.container_url =
      path.empty() ? variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") : "http://169.254.170.2" + path;
  settings.container_token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
  settings.container_token_file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  if (strcasecmp(variable("AWS_EC2_METADATA_DISABLED").c_str(), "true") == 0) return;
  // An instance's session token must not reach another server by accident.
  settings.default_metadata_url =
      variable("AWS_EC2_METADATA_SERVICE_ENDPOINT",
               settings.endpoint.empty() ? "http://169.254.169.254" : "");
  if (settings.default_metadata_url.ends_with('/')) settings.default_metadata_url.pop_back();
}

}  // namespace

Result<S3Settings> S3Settings::from(const OptionValues& values) {
  const auto option = [&](const std::string& name, const std::string& fallback = {}) {
    return values.has("archive.s3." + name) ? values.text("archive.s3." + name) : fallback;
  };
  S3Settings settings;
  settings.credentials_file = option("credentials.file");
  settings.metadata_url = option("metadata.url");
  settings.profile = option("profile", variable("AWS_PROFILE", "default"));
  settings.requires_profile = !option("profile").empty();
  if (settings.credentials_file.empty()) {
    const std::string folder = variable("HOME") + "/.aws/";
    settings.shared_files = {variable("AWS_CONFIG_FILE", folder + "config"),
                             variable("AWS_SHARED_CREDENTIALS_FILE", folder + "credentials")};
  }
  ASSIGN(AwsProfiles profiles, read_aws_profiles(settings.shared_files));
  AwsProfile profile = profiles[settings.profile];
  profile.try_emplace("region", "us-east-1");
  settings.endpoint = option(
      "endpoint", configured_endpoint(profiles, settings.profile, "s3", "AWS_ENDPOINT_URL_S3"));
  settings.region =
      option("region", variable("AWS_REGION", variable("AWS_DEFAULT_REGION", profile["region"])));
  settings.authorities = option("ca.file", variable("AWS_CA_BUNDLE", profile["ca_bundle"]));
  settings.addressing = option("addressing");
  if (const std::string style = profile["s3.addressing_style"];
      (settings.addressing.empty() || settings.addressing == "auto") &&
      (style == "path" || style == "virtual"))
    settings.addressing = style;
  settings.token_service =
      configured_endpoint(profiles, settings.profile, "sts", "AWS_ENDPOINT_URL_STS");
  if (settings.token_service.empty())
    settings.token_service = "https://" + settings.amazon_host("sts");
  settings.kms_key = option("kms.key.id");
  settings.encryption = option("encryption", settings.kms_key.empty() ? "" : "aws:kms");
  if (settings.encryption == "aes256") settings.encryption = "AES256";
  read_credential_variables(settings);

  if (settings.region.empty() || url_encode(settings.region) != settings.region)
    return Error{Code::kInvalidArgument, "archive.s3.region must be a name such as eu-west-1"};
  if (!settings.kms_key.empty() &&
      (settings.encryption == "AES256" || !fits_header(settings.kms_key)))
    return Error{Code::kInvalidArgument,
                 "archive.s3.kms.key.id must be a key's ID or ARN, and does not go with AES256"};
  TRY(normalize_server(settings.endpoint, "archive.s3.endpoint"));
  TRY(normalize_server(settings.metadata_url, "archive.s3.metadata.url"));
  TRY(normalize_server(settings.token_service, "AWS_ENDPOINT_URL_STS"));
  return settings;
}

std::string S3Settings::amazon_host(const std::string& service) const {
  return service + "." + region + ".amazonaws.com" + (region.starts_with("cn-") ? ".cn" : "");
}

bool is_container_url_allowed(const std::string& url) {
  if (url.starts_with("https://")) return true;
  for (const char* host :
       {"127.0.0.1", "localhost", "[::1]", "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"}) {
    const std::string prefix = std::string("http://") + host;
    if (!url.starts_with(prefix)) continue;
    const std::string rest = url.substr(prefix.size()) + "/";
    if (rest[rest.front() == ':' ? rest.find_first_not_of("0123456789", 1) : 0] == '/') return true;
  }
  return false;
}

}  // namespace strandlog::store

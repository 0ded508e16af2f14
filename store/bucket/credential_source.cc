#include "store/bucket/credential_source.h"

#include <nlohmann/json.hpp>

#include "base/printable.h"
#include "base/security/crypto.h"
#include "base/text_file.h"
#include "store/bucket/s3_protocol.h"
#include "store/bucket/xml.h"

namespace strandlog::store {
namespace {
// An instance gets new credentials at least five minutes before the old ones expire.
constexpr std::chrono::seconds kReloadTemporaryAfter{240}, kReloadAfter{1};
constexpr long kAgentTimeoutMs = 5000, kTokenServiceTimeoutMs = 30'000;
constexpr size_t kMaxCredentialBytes = 1u << 20;
constexpr int kMaxChainedRoles = 4;

S3Credentials credentials_in_json(const std::string& body) {
  const auto json = nlohmann::json::parse(body, nullptr, false);
  const auto field = [&](const char* name) {
    const auto value = json.find(name);
    return value != json.end() && value->is_string() ? value->get<std::string>() : "";
  };
  return {field("AccessKeyId"), field("SecretAccessKey"), field("Token")};
}

bool needs_another_program(const AwsProfile& profile) {
  return profile.contains("credential_process") || profile.contains("sso_account_id");
}

}  // namespace

Result<S3Credentials> CredentialSource::get() {
  const std::lock_guard lock(mutex_);
  if (current_ && std::chrono::steady_clock::now() < reload_at_) return *current_;
  Result<S3Credentials> loaded = load();
  if (loaded.ok()) {
    if (const auto valid = check_s3_credentials(*loaded); !valid.ok()) loaded = valid.error();
  }
  const bool lasts = loaded.ok() && settings_.credentials_file.empty();
  reload_at_ = std::chrono::steady_clock::now() + (lasts ? kReloadTemporaryAfter : kReloadAfter);
  if (loaded.ok() || !current_ || !current_->ok()) current_ = std::move(loaded);
  return *current_;
}

void CredentialSource::forget() {
  const std::lock_guard lock(mutex_);
  current_.reset();
}

Result<S3Credentials> CredentialSource::load() {
  if (!settings_.credentials_file.empty()) {
    ASSIGN(const std::string text,
           read_text_file(settings_.credentials_file, "the S3 credentials file"));
    return parse_s3_credentials(text, settings_.profile, !settings_.requires_profile);
  }
  ASSIGN(AwsProfiles profiles, read_aws_profiles(settings_.shared_files));
  if (settings_.requires_profile) return from_profile(profiles, settings_.profile, 0);
  if (!settings_.environment.key_id.empty()) return settings_.environment;
  if (!settings_.token_file.empty())
    return assume_role_with_token(settings_.role, settings_.token_file);
  if (!settings_.metadata_url.empty()) return ask_instance(settings_.metadata_url);
  const AwsProfile& profile = profiles[settings_.profile];
  const bool is_missing = profile.empty() && settings_.profile != "default";
  if (is_missing || profile.contains("aws_access_key_id") || profile.contains("role_arn") ||
      needs_another_program(profile))
    return from_profile(profiles, settings_.profile, 0);
  if (!settings_.container_url.empty()) return ask_container();
  Error none{Code::kDenied,
             "there are no S3 credentials: set archive.s3.credentials.file, or AWS_ACCESS_KEY_ID "
             "and AWS_SECRET_ACCESS_KEY"};
  if (settings_.default_metadata_url.empty()) return none;
  auto instance = ask_instance(settings_.default_metadata_url);
  if (instance.ok()) return instance;
  return Error{none.code, none.text + " (" + instance.error().text + ")"};
}

Result<S3Credentials> CredentialSource::from_profile(AwsProfiles& profiles, const std::string& name,
                                                     int depth) {
  const auto fault = [&](const char* what) {
    return Error{Code::kDenied, "the AWS profile [" + printable(name) + "] " + what};
  };
  AwsProfile profile = profiles[name];
  if (profile.empty()) return fault("does not exist, or its file cannot be read");
  const std::string role = profile["role_arn"];
  if (profile.contains("aws_access_key_id") && (role.empty() || depth > 0)) return keys_of(profile);
  if (role.empty())
    return fault(
        "has no keys and no role_arn; single sign-on and credential_process are not supported");
  if (profile.contains("web_identity_token_file"))
    return assume_role_with_token(role, profile["web_identity_token_file"]);
  if (depth == kMaxChainedRoles) return fault("is in a chain of more than four roles");

  Result<S3Credentials> caller = fault("has no usable source_profile or credential_source");
  const std::string source = profile["credential_source"];
  const std::string& instance =
      settings_.metadata_url.empty() ? settings_.default_metadata_url : settings_.metadata_url;
  if (profile.contains("source_profile"))
    caller = from_profile(profiles, profile["source_profile"], depth + 1);
  if (source == "Environment") caller = settings_.environment;
  if (source == "EcsContainer") caller = ask_container();
  if (source == "Ec2InstanceMetadata" && !instance.empty()) caller = ask_instance(instance);
  if (!caller.ok()) return caller;
  TRY(check_s3_credentials(*caller));
  std::string arguments = "RoleArn=" + url_encode(role);
  if (profile.contains("external_id"))
    arguments += "&ExternalId=" + url_encode(profile["external_id"]);
  return ask_token_service("AssumeRole", arguments, &*caller);
}

// The body of an error may repeat the token, so only its status is reported.
Result<std::string> CredentialSource::fetch(HttpClient::Request request, long timeout_ms) {
  request.timeout_ms = timeout_ms;
  request.max_response_bytes = kMaxCredentialBytes;
  const auto response = http_.send(request);
  if (response.ok() && response->status == 200) return std::string(response->body.text());
  return Error{Code::kDenied, "cannot get credentials from " + request.url + ": " +
                                  (response.ok() ? "HTTP " + std::to_string(response->status)
                                                 : response.error().text)};
}

Result<S3Credentials> CredentialSource::assume_role_with_token(const std::string& role,
                                                               const std::string& file) {
  ASSIGN(const std::string token, read_password_file(file, "the web identity token"));
  return ask_token_service("AssumeRoleWithWebIdentity",
                           "RoleArn=" + url_encode(role) + "&WebIdentityToken=" + url_encode(token),
                           nullptr);
}

Result<S3Credentials> CredentialSource::ask_token_service(const std::string& action,
                                                          const std::string& arguments,
                                                          const S3Credentials* caller) {
  const std::string form = "Action=" + action + "&Version=2011-06-15&RoleSessionName=" +
                           url_encode(settings_.role_session) + "&" + arguments;
  HttpClient::Request request{"POST",
                              settings_.token_service + "/",
                              {{"content-type", "application/x-www-form-urlencoded"}},
                              {Bytes::copy(form)}};
  if (caller) {
    request.headers["x-amz-content-sha256"] =
        security::to_hex(security::digest(security::Hash::kSha256, form));
    request = sign_s3_request(request, *caller, settings_.region, std::time(nullptr), "sts");
  }
  ASSIGN(const std::string body, fetch(request, kTokenServiceTimeoutMs));
  ASSIGN(const XmlTexts xml, parse_xml(body));
  const std::string path = "/" + action + "Response/" + action + "Result/Credentials/";
  return S3Credentials{xml.first(path + "AccessKeyId"), xml.first(path + "SecretAccessKey"),
                       xml.first(path + "SessionToken")};
}

Result<S3Credentials> CredentialSource::ask_container() {
  if (!is_container_url_allowed(settings_.container_url))
    return Error{Code::kDenied,
                 "AWS_CONTAINER_CREDENTIALS_FULL_URI must use HTTPS, or name this machine or the "
                 "container agent"};
  std::string token = settings_.container_token;
  if (!settings_.container_token_file.empty()) {
    ASSIGN(token, read_password_file(settings_.container_token_file, "the container's token"));
  }
  if (!fits_header(token)) return Error{Code::kDenied, "the container's token is not printable"};
  HttpClient::Request request{"GET", settings_.container_url};
  if (!token.empty()) request.headers["authorization"] = token;
  ASSIGN(const std::string body, fetch(request, kAgentTimeoutMs));
  return credentials_in_json(body);
}

Result<S3Credentials> CredentialSource::ask_instance(const std::string& url) {
  HttpClient::Request request{
      "PUT", url + "/latest/api/token", {{"x-aws-ec2-metadata-token-ttl-seconds", "60"}}};
  ASSIGN(const std::string token, fetch(request, kAgentTimeoutMs));
  request = {"GET",
             url + "/latest/meta-data/iam/security-credentials/",
             {{"x-aws-ec2-metadata-token", url_encode(token, "+/=")}}};
  ASSIGN(const std::string roles, fetch(request, kAgentTimeoutMs));
  request.url += url_encode(roles.substr(0, roles.find('\n')), "+=,@");
  ASSIGN(const std::string body, fetch(request, kAgentTimeoutMs));
  return credentials_in_json(body);
}

}  // namespace strandlog::store

#include "store/bucket/credential_source.h"

#include <nlohmann/json.hpp>

#include "base/text_file.h"
#include "store/bucket/xml.h"

namespace strandlog::store {
namespace {
// An instance gets new credentials at least five minutes before the old ones expire.
constexpr std::chrono::seconds kReloadTemporaryAfter{240}, kReloadAfter{1};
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
    return parse_s3_credentials(text);
  }
  if (!settings_.environment.key_id.empty()) return settings_.environment;
  if (!settings_.token_file.empty()) return assume_role();
  if (!settings_.metadata_url.empty()) return ask_instance();
  return Error{Code::kDenied,
               "there are no S3 credentials: set archive.s3.credentials.file, or AWS_ACCESS_KEY_ID "
               "and AWS_SECRET_ACCESS_KEY"};
}

// The body of an error may repeat the token, so only its status is reported.
Result<std::string> CredentialSource::fetch(const HttpClient::Request& request) {
  const auto response = http_.send(request);
  if (response.ok() && response->status == 200) return std::string(response->body.text());
  return Error{Code::kDenied, "cannot get credentials from " + request.url + ": " +
                                  (response.ok() ? "HTTP " + std::to_string(response->status)
                                                 : response.error().text)};
}

Result<S3Credentials> CredentialSource::assume_role() {
  ASSIGN(const std::string token,
         read_password_file(settings_.token_file, "the web identity token"));
  const std::string form =
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=strandlog&RoleArn=" +
      url_encode(settings_.role) + "&WebIdentityToken=" + url_encode(token);
  const HttpClient::Request request{"POST",
                                    settings_.token_service + "/",
                                    {{"content-type", "application/x-www-form-urlencoded"}},
                                    {Bytes::copy(form)}};
  ASSIGN(const std::string body, fetch(request));
  ASSIGN(const XmlTexts xml, parse_xml(body));
  const std::string path =
      "/AssumeRoleWithWebIdentityResponse/AssumeRoleWithWebIdentityResult/Credentials/";
  return S3Credentials{xml.first(path + "AccessKeyId"), xml.first(path + "SecretAccessKey"),
                       xml.first(path + "SessionToken")};
}

Result<S3Credentials> CredentialSource::ask_instance() {
  HttpClient::Request request{"PUT",
                              settings_.metadata_url + "/latest/api/token",
                              {{"x-aws-ec2-metadata-token-ttl-seconds", "60"}}};
  ASSIGN(const std::string token, fetch(request));
  request = {"GET",
             settings_.metadata_url + "/latest/meta-data/iam/security-credentials/",
             {{"x-aws-ec2-metadata-token", url_encode(token, "+/=")}}};
  ASSIGN(const std::string roles, fetch(request));
  request.url += url_encode(roles.substr(0, roles.find('\n')), "+=,@");
  ASSIGN(const std::string body, fetch(request));
  const auto json = nlohmann::json::parse(body, nullptr, false);
  const auto field = [&](const char* name) {
    const auto value = json.find(name);
    return value != json.end() && value->is_string() ? value->get<std::string>() : "";
  };
  return S3Credentials{field("AccessKeyId"), field("SecretAccessKey"), field("Token")};
}

}  // namespace strandlog::store

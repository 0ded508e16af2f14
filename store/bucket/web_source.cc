#include "store/bucket/web_source.h"

#include "base/printable.h"
#include "base/text_file.h"

namespace strandlog::store {
namespace {

Result<HttpClient::Headers> credential_headers(const WebSource::Settings& settings) {
  HttpClient::Headers headers;
  if (!settings.token_file.empty()) {
    ASSIGN(const std::string token, read_password_file(settings.token_file, "the token file"));
    headers["Authorization"] = "Bearer " + token;
  } else if (!settings.user_info_file.empty()) {
    ASSIGN(const std::string info,
           read_password_file(settings.user_info_file, "the user info file"));
    if (info.find(':') == std::string::npos)
      return Error{Code::kInvalidArgument, "the user info file must have USER:PASSWORD"};
    headers["Authorization"] = "Basic " + base64(info);
  }
  return headers;
}

}  // namespace

Result<void> WebSource::Settings::check() const {
  const size_t host = url.find("://") + 3;
  if (!(url.starts_with("http://") || url.starts_with("https://")) || host == url.size() ||
      url[host] == '/' || url.find_first_of("?#, ") != std::string::npos)
    return Error{Code::kInvalidArgument, "expected one http:// or https:// URL, without a query"};
  if (url.find('@') != std::string::npos)
    return Error{Code::kInvalidArgument,
                 "USER:PASSWORD belongs in the user info file, because others can see the URL"};
  if (!token_file.empty() && !user_info_file.empty())
    return Error{Code::kInvalidArgument, "give either a token file or a user info file"};
  if (!authorities.empty()) TRY(read_text_file(authorities, "the CA file"));
  TRY(credential_headers(*this));
  return {};
}

Result<std::string> WebSource::get(const std::string& path, long timeout_ms, size_t max_bytes,
                                   std::string_view missing_mark) {
  const auto headers = credential_headers(settings_);
  if (!headers.ok()) return Error{Code::kIo, headers.error().text};
  std::string url = settings_.url;
  while (!path.empty() && url.ends_with('/')) url.pop_back();
  ASSIGN(const auto response, client_.send({.method = "GET",
                                            .url = url + path,
                                            .headers = *headers,
                                            .timeout_ms = timeout_ms,
                                            .max_response_bytes = max_bytes}));
  if (response.status == 200) return std::string(response.body.text());
  if (response.status == 404 && response.body.text().find(missing_mark) == std::string_view::npos)
    return Error{Code::kIo, "HTTP status 404: check the URL"};
  const Code code = response.status == 404   ? Code::kNotFound
                    : response.status == 403 ? Code::kDenied
                                             : Code::kIo;
  return Error{code, "HTTP status " + std::to_string(response.status)};
}

}  // namespace strandlog::store

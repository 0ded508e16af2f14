#include "store/bucket/s3_protocol.h"

#include <algorithm>
#include <ctime>

#include "base/printable.h"
#include "base/security/crypto.h"
#include "store/bucket/xml.h"

namespace strandlog::store {
namespace {

using Kind = ObjectRequest::Kind;
constexpr std::string_view kS3Scheme = "s3://";
constexpr const char* kPayloadHash = "x-amz-content-sha256";
constexpr size_t kMaxErrorCode = 64;

size_t key_begin(const std::string& url) { return url.find('/', kS3Scheme.size()) + 1; }

std::string bucket_url(const std::string& bucket, const S3Settings& settings) {
  const bool is_amazon = settings.endpoint.empty();
  std::string server = is_amazon ? "https://" + settings.amazon_host("s3") : settings.endpoint;
  // Amazon's certificate does not cover a name with more dots.
  const bool prefers_host = is_amazon && bucket.find_first_of("._") == std::string::npos;
  if (settings.addressing == "virtual" || (prefers_host && settings.addressing != "path"))
    return server.insert(server.find("//") + 2, bucket + ".");
  return server + "/" + bucket;
}

// The message of an error may repeat credentials, so only its code is reported.
Error s3_error(long status, const std::string& code) {
  const std::string text =
      "HTTP " + std::to_string(status) + " " + printable(code.substr(0, kMaxErrorCode));
  if (code == "NoSuchKey") return {Code::kNotFound, "the object is missing"};
  if (code == "RequestTimeTooSkewed" || code == "ExpiredToken") return {Code::kStale, text};
  if (status == 301 || code == "AuthorizationHeaderMalformed")
    return {Code::kInvalidArgument, text + ": check archive.s3.region"};
  if (status == 412) return {Code::kConflict, "the object exists"};
  if (status == 416) return {Code::kCorruption, "the object is too short"};
  if (status == 501) return {Code::kUnsupported, text};
  if (status == 401 || status == 403) return {Code::kDenied, text};
  const bool may_pass = status == 200 || status == 307 || status == 408 || status == 409 ||
                        status == 429 || status >= 500 || code == "RequestTimeout" ||
                        code == "BadDigest";
  return {may_pass ? Code::kBusy : Code::kIo, text};
}

Result<ObjectResponse> read_listing(const ObjectRequest& request, XmlTexts xml) {
  Error malformed{Code::kBusy, "the server sent a malformed listing"};
  ObjectResponse page;
  const std::string is_truncated = xml.first("/ListBucketResult/IsTruncated");
  if (is_truncated != "false") {
    page.next_page = xml.first("/ListBucketResult/NextContinuationToken");
    if (page.next_page.empty() || page.next_page == request.page) return malformed;
  }
  for (const std::string& key : xml.by_path["/ListBucketResult/Contents/Key"]) {
    std::string url = request.url.substr(0, key_begin(request.url)) + key;
    if (!url.starts_with(request.url)) return malformed;
    if (url > request.after && !url.ends_with('/')) page.urls.push_back(std::move(url));
  }
  if (!std::ranges::is_sorted(page.urls))
    return Error{Code::kUnsupported,
                 "the server does not list objects in the order of their names"};
  return page;
}

}  // namespace

HttpClient::Request build_s3_request(const ObjectRequest& request, const S3Settings& settings) {
  const size_t begin = key_begin(request.url);
  const std::string bucket = request.url.substr(kS3Scheme.size(), begin - 1 - kS3Scheme.size());
  const std::string key = request.url.substr(begin);
  HttpClient::Request http{
      "GET", bucket_url(bucket, settings) + "/", {{kPayloadHash, "UNSIGNED-PAYLOAD"}}};
  if (request.kind == Kind::kList) {
    http.url +=
        request.page.empty() ? "?" : "?continuation-token=" + url_encode(request.page) + "&";
    http.url += "list-type=2&prefix=" + url_encode(key);
    if (!request.after.empty() && request.page.empty())
      http.url += "&start-after=" + url_encode(request.after.substr(begin));
    return http;
  }
  http.url += url_encode(key, "/");
  if (const auto [offset, size] = request.range; size > 0)
    http.headers["range"] =
        "bytes=" + std::to_string(offset) + "-" + std::to_string(offset + size - 1);
  if (request.kind == Kind::kDelete) http.method = "DELETE";
  if (request.kind == Kind::kCreate) http.headers["if-none-match"] = "*";
  if (request.kind == Kind::kCreate || request.kind == Kind::kPut) {
    http.method = "PUT";
    http.body = request.body;
    if (!settings.encryption.empty())
      http.headers["x-amz-server-side-encryption"] = settings.encryption;
    if (!settings.kms_key.empty())
      http.headers["x-amz-server-side-encryption-aws-kms-key-id"] = settings.kms_key;
    // Some servers ignore the other checksums.
    if (const auto sum = security::md5(request.body)) http.headers["content-md5"] = base64(*sum);
  }
  return http;
}

HttpClient::Request sign_s3_request(HttpClient::Request request, const S3Credentials& credentials,
                                    const std::string& region, int64_t now_s, const char* service) {
  using security::Hash;
  std::tm parts{};
  std::array<char, 32> stamp{};
  const time_t seconds = now_s;
  const std::string now(stamp.data(), std::strftime(stamp.data(), stamp.size(), "%Y%m%dT%H%M%SZ",
                                                    gmtime_r(&seconds, &parts)));
  const std::string& url = request.url;
  const size_t host = url.find("//") + 2, path = url.find('/', host), query = url.find('?');
  request.headers["host"] = url.substr(host, path - host);
  request.headers["x-amz-date"] = now;
  if (!credentials.session_token.empty())
    request.headers["x-amz-security-token"] = credentials.session_token;

  std::string canonical = request.method + "\n" + url.substr(path, query - path) + "\n" +
                          (query == std::string::npos ? "" : url.substr(query + 1)) + "\n";
  std::string names;
  for (const auto& [name, value] : request.headers) {
    canonical.append(name).append(":").append(value).append("\n");
    names += (names.empty() ? "" : ";") + name;
  }
  canonical += "\n" + names + "\n" + request.headers.at(kPayloadHash);

  std::string key = "AWS4" + credentials.secret, scope;
  for (const std::string& part :
       std::array<std::string, 4>{now.substr(0, now.find('T')), region, service, "aws4_request"}) {
    key = security::hmac(Hash::kSha256, key, part);
    scope += (scope.empty() ? "" : "/") + part;
  }
  const std::string text = "AWS4-HMAC-SHA256\n" + now + "\n" + scope + "\n" +
                           security::to_hex(security::digest(Hash::kSha256, canonical));
  request.headers["authorization"] = "AWS4-HMAC-SHA256 Credential=" + credentials.key_id + "/" +
                                     scope + ", SignedHeaders=" + names + ", Signature=" +
                                     security::to_hex(security::hmac(Hash::kSha256, key, text));
  return request;
}

Result<ObjectResponse> read_s3_response(const ObjectRequest& request,
                                        const HttpClient::Response& response) {
  if (request.kind == Kind::kGet && response.status == 200)
    return part_of(response.body, request.range);
  if (request.range.size > 0 && response.status == 206) return ObjectResponse{response.body};
  auto parsed = parse_xml(response.body.text());
  XmlTexts xml = parsed.ok() ? std::move(*parsed) : XmlTexts{};
  const std::string code = xml.first("/Error/Code");
  if (request.kind == Kind::kDelete && (response.status == 204 || code == "NoSuchKey"))
    return ObjectResponse{};
  if (response.status != 200 || !code.empty()) return s3_error(response.status, code);
  if (request.kind == Kind::kList) return read_listing(request, std::move(xml));
  if (!response.body.empty()) return Error{Code::kBusy, "the response is not that of an S3 server"};
  return ObjectResponse{};
}

}  // namespace strandlog::store

#include "store/archive/object_store.h"

#include <algorithm>

#include "base/printable.h"

namespace strandlog::store {

Result<ObjectResponse> Bucket::execute(const ObjectRequest& request) {
  Result<ObjectResponse> response = perform(request);
  if (response.ok() && request.check) {
    if (const auto checked = request.check(response->body); !checked.ok())
      response = checked.error();
  }
  if (response.ok()) return response;
  if (!request.fallback_url.empty() && request.fallback_url != request.url) {
    ObjectRequest second = request;
    second.url = request.fallback_url;
    if (auto other = execute(second); other.ok() || (response.error().code == Code::kNotFound &&
                                                     other.error().code != Code::kNotFound))
      return other;
  }
  return Error{response.error().code, request.url + ": " + response.error().text};
}

Result<std::vector<std::string>> Bucket::list(const std::string& url, const std::string& after) {
  ObjectRequest request{ObjectRequest::Kind::kList, url, {}, after};
  std::vector<std::string> urls;
  do {
    ASSIGN(const ObjectResponse page, execute(request));
    urls.insert(urls.end(), page.urls.begin(), page.urls.end());
    request.page = page.next_page;
  } while (!request.page.empty());
  return urls;
}

Result<std::string> normalize_archive_url(std::string url) {
  constexpr size_t kMaxUrlBytes = 600;  // S3 allows keys of 1024
  Error invalid{Code::kInvalidArgument,
                "an archive's URL must be s3://BUCKET[/PREFIX] or file:///PATH, of at most "
                "600 bytes, without credentials and without \".\" or \"..\" in its path"};
  while (url.ends_with('/')) url.pop_back();
  if (url.size() > kMaxUrlBytes || printable(url) != url) return invalid;
  for (const std::string_view scheme : {"s3://", "file:///", "discard://"}) {
    if (!url.starts_with(scheme)) continue;
    const std::string path = url.substr(scheme.size() - 1) + "/";
    const auto has = [&](const char* part) { return path.find(part) != std::string::npos; };
    if (has("//") || has("/./") || has("/../")) return invalid;
    const size_t bucket_end = path.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_", 1);
    if (scheme == "s3://" && path[bucket_end] != '/') return invalid;
    return url;
  }
  return invalid;
}

}  // namespace strandlog::store

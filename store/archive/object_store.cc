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
  Error error{response.error().code, request.url + ": " + response.error().text};
  for (const std::string& url : request.fallback_urls) {
    auto other =
        execute({.kind = request.kind, .url = url, .check = request.check, .range = request.range});
    if (other.ok()) return other;
    if (error.code == Code::kNotFound && other.error().code != Code::kNotFound)
      error = other.error();
  }
  return error;
}

Result<ObjectResponse> part_of(const Bytes& object, ObjectRequest::Range range) {
  if (range.size == 0) return ObjectResponse{object};
  if (range.offset > object.size() || range.size > object.size() - range.offset)
    return Error{Code::kCorruption, "the object is too short"};
  return ObjectResponse{Bytes::copy(object.view().subspan(range.offset, range.size))};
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

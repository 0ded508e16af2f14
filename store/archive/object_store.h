// The seam to object storage. An object's name is a whole URL, such as s3://bucket/prefix/key.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace strandlog::store {

constexpr size_t kMaxObjectBytes = 256u << 20;
constexpr size_t kObjectsPerPage = 1000;

struct ObjectRequest {
  enum class Kind {
    kPut,
    kCreate,  ///< kConflict if the object exists, also if an earlier attempt has created it
    kGet,     ///< kNotFound
    kList,    ///< the objects below `url`, which ends with "/", in the order of their names
    kDelete,  ///< succeeds if the object does not exist
  };
  Kind kind = Kind::kGet;
  std::string url;
  std::vector<Bytes> body = {};
  std::string after = {};  ///< a listing has only greater URLs
  std::string page = {};   ///< ObjectResponse::next_page
  /// For a download. It runs on any thread, and its error becomes that of the request.
  std::function<Result<void>(ByteView)> check = {};
  std::vector<std::string> fallback_urls = {};  ///< they are tried in order if the request fails
  struct Range {
    uint64_t offset = 0, size = 0;
    bool operator==(const Range&) const = default;
  };
  Range range = {};  ///< of a download; without a size, the whole object
};

struct ObjectResponse {
  Bytes body = {};
  std::vector<std::string> urls = {};
  std::string next_page = {};  ///< empty after the last page; any page may be short
};

/// kCorruption if the object ends before the range does.
Result<ObjectResponse> part_of(const Bytes& object, ObjectRequest::Range range);

/// Blocks. Several threads may use it at once.
class Bucket {
 public:
  virtual ~Bucket() = default;

  /// A write is atomic, and durable when it succeeds. One that fails may still take effect later.
  /// An error names the object.
  Result<ObjectResponse> execute(const ObjectRequest& request);
  /// All pages.
  Result<std::vector<std::string>> list(const std::string& url, const std::string& after = {});

 protected:
  virtual Result<ObjectResponse> perform(const ObjectRequest& request) = 0;
};

/// A Bucket for the event loop. Requests end in any order. The caller limits how many wait.
class ObjectStore {
 public:
  using Done = std::function<void(Result<ObjectResponse>)>;
  virtual ~ObjectStore() = default;

  virtual void submit(ObjectRequest request, Done done) = 0;
  /// Runs the callbacks of the requests that have ended.
  virtual void poll() = 0;
};

/// The URL without slashes at its end. kInvalidArgument never quotes it: it may hold a password.
Result<std::string> normalize_archive_url(std::string url);

}  // namespace strandlog::store

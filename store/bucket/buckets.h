// Buckets: the real Bucket, for every kind of URL.
#pragma once

#include "store/archive/object_store.h"
#include "store/bucket/credential_source.h"

namespace strandlog::store {

/// It tries a request to S3 four times, with growing pauses. discard:// is for benchmarks: it takes
/// uploads and keeps nothing, so no restore point completes.
class Buckets final : public Bucket {
 public:
  /// An error fails only the requests to S3.
  explicit Buckets(const Result<S3Settings>& s3)
      : usable_(s3.ok() ? Result<void>() : s3.error()), settings_(s3.ok() ? *s3 : S3Settings{}) {}

  /// Requests to S3 end soon.
  void cancel() { http_.cancel(); }

 private:
  Result<ObjectResponse> perform(const ObjectRequest& request) override;
  Result<ObjectResponse> attempt(const ObjectRequest& request, const HttpClient::Request& http);

  /// Ceph denies the download of a missing object to keys that may list only below a prefix.
  bool is_unlisted(const std::string& url);

  const Result<void> usable_;
  const S3Settings settings_;
  HttpClient http_{settings_.authorities};
  CredentialSource credentials_{settings_, http_};
  std::atomic<int64_t> server_ahead_s_ = 0;
};

}  // namespace strandlog::store

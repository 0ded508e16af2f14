// BucketThreads: the ObjectStore of a real broker.
#pragma once

#include <memory>

#include "broker/daemon/completions.h"
#include "broker/daemon/job_threads.h"
#include "store/bucket/buckets.h"

namespace strandlog::broker {

/// Its threads start with the first request.
class BucketThreads final : public store::ObjectStore {
 public:
  /// The threads call `wake` after each request.
  BucketThreads(const Result<store::S3Settings>& s3, std::function<void()> wake)
      : buckets_(s3), wake_(std::move(wake)) {}
  ~BucketThreads() override { buckets_.cancel(); }

  void submit(store::ObjectRequest request, Done done) override;
  void poll() override { completions_.poll(); }

 private:
  store::Buckets buckets_;
  const std::function<void()> wake_;
  Completions<Result<store::ObjectResponse>> completions_;
  std::unique_ptr<JobThreads> threads_;
};

}  // namespace strandlog::broker

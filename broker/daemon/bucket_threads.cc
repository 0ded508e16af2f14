#include "broker/daemon/bucket_threads.h"

namespace strandlog::broker {
namespace {

constexpr size_t kBucketThreads = 16;
constexpr size_t kSmallPieceBytes = 128u << 10;

// A slice keeps the whole buffer of its group commit alive, for as long as the bucket takes.
void release_large_buffers(std::vector<Bytes>& body) {
  for (Bytes& piece : body) {
    if (piece.size() < kSmallPieceBytes) piece = Bytes::copy(piece.view());
  }
}

}  // namespace

void BucketThreads::submit(store::ObjectRequest request, Done done) {
  if (!threads_)
    threads_ =
        std::make_unique<JobThreads>(kBucketThreads, wake_, "archive", JobThreads::kLowPriority);
  const uint64_t id = completions_.expect(std::move(done));
  threads_->submit([this, id, request = std::move(request)]() mutable {
    release_large_buffers(request.body);
    auto response = buckets_.execute(request);
    request.body.clear();
    completions_.complete(id, std::move(response));
  });
}

}  // namespace strandlog::broker

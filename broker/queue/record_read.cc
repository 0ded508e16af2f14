#include "broker/queue/record_read.h"

#include <algorithm>

namespace strandlog::broker {

RecordRead::RecordRead(QueueContext& context, const store::ReplicaSpec& spec,
                       const std::string& queue, const Request& request, uint64_t& reads)
    : context_(context), uid_(spec.uid), count_(reads) {
  wire::FetchRequest fetch;
  fetch.max_wait_ms = request.wait_ms;
  fetch.max_bytes = request.bytes;
  fetch.items.push_back({{spec.topic, spec.partition}, request.from, request.bytes});
  fetch.reads_compacted = fetch.is_for_kafka = true;
  fetch.reads_committed = request.reads_committed;
  fetch.is_exact = request.is_exact;
  fetch.may_follow = request.may_follow;
  fetch_ = context_.call(uid_, std::move(fetch));
  job_->input = {spec.group, spec.topic_name, queue, request.from};
  job_->input.max_unpacked_bytes =
      std::max(context_.config.max_unpacked_bytes, request.unpacked_bytes);
  job_->input.keeps_first_batch = request.is_exact;
  count_.set(1);
}

void RecordRead::decode(InternalClient::Response response) {
  auto item = only_item<wire::FetchAnswer>(response);
  if (item.error) {
    if (item.error->code == Code::kLost) job_->chunk.emplace(job_->input.from, item.log_start);
    job_->is_done = true;
    return;
  }
  job_->input.entries = std::move(response.records);
  job_->input.aborted = std::move(item.aborted);
  const auto work = [job = job_] {
    job->chunk.emplace(job->input);
    job->is_done = true;
  };
  if (context_.pool && job_->input.has_compressed_batch()) return context_.pool->submit(work);
  work();
}

bool RecordRead::poll() {
  if (fetch_ && *fetch_) decode(std::move(**std::exchange(fetch_, nullptr)));
  if (fetch_) return false;
  if (job_->is_done) return true;
  context_.decoding.insert(uid_);
  return false;
}

std::optional<RecordChunk> RecordRead::take() {
  return job_->chunk && job_->chunk->end() > from() ? std::move(job_->chunk) : std::nullopt;
}

}  // namespace strandlog::broker

#include "broker/coordinator/marker_writer.h"

#include <list>

#include "base/mutant.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kMarkerRetryMs = 50;
}  // namespace

MarkerWriter::MarkerWriter(const Router& router, const wire::TransactionState& prepared,
                           std::function<void()> on_progress)
    : router_(router),
      marker_{prepared.producer, prepared.epoch, prepared.serial,
              prepared.phase == wire::TransactionPhase::kPrepareCommit},
      catalog_index_(prepared.catalog_index),
      partitions_(prepared.partitions.begin(), prepared.partitions.end()),
      groups_(prepared.groups.begin(), prepared.groups.end()),
      on_progress_(std::move(on_progress)) {}

bool MarkerWriter::step() {
  const Catalog& catalog = router_.catalog();
  // A catalog that lags behind cannot tell that a topic was deleted.
  if (catalog.applied().value >= catalog_index_)
    std::erase_if(partitions_,
                  [&](const auto& where) { return catalog.stored_partition(where) == nullptr; });
  if (partitions_.empty() && groups_.empty()) return true;
  if ((sending_ && !sending_->is_done()) || router_.now() < retry_at_) return false;
  if (retry_at_ != Time{} && is_mutant(Mutant::kMarkersNotRetried)) return true;
  retry_at_ = router_.now().plus_ms(kMarkerRetryMs);
  sending_.emplace(send());
  return false;
}

Async<> MarkerWriter::send() {
  wire::WriteMarkersRequest request = marker_;
  request.partitions.assign(partitions_.begin(), partitions_.end());
  auto writing = router_.ask_leaders<wire::ProduceAnswer>(std::move(request), {});
  std::list<std::pair<std::string, Task<Router::Response>>> endings;
  for (const std::string& group : groups_) {
    request = marker_;
    request.group = group;
    endings.emplace_back(group, router_.call_coordinator(group, request));
  }
  const auto written = co_await writing;
  for (const auto& item : written) {
    if (!item.error) partitions_.erase(item.where);
  }
  for (auto& one : endings) {
    const Router::Response ended = co_await one.second;
    if (!ended.error) groups_.erase(one.first);
  }
  on_progress_();
  co_return {};
}

}  // namespace strandlog::broker

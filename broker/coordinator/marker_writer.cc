#include "broker/coordinator/marker_writer.h"

#include <map>

#include "base/mutant.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kMarkerRetryMs = 50;
}  // namespace

MarkerWriter::MarkerWriter(const wire::TransactionState& prepared,
                           std::function<void()> on_progress)
    : marker_{prepared.producer, prepared.epoch, prepared.serial,
              prepared.phase == wire::TransactionPhase::kPrepareCommit},
      catalog_index_(prepared.catalog_index),
      missing_(std::make_shared<Missing>(
          Missing{{prepared.partitions.begin(), prepared.partitions.end()},
                  {prepared.groups.begin(), prepared.groups.end()},
                  0,
                  std::move(on_progress)})) {}

bool MarkerWriter::step(Time now, const Catalog& catalog, const PartitionLocator& locator,
                        InternalClient& client) {
  // A catalog that lags behind cannot tell that a topic was deleted.
  if (catalog.applied().value >= catalog_index_)
    std::erase_if(missing_->partitions,
                  [&](const auto& where) { return catalog.stored_partition(where) == nullptr; });
  if (missing_->partitions.empty() && missing_->groups.empty()) return true;
  if (missing_->in_flight > 0 || now < retry_at_) return false;
  if (retry_at_ != Time{} && is_mutant(Mutant::kMarkersNotRetried)) return true;
  retry_at_ = now.plus_ms(kMarkerRetryMs);

  std::map<BrokerId, wire::WriteMarkersRequest> by_leader;
  for (const wire::TopicPartition& where : missing_->partitions) {
    if (const auto leader = locator.broker_leading(where))
      by_leader.try_emplace(*leader, marker_).first->second.partitions.push_back(where);
  }
  for (auto& [broker, request] : by_leader) send(broker, std::move(request), client);
  for (const std::string& group : missing_->groups) {
    wire::WriteMarkersRequest request = marker_;
    request.group = group;
    if (const auto coordinator = locator.coordinator_of(group))
      send(*coordinator, std::move(request), client);
  }
  return false;
}

void MarkerWriter::send(BrokerId broker, wire::WriteMarkersRequest request,
                        InternalClient& client) {
  ++missing_->in_flight;
  auto done = [missing = missing_,
               group = request.group](const InternalClient::Response& response) {
    if (const auto* answer = std::get_if<wire::ProduceAnswer>(&response.answer)) {
      for (const auto& item : answer->items) {
        if (!item.error) missing->partitions.erase(item.where);
      }
    } else if (!response.error) {
      missing->groups.erase(group);
    }
    if (--missing->in_flight == 0) missing->on_progress();
  };
  client.send({broker, std::move(request)}, std::move(done));
}

}  // namespace strandlog::broker

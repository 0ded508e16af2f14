#include "broker/kafka/fetch_session.h"

namespace strandlog::broker {
namespace {

constexpr int32_t kOpeningEpoch = 0, kClosingEpoch = -1;
constexpr size_t kMaxSessionTopicName = 249;

int32_t next_number(int32_t number) { return number == INT32_MAX ? 1 : number + 1; }

}  // namespace

kafka::ErrorCode FetchSession::expand(kafka::FetchRequest& request, int16_t version) {
  using enum kafka::ErrorCode;
  const bool uses_ids = version >= kafka::FetchRequest::kApi.first_version_with_ids;
  if (request.session_epoch == kOpeningEpoch || request.session_epoch == kClosingEpoch) {
    close();
    request.forgotten.clear();
    if (request.session_epoch == kClosingEpoch || !update(request)) {
      close();
      return kNone;
    }
    id_ = pool_.last_id = next_number(pool_.last_id);
    next_epoch_ = 1;
    uses_topic_ids_ = uses_ids;
    return kNone;
  }
  if (id_ == 0 || request.session_id != id_) return kFetchSessionIdNotFound;
  if (request.session_epoch != next_epoch_) return kInvalidFetchSessionEpoch;
  if (uses_ids != uses_topic_ids_) return kFetchSessionTopicIdError;
  if (!update(request)) {
    close();
    return kFetchSessionIdNotFound;
  }
  next_epoch_ = next_number(next_epoch_);
  request.topics.clear();
  for (const Entry& entry : order_) {
    if (request.topics.empty() || request.topics.back().name != entry.key->first)
      request.topics.push_back({entry.key->first});
    request.topics.back().partitions.push_back(entry.asked);
  }
  return kNone;
}

bool FetchSession::update(const kafka::FetchRequest& request) {
  for (const auto& topic : request.topics) {
    if (topic.name.size() > kMaxSessionTopicName) return false;
    for (const auto& asked : topic.partitions) {
      Key key{topic.name, asked.index};
      if (const auto known = partitions_.find(key); known != partitions_.end()) {
        known->second->asked = asked;
        continue;
      }
      if (pool_.partitions >= max_partitions_) return false;
      const auto added = partitions_.emplace(std::move(key), order_.end()).first;
      added->second = order_.insert(order_.end(), {&added->first, asked});
      ++pool_.partitions;
    }
  }
  for (const auto& topic : request.forgotten) {
    if (topic.name.size() > kMaxSessionTopicName) continue;
    for (const int32_t index : topic.partitions) {
      const auto known = partitions_.find({topic.name, index});
      if (known == partitions_.end()) continue;
      order_.erase(known->second);
      partitions_.erase(known);
      --pool_.partitions;
    }
  }
  return true;
}

void FetchSession::shrink(kafka::FetchResponse& response) {
  if (partitions_.empty()) close();
  response.session_id = id_;
  if (id_ == 0) return;
  for (auto& topic : response.topics) {
    Key key{topic.name, 0};
    std::erase_if(topic.partitions, [&](const auto& answered) {
      key.second = answered.index;
      return !is_news(key, answered);
    });
  }
  std::erase_if(response.topics, [](const auto& topic) { return topic.partitions.empty(); });
}

bool FetchSession::is_news(const Key& key, const kafka::FetchResponse::Partition& answered) {
  const auto entry = partitions_.at(key);
  const bool has_records = !answered.records.pieces.empty();
  if (has_records) order_.splice(order_.end(), order_, entry);
  std::optional<Offsets> offsets;
  if (answered.error == kafka::ErrorCode::kNone && answered.preferred_read_replica == -1)
    offsets =
        Offsets{answered.high_watermark, answered.last_stable_offset, answered.log_start_offset};
  return std::exchange(entry->reported, offsets) != offsets || !offsets || has_records;
}

void FetchSession::close() {
  pool_.partitions -= partitions_.size();
  partitions_.clear();
  order_.clear();
  id_ = 0;
}

}  // namespace strandlog::broker

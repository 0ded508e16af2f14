#include "broker/kafka/fetch_session.h"

namespace strandlog::broker {
namespace {

constexpr int32_t kOpeningEpoch = 0, kClosingEpoch = -1;
constexpr size_t kMaxSessionTopicName = 249;

int32_t next_number(int32_t number) { return number == INT32_MAX ? 1 : number + 1; }

}  // namespace

kafka::ErrorCode KafkaFetchSession::expand(kafka::FetchRequest& request, int16_t version) {
  using enum kafka::ErrorCode;
  const bool uses_ids = version >= kafka::FetchRequest::kApi.first_version_with_ids;
  if (request.session_epoch == kClosingEpoch) {
    if (id_ != 0 || uses_topic_ids_ != uses_ids) close();
    uses_topic_ids_ = uses_ids;
    request.forgotten.clear();
    if (!implicit_.reduce(request)) native_id_ = 0;
    return kNone;
  }
  if (request.session_epoch == kOpeningEpoch) {
    close();
    request.forgotten.clear();
    if (!update(request)) {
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
    if (request.topics.empty() || request.topics.back().name != *entry.topic)
      request.topics.push_back({*entry.topic});
    request.topics.back().partitions.push_back(entry.asked);
  }
  return kNone;
}

std::optional<KafkaFetchSession::Entries::iterator> KafkaFetchSession::find(std::string_view topic,
                                                                            int32_t index) const {
  const auto partitions = topics_.find(topic);
  if (partitions == topics_.end()) return std::nullopt;
  const auto found = partitions->second.find(index);
  return found == partitions->second.end() ? std::nullopt : std::optional(found->second);
}

const kafka::FetchRequest::Partition* KafkaFetchSession::set_parked(
    const wire::TopicPartition& where, std::string_view topic, bool is_parked) {
  if (uses_topic_ids_) topic = text_of(where.topic.bytes);
  const auto index = static_cast<int32_t>(where.partition);
  if (implicit_.is_open()) return implicit_.set_parked(topic, index, is_parked);
  const auto found = find(topic, index);
  if (!found) return nullptr;
  Entries& to = is_parked ? parked_ : order_;
  to.splice(to.end(), (*found)->is_parked ? parked_ : order_, *found);
  (*found)->is_parked = is_parked;
  return &(*found)->asked;
}

void KafkaFetchSession::unpark_all() {
  implicit_.unpark_all();
  for (Entry& entry : parked_) entry.is_parked = false;
  order_.splice(order_.begin(), parked_);
  native_id_ = 0;
}

// A parked partition cannot be changed or removed alone. That takes a seek, a pause or a rebalance.
bool KafkaFetchSession::update(const kafka::FetchRequest& request) {
  for (const auto& topic : request.topics) {
    if (topic.name.size() > kMaxSessionTopicName) return false;
    for (const auto& asked : topic.partitions) {
      if (const auto known = find(topic.name, asked.index)) {
        if ((*known)->is_parked) unpark_all();
        (*known)->asked = asked;
        continue;
      }
      if (pool_.partitions >= max_partitions_) return false;
      auto& [name, partitions] = *topics_.try_emplace(topic.name).first;
      partitions[asked.index] = order_.insert(order_.end(), {&name, asked});
      ++pool_.partitions;
    }
  }
  for (const auto& topic : request.forgotten) {
    if (topic.name.size() > kMaxSessionTopicName) continue;
    for (const int32_t index : topic.partitions) {
      const auto known = find(topic.name, index);
      if (!known) continue;
      if ((*known)->is_parked) unpark_all();
      order_.erase(*known);
      auto& partitions = topics_.at(topic.name);
      partitions.erase(index);
      if (partitions.empty()) topics_.erase(topic.name);
      --pool_.partitions;
    }
  }
  return true;
}

void KafkaFetchSession::shrink(kafka::FetchResponse& response) {
  if (implicit_.is_open()) return implicit_.complete(response);
  if (topics_.empty()) close();
  response.session_id = id_;
  if (id_ == 0) return;
  for (auto& topic : response.topics) {
    std::erase_if(topic.partitions,
                  [&](const auto& answered) { return !is_news(topic.name, answered); });
  }
  std::erase_if(response.topics, [](const auto& topic) { return topic.partitions.empty(); });
}

bool KafkaFetchSession::is_news(std::string_view topic,
                                const kafka::FetchResponse::Partition& answered) {
  const auto found = find(topic, answered.index);
  if (!found) return false;  // the topic got another name during the fetch
  const auto entry = *found;
  const bool has_records = !answered.records.pieces.empty();
  if (has_records && !entry->is_parked) order_.splice(order_.end(), order_, entry);
  std::optional<Offsets> offsets;
  if (answered.error == kafka::ErrorCode::kNone && answered.preferred_read_replica == -1)
    offsets =
        Offsets{answered.high_watermark, answered.last_stable_offset, answered.log_start_offset};
  return std::exchange(entry->reported, offsets) != offsets || !offsets || has_records;
}

void KafkaFetchSession::close() {
  implicit_.close();
  unpark_all();
  pool_.partitions -= order_.size();
  topics_.clear();
  order_.clear();
  id_ = 0;
}

}  // namespace strandlog::broker

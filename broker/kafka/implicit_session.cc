#include "broker/kafka/implicit_session.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {

constexpr size_t kSlotsPerTopic = 4;  // for its name and its place in the map
constexpr size_t kMaxImplicitTopicName = 249;
// A consumer of a few partitions with high numbers would take far more slots than it needs.
constexpr size_t kMaxSlotsPerNamed = 32;

bool asks_the_same(const kafka::FetchRequest::Partition& a,
                   const kafka::FetchRequest::Partition& b) {
  return a.offset == b.offset && a.max_bytes == b.max_bytes &&
         a.current_leader_epoch == b.current_leader_epoch;
}

}  // namespace

ImplicitFetchSession::Slots* ImplicitFetchSession::slots_for(
    const kafka::FetchRequest::Topic& topic) {
  size_t needed = 0;
  for (const auto& asked : topic.partitions)
    needed = std::max(needed, size_t{static_cast<uint32_t>(asked.index)} + 1);
  auto found = topics_.find(topic.name);
  const size_t had = found == topics_.end() ? 0 : kSlotsPerTopic + found->second.size();
  if (kSlotsPerTopic + needed <= had) return &found->second;
  if (topic.name.size() > kMaxImplicitTopicName || needed > room_ ||
      slots_ - had + kSlotsPerTopic + needed > max_slots_)
    return nullptr;
  room_ -= needed;
  slots_ += kSlotsPerTopic + needed - had;
  Slots& slots = topics_[topic.name];
  slots.resize(needed);
  return &slots;
}

bool ImplicitFetchSession::note_places(const kafka::FetchRequest& request) {
  size_t named = 0;
  for (const auto& topic : request.topics) named += topic.partitions.size();
  if (named < kMinPartitions) return false;
  room_ = named * kMaxSlotsPerNamed;
  ++request_;
  for (uint32_t t = 0; t < request.topics.size(); ++t) {
    const auto& partitions = request.topics[t].partitions;
    Slots* slots = slots_for(request.topics[t]);
    if (slots == nullptr) return false;
    for (uint32_t p = 0; p < partitions.size(); ++p) {
      Slot& slot = (*slots)[static_cast<size_t>(partitions[p].index)];
      if (std::exchange(slot.named_in, request_) == request_) return false;
      if (slot.parked_in == parking_ && !asks_the_same(slot.asked, partitions[p])) return false;
      slot.asked = partitions[p];
      slot.topic_place = t;
      slot.place = p;
    }
  }
  return true;
}

bool ImplicitFetchSession::reduce(kafka::FetchRequest& request) {
  if (!note_places(request)) {
    close();
    return false;
  }
  answers_.clear();
  for (auto& topic : request.topics) {
    const Slots& slots = topics_.find(topic.name)->second;
    auto& answers = answers_.emplace_back(kafka::FetchResponse::Topic{topic.name}).partitions;
    answers.reserve(topic.partitions.size());
    size_t kept = 0;
    for (const auto& asked : topic.partitions) {
      const Slot& slot = slots[static_cast<size_t>(asked.index)];
      auto& answer = answers.emplace_back();
      answer.index = asked.index;
      if (slot.parked_in != parking_) {
        answer.error = kafka::ErrorCode::kNotLeaderOrFollower;  // unless the response has it
        topic.partitions[kept++] = asked;
        continue;
      }
      answer.high_watermark = slot.high_watermark;
      answer.last_stable_offset = slot.last_stable_offset;
      answer.log_start_offset = slot.log_start_offset;
    }
    topic.partitions.resize(kept);
  }
  std::erase_if(request.topics, [](const auto& topic) { return topic.partitions.empty(); });
  return true;
}

ImplicitFetchSession::Slot* ImplicitFetchSession::find_named(std::string_view topic,
                                                             int32_t index) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || static_cast<uint32_t>(index) >= found->second.size())
    return nullptr;
  Slot& slot = found->second[static_cast<size_t>(index)];
  return slot.named_in == request_ ? &slot : nullptr;
}

const kafka::FetchRequest::Partition* ImplicitFetchSession::set_parked(std::string_view topic,
                                                                       int32_t index,
                                                                       bool is_parked) {
  Slot* slot = find_named(topic, index);
  if (slot == nullptr) return nullptr;
  slot->parked_in = is_parked ? parking_ : 0;
  return &slot->asked;
}

void ImplicitFetchSession::complete(kafka::FetchResponse& response) {
  for (auto& topic : response.topics) {
    for (auto& answered : topic.partitions) {
      Slot* slot = find_named(topic.name, answered.index);
      if (slot == nullptr) continue;
      slot->high_watermark = answered.high_watermark;
      slot->last_stable_offset = answered.last_stable_offset;
      slot->log_start_offset = answered.log_start_offset;
      answers_[slot->topic_place].partitions[slot->place] = std::move(answered);
    }
  }
  response.topics = std::exchange(answers_, {});
}

void ImplicitFetchSession::close() {
  for (const auto& [name, slots] : topics_) slots_ -= kSlotsPerTopic + slots.size();
  topics_.clear();
  answers_.clear();
}

}  // namespace strandlog::broker

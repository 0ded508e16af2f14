// What the adapters of per-partition requests share.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "broker/common/kafka_names.h"
#include "broker/kafka/backend.h"
#include "wire/kafka/types.h"

namespace strandlog::broker {

/// A partition of a request that exists, and its place in the response.
template <class Asked, class Answered>
struct Target {
  wire::TopicPartition where;
  GroupId group;
  Asked* asked;
  Answered* answered;
};

/// Gives `response` the topics and partitions of `request`. Those that this broker's catalog does
/// not have get UNKNOWN_TOPIC_OR_PARTITION, repeats get INVALID_REQUEST, and the others are
/// returned.
template <class Request, class Response>
auto resolve_partitions(const Catalog& catalog, Request& request, Response& response) {
  std::vector<Target<typename Request::Partition, typename Response::Partition>> targets;
  std::map<TopicId, std::vector<bool>> seen_by_topic;
  response.topics.reserve(request.topics.size());
  for (auto& asked : request.topics) {
    const CatalogTopic* topic = catalog.topic_named(translate_topic_name(asked.name));
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    answered.partitions.resize(asked.partitions.size());
    if (targets.empty()) targets.reserve(asked.partitions.size());
    std::vector<bool>& seen = seen_by_topic[topic ? topic->id : TopicId{}];
    if (topic) seen.resize(topic->partitions.size());
    for (size_t i = 0; i < asked.partitions.size(); ++i) {
      answered.partitions[i].index = asked.partitions[i].index;
      const auto number = static_cast<uint32_t>(asked.partitions[i].index);
      if (!topic || number >= topic->partitions.size()) {
        answered.partitions[i].error = kafka::ErrorCode::kUnknownTopicOrPartition;
      } else if (seen[number]) {
        answered.partitions[i].error = kafka::ErrorCode::kInvalidRequest;
      } else {
        seen[number] = true;
        targets.push_back({{topic->id, number},
                           topic->partitions[number].group,
                           &asked.partitions[i],
                           &answered.partitions[i]});
      }
    }
  }
  return targets;
}

inline int32_t index_of(int32_t partition) { return partition; }
template <class Partition>
int32_t index_of(const Partition& partition) {
  return partition.index;
}

/// The response's entry for a topic, with `error` in every partition.
template <class Answered, class Asked>
Answered with_partition_errors(const Asked& asked, kafka::ErrorCode error) {
  Answered answered;
  answered.name = asked.name;
  for (const auto& partition : asked.partitions) {
    answered.partitions.emplace_back().index = index_of(partition);
    answered.partitions.back().error = error;
  }
  return answered;
}

/// Leaves each topic once, at its first place, and each of its partitions once.
template <class Topic>
void merge_repeats(std::vector<Topic>& topics) {
  std::vector<Topic> merged;
  std::map<std::string, size_t> places;
  std::set<std::pair<size_t, int32_t>> seen;
  for (const Topic& topic : topics) {
    const auto [place, is_new] = places.try_emplace(topic.name, merged.size());
    if (is_new) merged.push_back({topic.name});
    for (const int32_t index : topic.partitions) {
      if (seen.emplace(place->second, index).second)
        merged[place->second].partitions.push_back(index);
    }
  }
  topics = std::move(merged);
}

/// A native request names fewer partitions than a Kafka request may.
template <class T>
std::vector<std::span<T>> in_chunks(std::vector<T>& all, size_t size) {
  std::vector<std::span<T>> chunks;
  for (size_t first = 0; first < all.size(); first += size) {
    chunks.push_back(std::span(all).subspan(first, std::min(size, all.size() - first)));
  }
  return chunks;
}

/// The error of the whole request, or else of its item `i`; null if there is none.
template <class Answer>
const wire::WireError* error_at(const Outcome<Answer>& outcome, size_t i) {
  const auto& error = outcome.error ? outcome.error : outcome.answer.items.at(i).error;
  return error ? &*error : nullptr;
}

/// For reads. Every client refreshes its metadata and retries after NOT_LEADER_OR_FOLLOWER.
inline kafka::ErrorCode read_error(const wire::WireError& error) {
  return kafka_errors_of(error.code).read;
}

/// wire::kOffsetForgotten becomes -1.
inline int64_t kafka_offset(Offset offset) { return static_cast<int64_t>(offset.value); }

}  // namespace strandlog::broker

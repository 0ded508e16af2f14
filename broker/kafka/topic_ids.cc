#include "broker/kafka/topic_ids.h"

#include <algorithm>

#include "broker/common/kafka_names.h"
#include "broker/kafka/partitions.h"

namespace strandlog::broker {
namespace {

/// What was taken out of one list of topics. `Answered` is a topic of the response.
template <class Answered>
class ReplacedIds {
 public:
  template <class Asked>
  void take_from(const Catalog& catalog, std::vector<Asked>& topics) {
    std::vector<Asked> known;
    for (Asked& asked : topics) {
      TopicId id;
      std::copy_n(asked.name.begin(), std::min(asked.name.size(), id.bytes.size()),
                  id.bytes.begin());
      if (const CatalogTopic* topic = catalog.topic(id)) {
        const std::string name = translate_topic_name(topic->name);
        ids_[name] = std::exchange(asked.name, name);
        known.push_back(std::move(asked));
      } else {
        unknown_.push_back(
            with_partition_errors<Answered>(asked, kafka::ErrorCode::kUnknownTopicId));
      }
    }
    topics = std::move(known);
  }

  void restore(const Catalog& catalog, std::vector<Answered>& topics) const {
    for (Answered& answered : topics) {
      if (const auto asked = ids_.find(answered.name); asked != ids_.end()) {
        answered.name = asked->second;
      } else {  // an OffsetFetch for all topics
        const CatalogTopic* topic = catalog.topic_named(translate_topic_name(answered.name));
        answered.name = topic ? text_of(topic->id.bytes) : "";
      }
    }
    std::erase_if(topics, [](const Answered& answered) { return answered.name.empty(); });
    topics.insert(topics.end(), unknown_.begin(), unknown_.end());
  }

 private:
  std::map<std::string, std::string> ids_;  ///< by name
  std::vector<Answered> unknown_;
};

template <class Request>
RestoreIds<Request> use_names_in_topics(const Catalog& catalog, Request& request) {
  ReplacedIds<typename Request::Response::Topic> replaced;
  replaced.take_from(catalog, request.topics);
  return [&catalog, replaced = std::move(replaced)](typename Request::Response& response) {
    replaced.restore(catalog, response.topics);
  };
}

}  // namespace

RestoreIds<kafka::ProduceRequest> use_names(const Catalog& catalog,
                                            kafka::ProduceRequest& request) {
  return use_names_in_topics(catalog, request);
}

RestoreIds<kafka::FetchRequest> use_names(const Catalog& catalog, kafka::FetchRequest& request) {
  const size_t asked = request.topics.size();
  auto restore = use_names_in_topics(catalog, request);
  if (request.topics.size() < asked) request.max_wait_ms = 0;  // the client must hear of it at once
  return restore;
}

RestoreIds<kafka::OffsetCommitRequest> use_names(const Catalog& catalog,
                                                 kafka::OffsetCommitRequest& request) {
  return use_names_in_topics(catalog, request);
}

RestoreIds<kafka::TxnOffsetCommitRequest> use_names(const Catalog& catalog,
                                                    kafka::TxnOffsetCommitRequest& request) {
  return use_names_in_topics(catalog, request);
}

RestoreIds<kafka::OffsetFetchRequest> use_names(const Catalog& catalog,
                                                kafka::OffsetFetchRequest& request) {
  std::map<std::string, ReplacedIds<kafka::OffsetFetchResponse::Topic>> by_group;
  std::erase_if(request.groups,
                [&](const auto& asked) { return !by_group.try_emplace(asked.group).second; });
  for (auto& asked : request.groups) {
    if (asked.topics) by_group[asked.group].take_from(catalog, *asked.topics);
  }
  return [&catalog, by_group = std::move(by_group)](kafka::OffsetFetchResponse& response) {
    for (auto& group : response.groups) by_group.at(group.group).restore(catalog, group.topics);
  };
}

}  // namespace strandlog::broker

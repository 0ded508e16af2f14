// The endpoints about links.

#include "broker/http/api.h"

namespace strandlog::http {
namespace {

Json linked_topic_json(const wire::LinkedTopic& topic) {
  return {{"partitions", topic.partitions},
          {"lag", topic.lag < 0 ? Json() : Json(topic.lag)},
          {"lag_ms", topic.lag_ms},
          {"bytes", topic.bytes}};
}

Result<Json> describe_links(ClusterReader& cluster, const std::string& name) {
  ASSIGN(const Metadata metadata, cluster.brokers());
  Json links = Json::array();
  if (metadata.feature_level < kLevelLinks) return links;
  ASSIGN(const auto answer, cluster.ask_leader<wire::LinkAnswer>(broker::kCatalogPartition,
                                                                 wire::LinkRequest{.name = name}));
  for (const wire::LinkStatus& link : answer.links) {
    Json& shown = links.emplace_back(Json{{"link", link.name},
                                          {"source", link.source},
                                          {"state", link.state},
                                          {"groups", link.groups},
                                          {"notes", link.notes},
                                          {"problems", link.problems},
                                          {"waits", link.waits}});
    shown.update(linked_topic_json(link.total));
    if (!name.empty()) shown["topics"] = Json::array();
    for (const wire::LinkedTopic& topic : link.topics)
      shown["topics"].emplace_back(linked_topic_json(topic))["topic"] = topic.name;
  }
  return links;
}

}  // namespace

Result<Json> get_links(ClusterReader& cluster) {
  ASSIGN(Json links, describe_links(cluster, ""));
  return Json{{"links", std::move(links)}};
}

Result<Json> get_link(ClusterReader& cluster, const std::string& name) {
  ASSIGN(Json links, describe_links(cluster, name));
  if (name.empty() || links.empty()) return Error{Code::kNotFound, "there is no such link"};
  return std::move(links.front());
}

}  // namespace strandlog::http

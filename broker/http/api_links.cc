// The endpoints about links.

#include "base/shared_json.h"
#include "broker/http/api.h"

namespace strandlog::http {
namespace {

void add_progress(Json& object, const wire::LinkedTopic& topic) {
  add_link_progress(object, topic,
                    topic.lag < 0 ? std::nullopt : std::optional<uint64_t>(topic.lag));
}

Result<Json> describe_links(ClusterReader& cluster, const std::string& name) {
  Json links = Json::array();
  ASSIGN(const auto answer, cluster.ask_leader<wire::LinkAnswer>(broker::kCatalogPartition,
                                                                 wire::LinkRequest{.name = name}));
  for (const wire::LinkStatus& link : answer.links) {
    Json& shown = links.emplace_back();
    add_link_identity(shown, link);
    shown["groups"] = link.groups;
    shown["progress_age_ms"] = link.progress_age_ms < 0 ? Json() : Json(link.progress_age_ms);
    add_link_findings(shown, link);
    add_progress(shown, link.total);
    if (!name.empty()) shown["topics"] = Json::array();
    for (const wire::LinkedTopic& topic : link.topics) {
      add_progress(shown["topics"].emplace_back(), topic);
      shown["topics"].back()["topic"] = topic.name;
    }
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

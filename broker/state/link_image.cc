#include "broker/state/link_image.h"

#include "broker/catalog/link_rows.h"
#include "broker/catalog/queue_registry.h"
#include "broker/catalog/row_classes.h"

namespace strandlog::broker {
namespace {

void capture_linked_queues(const Catalog& catalog, const LinkImageScope& scope, StateImage& image) {
  std::set<TopicId> topics;
  for (const std::string& queue : scope.queues) {
    const wire::ChangeConfigs visible =
        copy_subscriptions(catalog, queue, [&](const CatalogTopic& topic) {
          if (scope.topics.contains(topic.name)) topics.insert(topic.id);
          return topics.contains(topic.id);
        });
    image.configs.apply(visible);
    const wire::ConfigEntity group{wire::ConfigEntity::Kind::kGroup, queue};
    if (!visible.set.empty() && scope.queue_configs.contains(queue))
      image.configs.apply({group, catalog.configs().of(group)});
  }
  for (const TopicId& id : topics) {
    store::TopicPoint point{id, catalog.topic(id)->name};
    for (const wire::FormerSubscription& one : former_subscriptions(catalog, *catalog.topic(id))) {
      if (scope.queues.contains(one.queue))
        point.former_queues.push_back({one.queue, one.former_topic, one.former_id});
    }
    image.topics.push_back(std::move(point));
  }
}

// The digest of a user would allow offline guessing, like its password verifier.
void capture_claims(const Catalog& catalog, const LinkImageScope& scope, StateImage& image) {
  SourceClaims claims = catalog.links().claims_of(scope.claims_of_cluster);
  if (!scope.has_users) claims.users.clear();
  if (!scope.has_quotas) claims.quotas.clear();
  if (!scope.claims_of_cluster.empty() && !claims.empty())
    image.links.claims[claims.cluster] = claims;
  image.has_typed_links = scope.takes_typed_links;
}

}  // namespace

StateImage capture_for_link(const Catalog& catalog, const LinkImageScope& scope) {
  StateImage image;
  capture_linked_queues(catalog, scope, image);
  capture_claims(catalog, scope, image);
  if (scope.has_users) {
    for (const auto& [name, user] : catalog.access().users()) image.access.add(user);
  }
  if (!scope.has_quotas) return image;
  for (const auto& [name, quota] : catalog.access().quotas()) image.access.add(quota);
  for (const auto& row : plan_whole_rows(catalog.configs(), is_client_quota))
    image.configs.apply(row);
  return image;
}

std::string encode_link_image(const StateImage& image) {
  store::RestorePoint point = image.to_point();
  point.steady_ms = 1;  // these two select the format that has the former queues
  point.catalog.emplace();
  return std::string(point.encode().text());
}

Result<void> add_link_image(std::string_view page, StateImage& image) {
  ASSIGN(const store::RestorePoint point, store::RestorePoint::decode(view_of(page)));
  ASSIGN(StateImage more, StateImage::of(point, {}));
  for (const auto& [entity, values] : more.configs.rows()) image.configs.apply({entity, values});
  for (const auto& [name, user] : more.access.users()) image.access.add(user);
  for (const auto& [name, quota] : more.access.quotas()) image.access.add(quota);
  image.links.claims.merge(more.links.claims);
  std::map<TopicId, size_t> places;
  for (size_t i = 0; i < image.topics.size(); ++i) places[image.topics[i].id] = i;
  for (store::TopicPoint& topic : more.topics) {
    if (const auto known = places.find(topic.id); known == places.end()) {
      image.topics.push_back(std::move(topic));
    } else {
      std::ranges::move(topic.former_queues,
                        std::back_inserter(image.topics[known->second].former_queues));
    }
  }
  return {};
}

}  // namespace strandlog::broker

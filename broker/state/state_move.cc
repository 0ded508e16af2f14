#include "broker/state/state_move.h"

#include <array>

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"

namespace strandlog::broker {
namespace {

/// Which of the image's topics a move is about, and where their state goes.
struct TopicScope {
  bool (&selects)(const StateMove&, const store::TopicPoint&);
  const CatalogTopic* (&target_of)(const StateMove&, const store::TopicPoint&);
};

bool is_archived_topic(const StateMove& /*move*/, const store::TopicPoint& topic) {
  return topic.state == store::TopicPoint::State::kArchived;
}

bool is_requested_topic(const StateMove& move, const store::TopicPoint& topic) {
  return is_archived_topic(move, topic) && topic.name == move.restore.topic;
}

bool is_visible_topic(const StateMove& /*move*/, const store::TopicPoint& topic) {
  return topic.state != store::TopicPoint::State::kHidden;
}

const CatalogTopic* restored_target(const StateMove& move, const store::TopicPoint& source) {
  const CatalogTopic* topic = move.catalog.topic_named(move.name_for(source));
  return topic != nullptr && is_being_restored_by(*topic, move.restore) ? topic : nullptr;
}

const CatalogTopic* recovered_target(const StateMove& move, const store::TopicPoint& source) {
  const CatalogTopic* topic = move.catalog.topic(source.id);
  return topic != nullptr && !is_being_restored(*topic) ? topic : nullptr;
}

const CatalogTopic* linked_target(const StateMove& move, const store::TopicPoint& source) {
  const CatalogTopic* topic = move.catalog.topic_named(source.name);
  return is_link_target(move.catalog, topic, *move.link.row) ? topic : nullptr;
}

/// By Move.
constexpr std::array<TopicScope, static_cast<size_t>(Move::kCount)> kTopicScopes{
    {{is_archived_topic, restored_target},
     {is_requested_topic, restored_target},
     {is_visible_topic, recovered_target},
     {is_archived_topic, linked_target}}};

}  // namespace

std::vector<const store::TopicPoint*> StateMove::topics() const {
  std::vector<const store::TopicPoint*> chosen;
  for (const store::TopicPoint& topic : image.topics) {
    if (kTopicScopes.at(static_cast<size_t>(move)).selects(*this, topic)) chosen.push_back(&topic);
  }
  return chosen;
}

const CatalogTopic* StateMove::target_of(const store::TopicPoint& source) const {
  return kTopicScopes.at(static_cast<size_t>(move)).target_of(*this, source);
}

std::map<TopicId, TopicId> StateMove::target_ids() const {
  std::map<TopicId, TopicId> ids;
  for (const store::TopicPoint* source : topics()) {
    if (const CatalogTopic* target = target_of(*source)) ids[source->id] = target->id;
  }
  return ids;
}

}  // namespace strandlog::broker

#include "broker/link/empty_topics.h"

#include "broker/catalog/backup_rows.h"
#include "broker/link/topic_sync.h"

namespace strandlog::broker {
namespace {

constexpr const char* kBeingAdopted = "an unfinished adoption: repeat `link create` with --adopt";

bool is_being_adopted(const CatalogTopic& topic, const LinkRow& link) {
  return is_linked_by(&topic, link) && CopyState::of(topic).stopped_at == kBeingAdopted;
}

/// By topic, why it cannot become a copy.
Task<std::map<std::string, std::string>> find_written(LinkContext& context,
                                                      std::set<std::string> names) {
  wire::LinkStepRequest request;
  std::map<TopicId, std::string> by_id;
  for (const std::string& name : names) {
    const CatalogTopic* topic = context.catalog.topic_named(name);
    for (uint32_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i) {
      request.partitions.push_back({topic->id, i});
      by_id[topic->id] = name;
    }
  }
  auto asking = context.ask_leaders(std::move(request));
  const std::vector<wire::CopyReport> reports = co_await asking;
  std::map<std::string, std::string> written;
  for (const wire::CopyReport& one : reports) {
    if (one.end == 0 && one.is_settled) continue;
    const std::string& name = by_id.at(one.where.topic);
    written[name] = "topic " + name + " cannot be adopted: " +
                    (one.end < 0 ? one.problem : "it has been written here");
  }
  co_return written;
}

}  // namespace

Async<> find_empty_topics(SyncRound& round, const std::vector<std::string>& patterns) {
  const Catalog& catalog = round.context.catalog;
  std::set<std::string> names;
  for (const auto& [name, topic] : round.view->topics) {
    const CatalogTopic* own = catalog.topic_named(name);
    if (own == nullptr || (is_linked(*own) && !is_being_adopted(*own, round.link)) ||
        is_being_restored(*own) || is_internal_topic(name) || round.adopted.contains(name) ||
        round.is_promoted(LinkSubject::topic(name)) || !link_selects(round.link, name, topic) ||
        !matches_glob(patterns, name))
      continue;
    if (own->partitions.size() > topic.partitions.size()) {
      round.fail("topic " + name +
                 " cannot be adopted: it has more partitions here than at the source");
      continue;
    }
    names.insert(name);
  }
  auto finding = find_written(round.context, names);
  const auto written = co_await finding;
  for (const auto& [name, why] : written) {
    round.fail(why);
    names.erase(name);
  }
  round.empty = std::move(names);
  round.adopted.insert(round.empty.begin(), round.empty.end());
  add_link_names(round.findings.notes,
                 "these empty topics become read-only copies, and take the source's configs",
                 round.empty);
  co_return {};
}

Async<> adopt_empty_topics(const SyncRound& round, LinkRow link) {
  LinkContext& context = round.context;
  for (const std::string& name : round.empty) {
    CopyState copy = new_copy(link, round.view->topics.at(name));
    copy.adopted_ms = context.turn.wall_ms;
    copy.stopped_at = kBeingAdopted;
    AWAIT_TRY(context.call(wire::AlterTopicRequest{name, copy.configs(), {}}));
  }
  auto finding = find_written(context, round.empty);
  const auto written = co_await finding;
  for (const std::string& name : round.empty) {
    const CatalogTopic* topic = context.catalog.topic_named(name);
    if (topic == nullptr) continue;
    const wire::AlterTopicRequest change =
        written.contains(name) ? plan_released_topic(*topic) : plan_resumed_topic(*topic);
    AWAIT_TRY(context.call(change));
  }
  if (!written.empty()) co_return Error{Code::kConflict, written.begin()->second};
  co_return {};
}

}  // namespace strandlog::broker

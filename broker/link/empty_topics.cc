#include "broker/link/empty_topics.h"

#include "broker/catalog/backup_rows.h"
#include "broker/link/topic_sync.h"

namespace strandlog::broker {

Async<> find_empty_topics(SyncRound& round, std::string patterns) {
  const Catalog& catalog = round.context.catalog;
  wire::LinkStepRequest request;
  std::map<TopicId, std::string> names;
  for (const auto& [name, topic] : round.view->topics) {
    const CatalogTopic* own = catalog.topic_named(name);
    if (own == nullptr || is_linked(*own) || is_being_restored(*own) || is_internal_topic(name) ||
        round.adopted.contains(name) || round.is_promoted(LinkSubject::topic(name)) ||
        !link_selects(round.link, name, topic) || !matches_glob(patterns, name))
      continue;
    if (own->partitions.size() > topic.partitions.size()) {
      round.fail("topic " + name +
                 " cannot be adopted: it has more partitions here than at the source");
      continue;
    }
    names[own->id] = name;
    for (uint32_t i = 0; i < own->partitions.size(); ++i)
      request.partitions.push_back({own->id, i});
  }
  auto asking = round.context.ask_leaders(std::move(request));
  const std::vector<wire::CopyReport> reports = co_await asking;
  for (const wire::CopyReport& one : reports) {
    if (one.end == 0 && one.is_settled) continue;
    if (const auto refused = names.extract(one.where.topic))
      round.fail("topic " + refused.mapped() +
                 " cannot be adopted: " + (one.end < 0 ? one.problem : "it has been written here"));
  }
  for (const auto& [id, name] : names) round.empty.insert(name);
  round.adopted.insert(round.empty.begin(), round.empty.end());
  add_link_names(round.findings.notes,
                 "these empty topics become read-only copies, and take the source's configs",
                 round.empty);
  co_return {};
}

}  // namespace strandlog::broker

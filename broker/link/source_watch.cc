#include "broker/link/source_watch.h"

#include "base/entry.h"
#include "base/quantity_text.h"
#include "broker/link/source_groups.h"
#include "broker/link/topic_sync.h"

namespace strandlog::broker {
namespace {

bool has_promoted_topics(const SyncRound& round) {
  return std::ranges::all_of(round.progress().ends, [&](const auto& one) {
    return round.context.catalog.topic(one.topic) != nullptr;
  });
}

/// By topic, the sum of its ends at its promotion.
std::map<std::string, int64_t> promoted_sums(const SyncRound& round) {
  const LinkContext& context = round.context;
  std::map<std::string, int64_t> sums;
  for (const auto& [name, topic] : round.progress().topics) {
    if (!round.is_thorough && context.turn.wall_ms >= topic.since_ms + kWatchLateWritesMs) continue;
    for (const Offset end : topic.ends) sums[name] += static_cast<int64_t>(end.value);
  }
  if (round.link.is_copying()) return sums;
  for (const auto& [id, sum] : round.progress().ends) {
    if (const CatalogTopic* topic = context.catalog.topic(id))
      sums[topic->name] = static_cast<int64_t>(sum);
  }
  // If a promoted topic was deleted here, its original would look like a new topic.
  if (!has_promoted_topics(round)) return sums;
  for (const auto& [name, topic] : round.view->topics) {
    if (link_selects(round.link, name, topic) && !round.progress().topics.contains(name))
      sums.emplace(name, 0);
  }
  return sums;
}

}  // namespace

Async<std::vector<std::string>> find_late_writes(SyncRound& round) {
  std::map<std::string, int64_t> growth;
  std::set<std::string> names;
  for (const auto& [name, sum] : promoted_sums(round)) {
    names.insert(name);
    growth[name] = -sum;
  }
  auto listing = round.client.list_offsets(round.view, partitions_at_source(*round.view, names),
                                           SourceClient::kLatest);
  const auto ends = co_await listing;
  for (const auto& [partition, end] : ends.found) {
    if (names.contains(partition.topic)) growth[partition.topic] += static_cast<int64_t>(end.value);
  }
  // A jump shows that the source has taken the topic back in a failover.
  std::erase_if(names, [&](const std::string& name) {
    return growth[name] <= 0 || (is_strandlog_cluster(round.link.cluster) &&
                                 std::cmp_greater_equal(growth[name], kLossMarkerOffsets));
  });
  if (ends.error && names.empty()) co_return *ends.error;
  AWAIT_ASSIGN(const auto configs,
               describe_source_topics(round.client, {names.begin(), names.end()}));
  std::vector<std::string> lines;
  for (const auto& [name, topic] : configs) {
    if (!config_at_source(topic, kLinkId).empty()) continue;
    const auto& moved = round.progress().topics;
    add_link_line(lines, "topic " + name + " has grown by " +
                             counted(static_cast<size_t>(growth[name]), "offset") +
                             (moved.contains(name) && moved.at(name).has_failed_over
                                  ? " at the source beyond its failover: the groups and queues "
                                    "that wrote them are ahead of their results here"
                                  : " at the source since the promotion: a producer still writes "
                                    "there"));
  }
  co_return lines;
}

Async<std::vector<std::string>> find_unmigrated(SyncRound& round, bool ignores_groups) {
  const std::string advice =
      ": to migrate again, delete link " + round.link.name + " and its topics here";
  std::vector<std::string> lines;
  if (!round.view) {
    if (!has_promoted_topics(round)) lines.push_back("promoted topics were deleted here" + advice);
    co_return lines;
  }
  std::set<std::string> missing, advanced;
  for (const auto& [name, topic] : round.view->topics) {
    const CatalogTopic* own = round.context.catalog.topic_named(name);
    const bool is_by_name = round.progress().topics.contains(name);
    if (own != nullptr &&
        (std::ranges::count(round.progress().ends, own->id, &wire::PromotedEnds::topic) > 0 ||
         round.target_of(name) != nullptr)) {
      round.promoted.insert(name);
    } else if (is_by_name ||
               (!has_promoted_topics(round) && link_selects(round.link, name, topic))) {
      missing.insert(name);
    }
  }
  add_link_names(lines, "this cluster lacks the source's records of these topics", missing);
  if (!lines.empty()) lines.back() += advice;
  if (ignores_groups) co_return lines;
  auto reading = read_source_groups(round);
  const SourceGroups groups = co_await reading;
  const auto& promoted = round.progress().groups;
  for (const auto& [name, group] : groups) {
    if (!group.positions.empty() && !promoted.empty() &&
        (!promoted.contains(name) || has_advanced(promoted.at(name).digest, group.digest)))
      advanced.insert(name);
  }
  add_link_names(lines, "these groups have committed at the source since the promotion", advanced);
  co_return lines;
}

}  // namespace strandlog::broker

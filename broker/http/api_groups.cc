// The endpoints about what coordinators know: consumer groups and transactions.
#include <algorithm>
#include <set>

#include "broker/http/api.h"

namespace strandlog::http {
namespace {

Json age_or_null(uint64_t ms) { return ms > 0 ? Json(ms) : Json(); }

Json group_summary(const GroupDetails& group) {
  uint64_t lag = 0, oldest_unread_ms = 0, expired = 0;
  bool knows_expired = true;
  std::set<std::string> topics;
  for (const auto& position : group.positions) {
    lag += position.lag;
    oldest_unread_ms = std::max(oldest_unread_ms, position.oldest_unread_ms);
    expired += position.expired.value_or(0);
    knows_expired = knows_expired && position.expired;
    topics.insert(position.topic);
  }
  const char* state = group.state.phase != wire::GroupPhase::kStable ? "rebalancing"
                      : group.state.members.empty()                  ? "empty"
                                                                     : "stable";
  return {{"group", group.state.name},
          {"state", state},
          {"coordinator", group.coordinator.value},
          {"member_count", group.state.members.size()},
          {"topics", topics},
          {"lag", lag},
          {"oldest_unread_ms", age_or_null(oldest_unread_ms)},
          {"expired", knows_expired ? Json(expired) : Json()}};
}

/// With a topic, only its groups, with their lag in it.
Result<Json> list_groups(ClusterReader& cluster, const std::optional<std::string>& topic) {
  ASSIGN(const auto coordinators, cluster.coordinators());
  bool is_complete = true;
  ASSIGN(auto groups, cluster.groups(coordinators, is_complete, true));
  std::ranges::sort(
      groups, {}, [](const auto& group) -> const auto& { return group.state.name; });
  Json list = Json::array();
  for (GroupDetails& group : groups) {
    std::erase_if(group.positions, [&](const auto& one) { return topic && one.topic != *topic; });
    if (!topic || !group.positions.empty()) list.push_back(group_summary(group));
  }
  return Json{{"complete", is_complete}, {"groups", std::move(list)}};
}

}  // namespace

Result<Json> get_groups(ClusterReader& cluster) { return list_groups(cluster, std::nullopt); }

Result<Json> get_groups_of_topic(ClusterReader& cluster, const std::string& topic) {
  TRY(cluster.topic(topic));
  return list_groups(cluster, topic);
}

Result<Json> get_transactions(ClusterReader& cluster) {
  constexpr size_t kMaxListed = 1000;
  ASSIGN(const auto coordinators, cluster.coordinators());
  bool is_complete = true;
  std::vector<wire::TransactionState> all;
  for (const auto& [where, coordinator] : coordinators) {
    const auto page = cluster.ask_leader<wire::DescribeTransactionsAnswer>(
        where, wire::DescribeTransactionsRequest{where.partition}, false);
    is_complete = is_complete && page.ok() && !page->has_more;
    if (page.ok()) all.insert(all.end(), page->transactions.begin(), page->transactions.end());
    if (!page.ok() || !page->has_more) continue;
    const auto active = cluster.ask_leader<wire::DescribeTransactionsAnswer>(
        where,
        wire::DescribeTransactionsRequest{
            where.partition, {}, wire::DescribeTransactionsRequest::kActivePage},
        false);
    if (!active.ok()) continue;
    std::ranges::copy_if(active->transactions, std::back_inserter(all),
                         [&](const auto& one) { return one.id > page->transactions.back().id; });
  }
  // The oldest open transaction comes first: it is the one that holds readers back.
  std::ranges::sort(all, {}, [](const auto& one) {
    return std::tuple(one.is_active() ? one.started_ms : INT64_MAX, std::string_view(one.id));
  });
  is_complete = is_complete && all.size() <= kMaxListed;
  all.resize(std::min(all.size(), kMaxListed));
  Json list = Json::array();
  for (const wire::TransactionState& one : all) {
    list.push_back({{"transactional_id", one.id},
                    {"state", name_of(one.phase)},
                    {"producer_id", one.producer},
                    {"epoch", one.epoch},
                    {"timeout_ms", one.timeout_ms},
                    {"started_ms", one.is_active() ? Json(one.started_ms) : Json()}});
  }
  return Json{{"complete", is_complete}, {"transactions", std::move(list)}};
}

Result<Json> get_group(ClusterReader& cluster, const std::string& name) {
  ASSIGN(const GroupDetails group, cluster.group(name));
  Json members = Json::array(), offsets = Json::array();
  for (const auto& member : group.state.members) {
    members.push_back({{"id", member.id},
                       {"client", member.client},
                       {"host", member.host},
                       {"topics", group.state.topics_of(members.size())}});
  }
  for (const auto& position : group.positions) {
    offsets.push_back({{"topic", position.topic},
                       {"partition", position.partition},
                       {"committed", position.committed ? Json(*position.committed) : Json()},
                       {"end", position.end ? Json(*position.end) : Json()},
                       {"lag", position.end ? Json(position.lag) : Json()},
                       {"member", position.member},
                       {"oldest_unread_ms", age_or_null(position.oldest_unread_ms)},
                       {"expired", position.expired ? Json(*position.expired) : Json()}});
  }
  Json document = group_summary(group);
  document["members"] = std::move(members);
  document["offsets"] = std::move(offsets);
  return document;
}

}  // namespace strandlog::http

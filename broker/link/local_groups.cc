#include "broker/link/local_groups.h"

namespace strandlog::broker {
namespace {

constexpr size_t kLocalGroupsPerRead = 50, kCopiedOffsetsPerCommit = 500;

Async<wire::DescribeGroupsAnswer> describe_local_groups(LinkContext& context,
                                                        wire::TopicPartition where,
                                                        std::vector<std::string> names) {
  const wire::DescribeGroupsRequest request{where.partition, std::move(names), {}, true};
  return answer_of<wire::DescribeGroupsAnswer>(context.router.call_leader(where, {{}, request}));
}

GroupTopics select_own_groups(const SyncRound& round, const LocalOffsets& all,
                              std::set<std::string> linked) {
  const Catalog& catalog = round.context.catalog;
  GroupTopics own;
  const auto add = [&](const std::string& group, const CatalogTopic* topic) {
    if (topic == nullptr) return;
    own[group].insert(topic->name);
    if (is_linked(*topic) || round.topics.contains(topic->name)) linked.insert(group);
  };
  for (const auto& [name, offsets] : all) {
    for (const wire::CommittedOffset& one : offsets) add(name, catalog.topic(one.where.topic));
  }
  for (const auto& [queue, topics] : catalog.configs().tables().subscriptions) {
    for (const auto& [topic, subscription] : topics) add(queue, catalog.topic(topic));
  }
  for (const auto& link : links_of(catalog))
    std::erase_if(linked,
                  [&](const auto& one) { return is_group_promoted(catalog, link.second, one); });
  std::erase_if(own, [&](const auto& one) { return linked.contains(one.first); });
  return own;
}

}  // namespace

Async<std::map<std::string, LocalGroup>> list_local_groups(LinkContext& context) {
  std::map<std::string, LocalGroup> groups;
  const CatalogTopic* log = context.catalog.topic_named(wire::kGroupsTopic);
  if (log == nullptr) co_return groups;
  for (wire::TopicPartition where{log->id, static_cast<uint32_t>(log->partitions.size())};
       where.partition-- > 0;) {
    AWAIT_ASSIGN(const auto listed, describe_local_groups(context, where, {}));
    for (const wire::GroupState& one : listed.groups)
      groups[one.name] = {one.used_ms,
                          !one.members.empty() || (one.classic && !one.classic->members.empty())};
  }
  co_return groups;
}

Async<LocalOffsets> read_local_offsets(LinkContext& context, std::vector<std::string> names) {
  std::map<wire::TopicPartition, std::vector<std::string>> by_log;
  for (std::string& name : names) {
    if (const auto where = context.router.groups_partition(name); where.ok())
      by_log[*where].push_back(std::move(name));
  }
  LocalOffsets offsets;
  for (auto& log : by_log) {
    while (!log.second.empty()) {
      std::vector<std::string> some;
      for (; !log.second.empty() && some.size() < kLocalGroupsPerRead; log.second.pop_back())
        some.push_back(std::move(log.second.back()));
      AWAIT_ASSIGN(auto described, describe_local_groups(context, log.first, std::move(some)));
      for (wire::GroupState& one : described.groups) offsets[one.name] = std::move(one.offsets);
    }
  }
  co_return offsets;
}

Async<GroupTopics> find_own_groups(SyncRound& round, const std::set<std::string>& followed) {
  AWAIT_ASSIGN(const auto groups, list_local_groups(round.context));
  std::vector<std::string> names;
  for (const auto& [name, group] : groups) {
    if (!followed.contains(name) || round.is_promoted(LinkSubject::group(name)))
      names.push_back(name);
  }
  AWAIT_ASSIGN(const LocalOffsets all, read_local_offsets(round.context, std::move(names)));
  co_return select_own_groups(round, all, followed);
}

Async<bool> commit_copies(SyncRound& round, std::string group,
                          std::vector<wire::CommittedOffset> offsets, bool removes) {
  while (!offsets.empty()) {
    AWAIT_TRY(round.context.ensure_coordinator(group));
    if (!round.is_current()) break;
    // Neither a copy nor a removal may pass for what a consumer has committed here.
    CHECK(offsets.back().leader_epoch == wire::CommittedOffset::kCopied);
    wire::CommitOffsetsRequest request{{group, "", {}}};
    request.commit.removes = removes;
    for (; !offsets.empty() && request.commit.items.size() < kCopiedOffsetsPerCommit;
         offsets.pop_back())
      request.commit.items.push_back(offsets.back());
    AWAIT_ASSIGN(const auto answer, round.context.ask_coordinator<wire::CommitOffsetsAnswer>(
                                        group, std::move(request)));
    if (!answer.refused.empty()) co_return false;
  }
  co_return true;
}

}  // namespace strandlog::broker

#include "broker/link/group_owners.h"

#include "broker/catalog/queue_registry.h"

namespace strandlog::broker {
namespace {

/// Whether the link has created the queue, or has accepted it in its plan.
Async<bool> is_links_queue(SyncRound& round, std::string name) {
  const LinkProgress& stored = round.progress();
  if (stored.queues.contains(name) || stored.groups.contains(name) ||
      stored.queue_starts.contains(name))
    co_return true;
  auto asking = ask_origins(round, name);
  const auto items = co_await asking;
  for (const auto& item : items) {
    if (item.error) co_return to_error(*item.error);
  }
  co_return std::ranges::count(items, round.link_number(),
                               &wire::QueueOffsetsAnswer::Item::copied_by) > 0;
}

// When a link begins, a queue that reads one of its topics is an earlier copy or the original.
Async<std::string> collision_of(SyncRound& round, std::string name, bool is_source_queue) {
  const Catalog& catalog = round.context.catalog;
  if (!is_queue(catalog, name)) {
    const bool is_taken = is_source_queue && round.local_groups.contains(name);
    co_return std::string(is_taken ? "a consumer group" : "");
  }
  if (!is_source_queue) co_return std::string("a queue");
  const std::vector<std::string> topics = topics_of_queue(catalog, name);
  if (topics.empty()) co_return std::string();
  bool is_same =
      std::ranges::any_of(topics, [&](const auto& topic) { return round.has_groups_in(topic); });
  if (!round.link.id.empty()) {
    AWAIT_ASSIGN(is_same, is_links_queue(round, name));
  }
  co_return is_same ? "" : "a queue that reads topic " + topics.front();
}

void note_owner(SyncRound& round, const std::string& name, FollowedGroup& group) {
  const std::string used = group.is_queue ? "queue " + name + " has finished jobs here"
                                          : "group " + name + " has consumed here";
  if (group.owner == GroupOwner::kThisCluster)
    round.note(used + ", and not at the source since then: it has moved");
  if (group.owner != GroupOwner::kBoth) return;
  group.conflict =
      used +
      ", and may have advanced at the source too: if its position here is the right one, "
      "promote it with `strandlog link promote " +
      round.link.name + " --groups`; if a stray consumer has changed it, delete it here";
  round.gap(group.conflict);
}

}  // namespace

Task<std::vector<wire::QueueOffsetsAnswer::Item>> ask_origins(SyncRound& round, std::string queue) {
  wire::QueueOffsetsRequest request{.queue = queue, .copied_by = round.link_number()};
  for (const std::string& name : topics_of_queue(round.context.catalog, queue)) {
    const CatalogTopic* topic = round.target_of(name);
    for (uint32_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i)
      request.items.push_back({{topic->id, i}});
  }
  auto asking = round.context.router.ask_leaders<wire::QueueOffsetsAnswer>(std::move(request), {});
  auto items = co_await asking;
  co_return items;
}

std::set<std::string> existing_queues(const SyncRound& round) {
  std::set<std::string> names;
  for (const auto& [name, group] : round.groups) {
    if (group.is_queue && !group.topics.empty() && is_queue(round.context.catalog, name))
      names.insert(name);
  }
  return names;
}

Async<> note_collisions(SyncRound& round) {
  for (auto& one : round.groups) {
    const std::string& name = one.first;
    FollowedGroup& group = one.second;
    if (group.topics.empty()) continue;
    auto finding = collision_of(round, name, group.is_queue);
    const Result<std::string> other = co_await finding;
    round.check(LinkSubject::group(name), other);
    group.has_collision = !other.ok() || !other->empty();
    if (!other.ok() || other->empty()) continue;
    const std::string line = (group.is_queue ? "queue " : "group ") + name +
                             " is not copied, because " + *other +
                             " has that name here: give one of them another name, or leave topic " +
                             *group.topics.begin() + " out with --exclude";
    round.gap(line);
    round.doubt_group(name, line);
    if (round.link.id.empty()) round.collisions.push_back(line);
  }
  co_return {};
}

void settle_group(SyncRound& round, const std::string& name, const GroupUse& use, bool is_current) {
  FollowedGroup& group = round.groups.at(name);
  const auto& stored = round.progress().groups;
  group.owner =
      judge_group(use, stored.contains(name) ? std::optional(stored.at(name).digest) : std::nullopt,
                  group.digest);
  group.is_behind = !use.is_used_here && !is_current;
}

Async<> store_followed_queues(SyncRound& round) {
  const LinkProgress& stored = round.progress();
  transition::NoteQueues next{round.failures.empty() ? std::set<std::string>() : stored.queues,
                              stored.queue_starts};
  for (const auto& [name, group] : round.groups) {
    if (group.is_queue && !group.topics.empty()) next.queues.insert(name);
    if (group.has_collision || group.owner.value_or(GroupOwner::kSource) != GroupOwner::kSource)
      next.queues.erase(name);
  }
  std::erase_if(next.starts,
                [&](const auto& one) { return !is_queue(round.context.catalog, one.first); });
  if (next.queues != stored.queues || next.starts != stored.queue_starts)
    AWAIT_TRY(round.change(std::move(next)));
  co_return {};
}

Async<> store_group_owners(SyncRound& round) {
  const auto& stored = round.progress().groups;
  transition::Take moved;
  transition::Return returned;
  for (auto& [name, group] : round.groups) {
    note_owner(round, name, group);
    const MovedGroup mark{MovedGroup::Reason::kUsedHere, group.digest};
    if (group.owner == GroupOwner::kThisCluster &&
        (!stored.contains(name) || stored.at(name).reason != mark.reason ||
         has_advanced(stored.at(name).digest, mark.digest)))
      moved.groups[name] = mark;
  }
  for (const auto& [name, mark] : stored) {
    const auto group = round.groups.find(name);
    if (mark.reason != MovedGroup::Reason::kPromoted &&
        (group == round.groups.end() ? round.failures.empty()
                                     : group->second.owner == GroupOwner::kSource))
      returned.groups.push_back(name);
  }
  if (!moved.groups.empty()) AWAIT_TRY(round.change(std::move(moved)));
  if (!returned.groups.empty()) AWAIT_TRY(round.change(std::move(returned)));
  AWAIT_TRY(store_followed_queues(round));
  co_return {};
}

}  // namespace strandlog::broker

#include "broker/link/group_owners.h"

namespace strandlog::broker {

void settle_group(SyncRound& round, const std::string& name, const GroupUse& use) {
  FollowedGroup& group = round.groups.at(name);
  const auto& stored = round.progress().groups;
  group.owner =
      judge_group(use, stored.contains(name) ? std::optional(stored.at(name).digest) : std::nullopt,
                  group.digest);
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

Async<> store_group_owners(SyncRound& round) {
  if (round.is_plan || !round.is_current()) co_return {};
  const auto& stored = round.progress().groups;
  std::map<std::string, MovedGroup> moved;
  std::vector<std::string> returned;
  for (const auto& [name, group] : round.groups) {
    const MovedGroup mark{MovedGroup::Reason::kUsedHere, group.digest};
    if (group.owner == GroupOwner::kThisCluster &&
        (!stored.contains(name) || stored.at(name).reason != mark.reason ||
         has_advanced(stored.at(name).digest, mark.digest)))
      moved[name] = mark;
  }
  for (const auto& [name, mark] : stored) {
    const auto group = round.groups.find(name);
    if (mark.reason != MovedGroup::Reason::kPromoted &&
        (group == round.groups.end() ? round.failures.empty()
                                     : group->second.owner == GroupOwner::kSource))
      returned.push_back(name);
  }
  AWAIT_TRY(
      round.context.change_row(plan_moved_groups(round.link.name, moved, std::move(returned))));
  co_return {};
}

}  // namespace strandlog::broker

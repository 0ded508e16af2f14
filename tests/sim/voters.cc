// Counting heads.
#include "tests/sim/voters.h"

#include <algorithm>
#include <functional>

#include "wire/codec.h"

namespace strandlog::sim {
namespace {

std::set<Uid> uids_of(const std::vector<wire::CatalogReplica>& replicas) {
  std::set<Uid> out;
  for (const auto& replica : replicas) out.insert(replica.uid);
  return out;
}

}  // namespace

void Voters::saw(size_t broker, const store::InspectedReplica& replica) {
  homes_[replica.spec.uid] = broker;
  auto members = wire::decode_configuration(replica.configuration);
  if (!members.ok()) return;
  members_[replica.spec.uid] = {uids_of(members->voters), uids_of(members->outgoing)};
  sets_[uids_of(members->voters)].merge(uids_of(members->learners));
  if (!members->outgoing.empty()) sets_[uids_of(members->outgoing)];
}

bool Voters::have_majority(const Counts& counts) const {
  auto is_there = [&](Uid uid) {
    auto home = homes_.find(uid);
    return home != homes_.end() && counts(home->second);
  };
  return std::all_of(sets_.begin(), sets_.end(), [&](const auto& set) {
    const auto& [voters, listeners] = set;
    auto count = std::count_if(voters.begin(), voters.end(), is_there);
    count -= std::count_if(listeners.begin(), listeners.end(), std::not_fn(is_there));
    return count > static_cast<ptrdiff_t>(voters.size() / 2);
  });
}

bool Voters::can_have_committed(const std::set<Uid>& holders) const {
  auto are_majority_of = [&](const std::set<Uid>& voters) {
    auto count =
        std::count_if(voters.begin(), voters.end(), [&](Uid uid) { return holders.contains(uid); });
    return static_cast<size_t>(count) > voters.size() / 2;
  };
  return std::any_of(holders.begin(), holders.end(), [&](Uid holder) {
    auto known = members_.find(holder);
    if (known == members_.end()) return false;
    return are_majority_of(known->second.voters) || are_majority_of(known->second.outgoing);
  });
}

bool Voters::are_on(size_t broker) const {
  const auto is_there = [&](Uid uid) {
    auto home = homes_.find(uid);
    return home != homes_.end() && home->second == broker;
  };
  return std::any_of(sets_.begin(), sets_.end(), [&](const auto& set) {
    const auto& [voters, listeners] = set;
    return std::any_of(voters.begin(), voters.end(), is_there) ||
           (voters.size() == 1 && std::any_of(listeners.begin(), listeners.end(), is_there));
  });
}

bool Voters::are_whole() const {
  if (sets_.size() != 1) return false;
  const std::set<Uid>& voters = sets_.begin()->first;
  return std::all_of(voters.begin(), voters.end(), [&](Uid uid) { return homes_.contains(uid); });
}

std::string Voters::text() const {
  std::string out;
  for (const auto& [voters, listeners] : sets_) {
    if (!out.empty()) out += " or";
    for (Uid uid : voters) {
      auto home = homes_.find(uid);
      out += " " + std::to_string(uid.value) + "@";
      out += home == homes_.end() ? "-" : std::to_string(home->second);
    }
  }
  return out;
}

}  // namespace strandlog::sim

// Redundancy: which disks a simulated cluster can lose, and that what was lost comes back.
#include <algorithm>

#include "tests/sim/cluster.h"
#include "wire/codec.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kWholeAgainMs = 60'000;
constexpr int64_t kLookEveryMs = 1'000;
constexpr const char* kCatalogTopic = "__catalog";

}  // namespace

void SimCluster::look_at_disks(const Replicas& look) {
  for (size_t number = 1; number <= brokers_.size(); ++number) {
    store::FakeDisk image = broker(number).disk();
    image.end_process(0);
    auto seen = store::inspect(image, broker(number).store_id(), [](const auto&) {});
    if (!seen.ok()) {
      violated(broker(number).host() + " cannot be inspected: " + seen.error().text);
      continue;
    }
    for (const auto& replica : seen->replicas) look(number, replica);
  }
}

bool SimCluster::is_watched(const store::InspectedReplica& replica) const {
  const std::string& name = replica.spec.topic_name;
  if (name == wire::kGroupsTopic) return replica.life != store::Life::kDead;
  return name == kCatalogTopic || is_watched(replica.spec, replica.life);
}

std::map<GroupId, SimCluster::Holders> SimCluster::holders_of_groups() {
  std::map<GroupId, Holders> out;
  look_at_disks([&](size_t number, const store::InspectedReplica& replica) {
    if (is_watched(replica)) out[replica.spec.group][number] = replica.spec.uid;
  });
  return out;
}

std::map<GroupId, Voters> SimCluster::voters_of_groups(bool watched) {
  std::map<GroupId, Voters> out;
  look_at_disks([&](size_t number, const store::InspectedReplica& replica) {
    bool counts = watched ? is_watched(replica) : replica.life != store::Life::kDead;
    if (counts) out[replica.spec.group].saw(number, replica);
  });
  return out;
}

bool SimCluster::can_spare(const SimBroker& broker) {
  auto is_it = [&](const auto& one) { return one.get() == &broker; };
  auto place = std::find_if(brokers_.begin(), brokers_.end(), is_it) - brokers_.begin();
  size_t number = static_cast<size_t>(place) + 1;
  auto groups = voters_of_groups(false);
  return std::all_of(groups.begin(), groups.end(), [&](const auto& group) {
    const Voters& voters = group.second;
    return !voters.are_on(number) || voters.have_majority([&](size_t other) {
      return other != number && this->broker(other).is_whole();
    });
  });
}

bool SimCluster::is_listener_ahead(const wire::TopicPartition& where) const {
  std::map<Uid, Index> durable;
  const store::KeptConfiguration* newest = nullptr;
  for (const auto& broker : brokers_) {
    if (!broker->is_up()) continue;
    for (const auto& [uid, replica] : broker->store().replicas()) {
      bool is_there =
          replica.spec.topic == where.topic && replica.spec.partition == where.partition;
      if (!is_there || replica.configurations.empty()) continue;
      durable[uid] = replica.durable;
      const store::KeptConfiguration& own = replica.configurations.back();
      if (!newest || own.index > newest->index) newest = &own;
    }
  }
  if (!newest) return false;
  auto members = wire::decode_configuration(newest->value);
  if (!members.ok()) return false;
  return std::any_of(members->learners.begin(), members->learners.end(), [&](const auto& listener) {
    const Index has = durable[listener.uid];
    auto as_far = std::count_if(members->voters.begin(), members->voters.end(),
                                [&](const auto& voter) { return durable[voter.uid] >= has; });
    return static_cast<size_t>(as_far) <= members->voters.size() / 2;
  });
}

static Result<store::Inspection> inspect_copy_of_disk(SimBroker& broker) {
  store::FakeDisk image = broker.disk();
  image.end_process(0);
  return store::inspect(image, broker.store_id());
}

std::string SimCluster::damage_left() {
  std::string out;
  for (const auto& broker : brokers_) {
    if (broker->is_whole()) continue;
    auto seen = inspect_copy_of_disk(*broker);
    if (!seen.ok()) return broker->host() + " cannot be inspected: " + seen.error().text;
    for (const auto& damage : seen->damage) {
      const bool in_journal = damage.file.starts_with("journal");
      auto matters = [&](const auto& one) {
        const bool is_known = one.fault || one.had != Index{};  // a start looks, nobody before
        return one.spec.uid == damage.uid && is_watched(one) && (!in_journal || is_known);
      };
      if (std::none_of(seen->replicas.begin(), seen->replicas.end(), matters)) continue;
      out += "; " + broker->host() + " has damage in " + damage.file + ": " + damage.what;
    }
  }
  return out;
}

static bool can_replay_journal(SimBroker& broker) {
  const auto seen = inspect_copy_of_disk(broker);
  return seen.ok() && seen->is_replayable;
}

void SimCluster::expect_redundancy() {
  auto not_whole = [this] {
    std::string out;
    for (const auto& [group, voters] : voters_of_groups(true)) {
      if (!voters.are_whole()) out += (out.empty() ? "" : ";") + voters.text();
    }
    for (const auto& broker : brokers_) {
      if (broker->has_older_copy()) out += "; " + broker->host() + " has an older copy";
    }
    return out + damage_left();
  };
  for (int64_t ms = 0; !not_whole().empty(); ms += kLookEveryMs, run_ms(kLookEveryMs)) {
    // A running broker does not read its journal, and rewrites it at most hourly (ADR 37).
    for (const auto& broker : brokers_) {
      if (!broker->has_unread_rot()) continue;
      if (!not_whole().starts_with("; " + broker->host() + " has damage in journal") &&
          can_replay_journal(*broker))
        continue;
      note("restart " + broker->host() + ", so that it reads its journal");
      broker->kill();
      broker->start();
    }
    if (ms < kWholeAgainMs) continue;
    return violated("I24: not all voters are back 60 s after all was healed:" + not_whole());
  }
}

}  // namespace strandlog::sim

// Topics that come and go, and who must not have them any more.
#include <algorithm>

#include "store/format/segment_format.h"
#include "tests/sim/cluster.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kGoneMs = 30'000;

}  // namespace

void SimCluster::add_topic(const std::string& name, const SimTopic& topic) {
  topics_[name] = topic;
  history_.incarnations.made(name, topic.id);
}

void SimCluster::delete_topic(const std::string& name) {
  SimTopic& topic = topics_.at(name);
  topic.is_doubtful = true;
  history_.deleted.try_emplace(history_.incarnations.now(name), schedule_.now());
  note("delete " + name);
  auto removed = admin().delete_topic(name);
  note("delete " + name + ": " + (removed.ok() ? "done" : removed.error().text));
  // An attempt that seemed to fail may have been the one that did it.
  if (!removed.ok() && removed.error().code != client::Code::kNotFound) return;
  expect_deleted_replicas_kept();
  // The ID is random, so about half of the topics that are kept come back. Their fate is looked up
  // at the end, because a late request may delete them again.
  if (topic.id.back() % 2 == 0 && broker(1).config().own_lifetimes.values.deleted_topic_ms > 0) {
    history_.undeleted.insert(history_.incarnations.now(name));
    const auto undeleted = admin().undelete_topic(name, topic.id);
    return note("undelete " + name + ": " + (undeleted.ok() ? "done" : undeleted.error().text));
  }
  gone_[topic.id] = name;
  topics_.erase(name);
}

void SimCluster::expect_deleted_replicas_kept() {
  for (const auto& one : brokers_) {
    if (!one->is_up()) continue;
    const broker::Catalog& catalog = one->shard().catalog();
    for (const auto& [id, topic] : catalog.deleted_topics()) {
      for (const broker::CatalogPartition& partition : topic.partitions) {
        for (const wire::CatalogReplica& replica : partition.replicas) {
          if (replica.broker != one->config().id || catalog.is_lost(replica) ||
              !partition.created || one->shard().stage().phase != BrokerPhase::kReady)
            continue;
          const auto stored = one->store().replicas().find(replica.uid);
          if (stored == one->store().replicas().end() || stored->second.life == store::Life::kDead)
            violated("I40: " + one->host() + " has destroyed a replica of " + topic.name);
        }
      }
    }
  }
}

const SimTopic* SimCluster::topic_of(const TopicId& id) const {
  auto is_it = [text = id.text()](const auto& topic) { return topic.second.id == text; };
  auto found = std::find_if(topics_.begin(), topics_.end(), is_it);
  return found == topics_.end() || found->second.is_doubtful ? nullptr : &found->second;
}

std::optional<std::string> SimCluster::holder_of_deleted() const {
  for (const auto& broker : brokers_) {
    if (!broker->is_up()) continue;
    for (const auto& [uid, replica] : broker->store().replicas()) {
      const auto files = broker->disk().folder(store::segment_directory(uid)).files;
      if (replica.life == store::Life::kDead && files == 0) continue;
      auto found = gone_.find(replica.spec.topic.text());
      if (found == gone_.end()) continue;
      return broker->host() + " holds replica " + std::to_string(uid.value) + " of " +
             found->second;
    }
  }
  return std::nullopt;
}

void SimCluster::settle_deletions() {
  std::map<std::string, uint32_t> listed;  // how many partitions each has
  bool is_told = wait_for(kGoneMs, [&] {
    auto all = admin().list_topics();
    if (!all.ok()) return false;
    for (const auto& one : *all) listed[one.id] = one.partitions;
    return true;
  });
  if (!is_told) return violated("I24: topics are not listed after everything was healed");
  for (const auto& [name, topic] : topics_) {
    if (topic.is_doubtful && !listed.contains(topic.id)) gone_[topic.id] = name;
  }
  std::erase_if(topics_, [&](const auto& topic) { return gone_.contains(topic.second.id); });
  for (auto& [name, topic] : topics_) {
    if (listed.contains(topic.id)) topic.partitions = listed.at(topic.id);
    if (std::exchange(topic.is_doubtful, false)) {
      history_.deleted.erase(history_.incarnations.now(name));
    }
  }
  for (const auto& [id, name] : gone_) {
    if (listed.contains(id)) violated("topic " + name + " was deleted and is listed");
  }
  figures_.deletions_checked += gone_.size();
  std::optional<std::string> holder;
  wait_for(kGoneMs, [&] { return !(holder = holder_of_deleted()); });
  if (holder) violated("I24: " + *holder + ", which was deleted");
}

}  // namespace strandlog::sim
